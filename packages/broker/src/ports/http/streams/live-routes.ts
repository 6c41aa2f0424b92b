/**
 * Live stream reads by long polling and server-sent events. They need no timers, because an idle read periodically
 * returns an empty result.
 */

import { PIECE_BYTES } from '@millrace/connect-stream'
import { performance, sleep } from '@millrace/record/real-timers'
import { isJsonType } from '@millrace/topics'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { header, isClosed, writePiece } from '../../../base/support/node-http.ts'
import type { StreamFollower, StreamPage } from '../../../features/streams/streams.ts'
import { EVENT_STREAM_HEADERS } from '../records/event-stream.ts'
import type { RouteCall } from '../route-call.ts'
import { beginAnswer, type StreamRead, sendBytes } from './page-answer.ts'
import { pageBody } from './page-body.ts'
import { CLOSED_ID, PageEvents } from './page-events.ts'
import { nextCursor } from './stream-cursor.ts'
import { lastEvents } from './stream-error.ts'
import { type AnswerHeaders, contentHeaders, positionHeaders } from './stream-headers.ts'
import { checkedOffset } from './stream-request.ts'

/**
 * Idle time, in multiples of `readIdleMs`, after which a long poll ends or an event stream gets a keep-alive comment.
 */
const IDLE_FACTOR = 3
const IDLE_MS_MAX = 15_000

/**
 * Minimum connection time: the Durable Streams client silently stops after three consecutive connections shorter than 1
 * s.
 */
const CONNECTION_MS_MIN = 1_100

export async function answerLongPoll(read: StreamRead): Promise<void> {
  const { call } = read
  const { access, response } = call
  const follower = follow(read, read.from)
  try {
    let page = await follower.next()
    if (page?.chunks.length === 0 && !page.isClosed) page = await follower.next()
    if (page === undefined) return
    access.recheck()
    const cursor = { 'stream-cursor': nextCursor(read.cursor, Date.now()) }
    if (page.chunks.length === 0) {
      const state = { 'stream-up-to-date': 'true', 'cache-control': 'no-store' }
      response.writeHead(204, { ...positionHeaders(page), ...cursor, ...state })
    } else {
      const body = pageBody(page.chunks, isJsonType(page.contentType))
      if (!beginAnswer(read, page, { ...cursor, 'content-length': String(body.length) })) return
      await sendBytes(call, body)
    }
    response.end()
  } finally {
    follower.close()
  }
}

/**
 * Serves a stream as server-sent events. Headers wait for the first read, so that an earlier error gets its HTTP
 * status.
 */
export async function answerEvents(read: StreamRead): Promise<void> {
  const { call } = read
  const { access, request, response } = call
  // Some clients send an empty Last-Event-ID before their first event.
  const lastId = header(request, 'last-event-id') || undefined
  if (lastId === CLOSED_ID) {
    // Status 204 stops EventSource, which otherwise reconnects after every response.
    response.writeHead(204, { 'cache-control': 'no-store' })
    response.end()
    return
  }
  const follower = follow(read, lastId === undefined ? read.from : checkedOffset('Last-Event-ID', lastId))
  const startMs = performance.now()
  let events: PageEvents | undefined
  try {
    for (;;) {
      let page = await follower.next()
      if (page === undefined) break
      access.recheck()
      events ??= beginEvents(read, page)
      const sent = sendEvents(call, events.render(page))
      // Drop the reference, or the sent chunks would stay in memory while waiting for the next ones.
      page = undefined
      if (!(await sent)) break
      if (access.isLimited) await access.pace(0)
    }
  } catch (error) {
    if (events === undefined) throw error
    follower.close()
    await sendLastError(call, error, startMs)
  } finally {
    follower.close()
  }
  response.end()
}

/** Opens a live stream read that closes when the client disconnects. */
function follow({ call, stream }: StreamRead, from: string): StreamFollower {
  const { context, access, response } = call
  const idleMs = Math.min(IDLE_FACTOR * context.settings.readIdleMs, IDLE_MS_MAX)
  const follower = context.features.streams.follow(stream, from, { held: access.held, idleMs })
  if (isClosed(response)) follower.close()
  else response.on('close', () => follower.close())
  return follower
}

function beginEvents({ call, cursor }: StreamRead, { contentType }: StreamPage): PageEvents {
  const events = new PageEvents(contentType, nextCursor(cursor, Date.now()))
  const headers: AnswerHeaders = {
    ...EVENT_STREAM_HEADERS,
    // The Durable Streams protocol requires exactly this content type, and `no-cache`.
    ...contentHeaders('text/event-stream'),
    'cache-control': 'no-cache, no-store',
  }
  if (events.isBase64) headers['stream-sse-data-encoding'] = 'base64'
  call.response.writeHead(200, headers)
  return events
}

/** Writes events with backpressure. Resolves to false if the client has disconnected. */
function sendEvents(call: RouteCall, text: string): Promise<boolean> {
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  if (text.length * 3 > PIECE_BYTES) return sendBytes(call, Buffer.from(text))
  if (call.access.isLimited) call.access.count(Buffer.byteLength(text))
  return writePiece(call.response, text)
}

/**
 * Ends an event stream with an error. The client reconnects, and a permanent error then stops it through the
 * HTTP status.
 */
async function sendLastError(
  { context, request, response }: RouteCall,
  reason: unknown,
  startMs: number,
): Promise<void> {
  const error = toMillraceError(reason)
  if (error.code === 'INTERNAL') context.log.error({ err: reason }, 'a live read of a stream failed')
  if (!(await writePiece(response, lastEvents(request, error)))) return
  const leftMs = startMs + CONNECTION_MS_MIN - performance.now()
  if (error.retryable && leftMs > 0 && !context.stopping.aborted) await sleep(leftMs, context.stopping)
}
