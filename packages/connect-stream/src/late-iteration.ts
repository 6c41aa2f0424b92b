/** A workaround for a regression in Node.js 24.20 and 26.3: https://github.com/nodejs/node/issues/65677 */
import type { ClientHttp2Stream } from 'node:http2'

/**
 * Lets connect-node iterate over a response that has completely arrived. If iteration begins after the peer has closed
 * the stream, Node reports the buffered body as a premature close. With TLS, this hits arbitrary concurrent calls.
 */
export function allowLateIteration(stream: ClientHttp2Stream): ClientHttp2Stream {
  return Object.assign(stream, { [Symbol.asyncIterator]: chunksOf })
}

async function* chunksOf(this: ClientHttp2Stream): AsyncGenerator<Buffer> {
  while (this.closed && !this.destroyed && this.readableLength > 0) yield this.read()
  yield* this.iterator()
}
