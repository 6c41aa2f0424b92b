/** HTTP headers of stream responses. */
import type { StreamPage } from '../../../features/streams/streams.ts'

export type AnswerHeaders = Record<string, string>

/** Stream request headers that CORS allows. */
export const STREAM_REQUEST_HEADERS: string =
  'if-none-match, stream-seq, stream-ttl, stream-expires-at, stream-closed, stream-forked-from, stream-fork-offset, ' +
  'stream-fork-sub-offset, producer-id, producer-epoch, producer-seq'

/** Stream response headers that CORS exposes. */
export const STREAM_ANSWER_HEADERS: string =
  'etag, location, stream-next-offset, stream-cursor, stream-up-to-date, stream-closed, stream-ttl, stream-expires-at, ' +
  'stream-abandoned, stream-sse-data-encoding, producer-epoch, producer-seq, producer-expected-seq, producer-received-seq'

/** Headers that report a stream's next offset and closed state. */
export function positionHeaders({
  offset,
  isClosed,
  isAbandoned,
}: Pick<StreamPage, 'offset' | 'isClosed' | 'isAbandoned'>): AnswerHeaders {
  const headers: AnswerHeaders = { 'stream-next-offset': offset, 'x-content-type-options': 'nosniff' }
  if (isClosed) headers['stream-closed'] = 'true'
  if (isAbandoned) headers['stream-abandoned'] = 'true'
  return headers
}

/**
 * Sandboxes stream content: writers choose the content type, and an HTML stream must not run on the console's origin.
 */
export function contentHeaders(contentType: string): AnswerHeaders {
  return {
    'content-type': contentType,
    'content-security-policy': "sandbox; default-src 'none'",
    'cross-origin-resource-policy': 'same-origin',
  }
}

/** Whether `If-None-Match` names an entity tag. Proxies that compress an answer make its tag weak. */
export function matchesTag(ifNoneMatch: string | undefined, tag: string): boolean {
  if (ifNoneMatch === undefined) return false
  return ifNoneMatch === '*' || ifNoneMatch.split(',').some(given => given.trim().replace(/^W\//, '') === tag)
}
