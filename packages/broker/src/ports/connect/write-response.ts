/**
 * Writes the response of a connect-es handler. The writer of connect-node is unsuitable for refusals: over HTTP/1.1 it
 * first waits for the request body, which a refused `Expect: 100-continue` never sends, and over HTTP/2 it resets the
 * stream, which makes curl drop the response.
 */
import type { UniversalServerResponse } from '@connectrpc/connect/protocol'
import { PIECE_BYTES } from '@millrace/connect-stream'
import type { CallHolds } from '../../access/call-holds.ts'
import { isClosed, type NodeResponse, writeAll } from '../../base/support/node-http.ts'
import type { IncomingBody } from './incoming-body.ts'

/**
 * Writes a response, charging unsent bytes to the call's memory budget, and discards the rest of the request. Returns
 * early if the client disconnects.
 */
export async function writeResponse(
  answer: UniversalServerResponse,
  response: NodeResponse,
  holds: CallHolds,
  request: IncomingBody,
): Promise<void> {
  // A streaming handler may set headers until it yields its first message.
  const writeHead = (): void => {
    if (response.headersSent || isClosed(response)) return
    response.writeHead(answer.status, Object.fromEntries(answer.header ?? []))
  }
  const unsent = holds.count('answer', 0)
  let lastBytes = 0
  // A response to HEAD has no body. Over HTTP/2, writing one would wait indefinitely for `drain` or `close`.
  const body = response.req.method === 'HEAD' ? undefined : answer.body
  for await (const chunk of body ?? []) {
    unsent.resize(chunk.length)
    holds.prepare(0)
    writeHead()
    if (!(await writeAll(response, chunk))) return
    unsent.resize(0)
    lastBytes = Math.min(chunk.length, PIECE_BYTES)
  }
  request.discard()
  // The end of the response is written without backpressure, so it stays charged to the memory budget until the client
  // reads it.
  holds.answered(lastBytes)
  writeHead()
  if (answer.trailer !== undefined) response.addTrailers(Object.fromEntries(answer.trailer))
  response.end()
}
