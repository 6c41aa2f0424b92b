/** Helpers that work on the requests and responses of both Node's HTTP/1.1 and HTTP/2 servers. */

import type { IncomingMessage } from 'node:http'
import { constants, type Http2ServerRequest } from 'node:http2'
import type { universalResponseToNodeResponse } from '@connectrpc/connect-node'
import { PIECE_BYTES } from '@millrace/connect-stream'
import { setImmediate } from '@millrace/record/real-timers'

export type NodeRequest = IncomingMessage | Http2ServerRequest

/**
 * An HTTP/1.1 or HTTP/2 response, typed as connect-node does. The two differ only in the overloads of `write` and
 * `writeHead`.
 */
export type NodeResponse = Parameters<typeof universalResponseToNodeResponse>[1]

/** The value of a header; repeated headers are joined. */
export function header(request: NodeRequest, name: string): string | undefined {
  const value = request.headers[name]
  return Array.isArray(value) ? value.join(', ') : value
}

/** The Host header, which HTTP/2 calls `:authority`. */
export function hostOf(request: NodeRequest): string | undefined {
  return header(request, ':authority') ?? header(request, 'host')
}

/** The declared length of the request body, or undefined for a streamed body of unknown length. */
export function announcedBytes(request: NodeRequest): number | undefined {
  if ('stream' in request && request.stream.endAfterHeaders) return 0
  const length = request.headers['content-length']
  if (length !== undefined) return Number(length)
  return 'stream' in request || request.headers['transfer-encoding'] !== undefined ? undefined : 0
}

/** Response bytes that are still in the write buffer. */
export function unsentBytes(response: NodeResponse): number {
  return 'stream' in response ? response.stream.writableLength : response.writableLength
}

/** Aborts a call without a response and frees its unsent data. The client sees a lost connection. */
export function abortCall(request: NodeRequest): void {
  if ('stream' in request) request.stream.destroy(new Error('the node has ended the call'))
  else request.socket.destroy()
}

/**
 * If the request body is incomplete, closes the stream or connection after the response. Call this before writing the
 * response.
 */
export function endAfterAnswer(request: NodeRequest, response: NodeResponse): void {
  if (request.complete) return
  if ('stream' in request) closeAfterTrailers(response)
  else response.setHeader('connection', 'close')
}

/**
 * Resets an HTTP/2 stream whose request is still open once the response is complete. The client may never end the
 * request, and the call would then count against the limits of its connection and caller indefinitely.
 */
export function closeAfterTrailers(response: NodeResponse): void {
  if (!('stream' in response)) return
  const { stream } = response
  // Node.js sends END_STREAM with the trailers, even empty ones, in a `setImmediate` callback. A reset before that fails
  // the call in strict clients (RFC 9113, 8.1).
  stream.once('wantTrailers', () =>
    setImmediate(() => {
      if (stream.state.remoteClose === 0) stream.close()
    }),
  )
}

/** Fires when the response is sent completely, or its connection is lost. */
export function closedSignal(response: NodeResponse): AbortSignal {
  if (isClosed(response)) return AbortSignal.abort()
  const controller = new AbortController()
  response.once('close', () => controller.abort())
  return controller.signal
}

/** Calls `lost` when it is known that the client does not get the response, or gets an error instead. */
export function whenLost(response: NodeResponse, lost: () => void): void {
  const check = (): void => {
    if (!isSent(response)) lost()
  }
  if (isClosed(response)) check()
  else response.once('close', check)
}

export function isClosed(response: NodeResponse): boolean {
  return 'stream' in response ? response.stream.destroyed : response.destroyed
}

/** Whether a closed response was sent completely and with a success status. */
function isSent(response: NodeResponse): boolean {
  const isReset = 'stream' in response && response.stream.rstCode !== constants.NGHTTP2_NO_ERROR
  return response.writableFinished && !isReset && response.statusCode < 400
}

/** Splits a buffer into slices small enough for a connection to queue one per stream. */
function* piecesOf(chunk: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at === 0 || at < chunk.length; at += PIECE_BYTES) yield chunk.subarray(at, at + PIECE_BYTES)
}

/** Writes a chunk, respecting backpressure. Resolves to false if the response has ended. */
export async function writeAll(response: NodeResponse, chunk: string | Uint8Array): Promise<boolean> {
  const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk
  for (const piece of piecesOf(bytes)) if (!(await writePiece(response, piece))) return false
  return true
}

/** Writes at most `PIECE_BYTES` and waits for `drain` if needed. Resolves to false if the response has ended. */
export async function writePiece(response: NodeResponse, chunk: string | Uint8Array): Promise<boolean> {
  if (response.writableEnded || isClosed(response)) return false
  if (response.write(chunk)) return true
  return new Promise(resolve => {
    const end = (open: boolean) => {
      response.off('drain', drained)
      response.off('close', closed)
      resolve(open)
    }
    const drained = () => end(true)
    const closed = () => end(false)
    response.once('drain', drained)
    response.once('close', closed)
  })
}
