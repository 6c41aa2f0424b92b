/** Limits of Node's HTTP/2 server. Its defaults suit web pages, not a few long streams. */
import type { Http2Session, ServerHttp2Session, ServerOptions } from 'node:http2'
import { ConnectionQueue, PIECE_BYTES } from '@millrace/connect-stream'

/** Bytes of one request stream that may be in flight: a few record sets. */
export const STREAM_WINDOW_BYTES: number = 4 * 1_048_576
/** Bytes in flight of all request streams of a connection together. */
const SESSION_WINDOW_BYTES = 16 * 1_048_576

/** Unsent bytes per connection above which each stream may queue only one small chunk at a time. */
const QUEUE_BYTES_MAX = 16 * 1_048_576
/**
 * Memory that each HTTP/2 stream may still use once its connection's send queue is full: two chunks plus Node's own
 * overhead.
 */
const STREAM_BYTES_MAX = 2 * PIECE_BYTES + 32_768

/**
 * Calls that the client of one connection may cancel: a burst, and some more each second. A further
 * cancellation closes the connection, which bounds a rapid reset attack. Node's defaults, 1,000 and 33, are reached by a
 * service that cancels each short read.
 */
const RESETS_BURST = 20_000
const RESETS_PER_SECOND = 1_000

const queues = new WeakMap<Http2Session, ConnectionQueue>()

/** Counts the unsent bytes of all streams of a connection. */
export function queueOf(session: Http2Session | undefined): ConnectionQueue {
  const known = session && queues.get(session)
  if (known !== undefined) return known
  const queue = new ConnectionQueue(QUEUE_BYTES_MAX)
  if (session !== undefined) queues.set(session, queue)
  return queue
}

/**
 * Memory limit of an HTTP/2 session. Above it, Node refuses new streams and then closes the connection. It must
 * therefore exceed what stalled readers can accumulate, plus one message begun below the queue limit, plus requests in
 * flight. Node.js 24.24 also counts unread request data, up to one flow-control window per stream. The caller's memory
 * budget bounds that data without stalling the connection.
 */
function sessionBytesMax(streamsMax: number): number {
  return 2 * QUEUE_BYTES_MAX + SESSION_WINDOW_BYTES + streamsMax * (STREAM_BYTES_MAX + STREAM_WINDOW_BYTES)
}

export function http2Options(streamsPerConnectionMax: number): ServerOptions {
  return {
    maxDeflateDynamicTableSize: 4_096,
    maxSettings: 32,
    // Node.js expects `maxSessionMemory` in megabytes.
    maxSessionMemory: Math.ceil(sessionBytesMax(streamsPerConnectionMax) / 1_000_000),
    maxHeaderListPairs: 128,
    maxOutstandingPings: 10,
    maxSendHeaderBlockLength: 65_536,
    maxSessionInvalidFrames: 100,
    maxSessionRejectedStreams: 100,
    streamResetBurst: RESETS_BURST,
    streamResetRate: RESETS_PER_SECOND,
    peerMaxConcurrentStreams: streamsPerConnectionMax,
    unknownProtocolTimeout: 10_000,
    settings: {
      maxConcurrentStreams: streamsPerConnectionMax,
      initialWindowSize: STREAM_WINDOW_BYTES,
      maxHeaderListSize: 32_768,
      maxFrameSize: 65_536,
      enablePush: false,
    },
  }
}

/** Sets the window of the whole connection, which has no server option and starts at 64 KiB. */
export function tuneSession(session: ServerHttp2Session): void {
  session.setLocalWindowSize(SESSION_WINDOW_BYTES)
}
