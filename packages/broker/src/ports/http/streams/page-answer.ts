/** Response headers and body writing shared by catch-up reads and long polls. */
import { parseStreamOffset } from '@millrace/topics'
import { header, isClosed, writeAll } from '../../../base/support/node-http.ts'
import type { StreamPage, StreamRef } from '../../../features/streams/streams.ts'
import type { RouteCall } from '../route-call.ts'
import { type AnswerHeaders, contentHeaders, matchesTag, positionHeaders } from './stream-headers.ts'
import type { StreamQuery } from './stream-request.ts'

export interface StreamRead extends StreamQuery {
  readonly call: RouteCall
  readonly stream: StreamRef
}

/** The stream position and state at the end of a response. */
export type AnswerEnd = Omit<StreamPage, 'chunks'>

/**
 * Writes the response headers.
 * @returns false if the response was 304 Not Modified
 */
export function beginAnswer(read: StreamRead, end: AnswerEnd, more: AnswerHeaders): boolean {
  const { request, response } = read.call
  const headers: AnswerHeaders = {
    ...positionHeaders(end),
    'cache-control': cacheControl(read, end),
    vary: 'origin, authorization, accept-encoding',
  }
  if (end.isUpToDate) headers['stream-up-to-date'] = 'true'
  if (read.from !== 'now') {
    const state = end.isClosed ? 'closed' : end.isUpToDate ? 'end' : 'more'
    const coding = 'content-encoding' in more ? ':gzip' : ''
    headers.etag = `"${read.stream.topic.id}:${end.id}:${read.from}:${end.offset}:${state}${coding}"`
  }
  const isKnown = headers.etag !== undefined && matchesTag(header(request, 'if-none-match'), headers.etag)
  response.writeHead(isKnown ? 304 : 200, { ...headers, ...contentHeaders(end.contentType), ...more })
  if (isKnown) response.end()
  return !isKnown
}

/**
 * Chooses Cache-Control for a stream read. Caches must revalidate a catch-up read of an open stream, which may have
 * grown, and a read from the beginning, since the stream may have been replaced. A stale long-poll response is
 * harmless: its reader continues after it.
 */
function cacheControl({ call, from, live }: StreamRead, end: AnswerEnd): string {
  if (from === 'now') return 'no-store'
  const scope = call.access.caller.type === 'anyone' ? 'public' : 'private'
  const isLasting = parseStreamOffset(from) !== 'beginning' && (end.isClosed || live === 'long-poll')
  return `${scope}, ${isLasting ? 'max-age=60' : 'no-cache'}`
}

/**
 * Writes bytes, charging them to the caller's memory budget and rate limit. Resolves to false if the client has
 * disconnected.
 */
export async function sendBytes({ access, response }: RouteCall, bytes: Uint8Array): Promise<boolean> {
  if (isClosed(response)) return false
  const hold = access.held.count('answer', bytes.length)
  try {
    access.count(bytes.length)
    return bytes.length === 0 || (await writeAll(response, bytes))
  } finally {
    hold.release()
  }
}
