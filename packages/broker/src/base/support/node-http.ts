/** What requests and responses of Node's HTTP/1.1 and HTTP/2 servers have in common. */
import type { IncomingMessage } from 'node:http'
import { constants, type Http2ServerRequest } from 'node:http2'
import type { universalResponseToNodeResponse } from '@connectrpc/connect-node'
import { PIECE_BYTES } from '@millrace/connect-stream'

export type NodeRequest = IncomingMessage | Http2ServerRequest

/** The type that connect-node accepts: the two classes differ only in the overloads of `write` and `writeHead`. */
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

/** The length of the body; undefined if only its end will tell. */
export function announcedBytes(request: NodeRequest): number | undefined {
  if ('stream' in request && request.stream.endAfterHeaders) return 0
  const length = request.headers['content-length']
  if (length !== undefined) return Number(length)
  return 'stream' in request || request.headers['transfer-encoding'] !== undefined ? undefined : 0
}

/** Bytes that were written and that the connection has not taken. */
export function unsentBytes(response: NodeResponse): number {
  return 'stream' in response ? response.stream.writableLength : response.writableLength
}

/** Ends a call without an answer, and frees what it has not sent. To the client it is a lost connection. */
export function breakOff(request: NodeRequest): void {
  if ('stream' in request) request.stream.destroy(new Error('the node has ended the call'))
  else request.socket.destroy()
}

/** Stops a sender whose body has not ended, once it has the answer. Must be called before the answer is written. */
export function endAfterAnswer(request: NodeRequest, response: NodeResponse): void {
  if (request.complete) return
  if ('stream' in request) request.stream.once('finish', () => setImmediate(() => request.stream.close()))
  else response.setHeader('connection', 'close')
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

/** Of a response that is closed. */
function isSent(response: NodeResponse): boolean {
  const isReset = 'stream' in response && response.stream.rstCode !== constants.NGHTTP2_NO_ERROR
  return response.writableFinished && !isReset && response.statusCode < 400
}

/** Splits a chunk into pieces that a connection can hold for each of its streams. */
export function* piecesOf(chunk: Uint8Array): Generator<Uint8Array> {
  for (let at = 0; at === 0 || at < chunk.length; at += PIECE_BYTES) yield chunk.subarray(at, at + PIECE_BYTES)
}

/** Writes a chunk and waits until the peer can take more. Resolves to false if the response has ended. */
export async function writeAll(response: NodeResponse, chunk: string | Uint8Array): Promise<boolean> {
  const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk
  for (const piece of piecesOf(bytes)) if (!(await writePiece(response, piece))) return false
  return true
}

/** As {@link writeAll}, for at most `PIECE_BYTES`. */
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
