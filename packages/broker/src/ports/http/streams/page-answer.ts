/** What catch-up reads and long polls share: the head of an answer with data, and how its bytes are sent. */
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

/** Where an answer ends. */
export type AnswerEnd = Omit<StreamPage, 'chunks'>

/** @returns false if the client has this answer already, and was told so */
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
 * A cache must ask again before it says where an open stream ends, and for the beginning, which may be that of another
 * stream by now. An old answer to a long poll does no harm: its reader goes on behind it.
 */
function cacheControl({ call, from, live }: StreamRead, end: AnswerEnd): string {
  if (from === 'now') return 'no-store'
  const scope = call.access.caller.type === 'anyone' ? 'public' : 'private'
  const isLasting = parseStreamOffset(from) !== 'beginning' && (end.isClosed || live === 'long-poll')
  return `${scope}, ${isLasting ? 'max-age=60' : 'no-cache'}`
}

/** Counts the bytes until the client has taken them, and for its limits. Resolves to false if it has gone. */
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
