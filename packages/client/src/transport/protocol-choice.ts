/**
 * Uses HTTP/2, and falls back to HTTP/1.1 if the server supports only that, as many reverse proxies do. HTTP/1.1 cannot
 * carry bidirectional streams.
 */
import { Code, ConnectError, type Transport } from '@connectrpc/connect'
import { dialProblem } from '@millrace/credentials'
import { MillraceError } from '@millrace/record'
import { runningMs } from '../base/running-clock.ts'
import type { Http2Connection } from './http2-connection.ts'
import { notConnected } from './http2-session.ts'
import { NotProcessedError } from './not-processed-error.ts'

/** HTTP/2 is tried again after this time, since a proxy may only have been standing in for a node that was down. */
const HTTP1_MS = 60_000

export interface ProtocolChoiceOptions {
  readonly connection: Pick<Http2Connection, 'isOtherProtocol' | 'isUnanswered'>
  readonly http2: Transport
  readonly http1: Transport
}

export class ProtocolChoice implements Transport {
  readonly #url: string
  readonly #options: ProtocolChoiceOptions
  #http1Until = 0

  constructor(url: string, options: ProtocolChoiceOptions) {
    this.#url = url
    this.#options = options
  }

  get isHttp1(): boolean {
    return runningMs() < this.#http1Until
  }

  unary: Transport['unary'] = (...call) => this.#choose(transport => transport.unary(...call))

  stream: Transport['stream'] = async (method, signal, timeoutMs, header, input) => {
    const { http1 } = this.#options
    if (method.methodKind !== 'server_streaming') {
      // A bidirectional stream cannot use HTTP/1.1, so always try HTTP/2 again.
      this.#http1Until = 0
      return await this.#choose(transport => {
        if (transport !== http1) return transport.stream(method, signal, timeoutMs, header, input)
        const why = 'a stream in both directions needs HTTP/2'
        throw new MillraceError('UNREACHABLE', `${this.#url} speaks HTTP/1.1 only; ${why}`)
      })
    }
    // Buffer the input: it can be iterated only once, and the HTTP/1.1 fallback may need it again.
    const messages = await all(input)
    return await this.#choose(transport => transport.stream(method, signal, timeoutMs, header, each(messages)))
  }

  async #choose<T>(call: (transport: Transport) => Promise<T>): Promise<T> {
    const { connection, http2, http1 } = this.#options
    if (!this.isHttp1) {
      try {
        return await call(http2)
      } catch (error) {
        // A server without HTTP/2 has processed nothing, so the call can be made again.
        if (!connection.isOtherProtocol) throw connection.isUnanswered ? unanswered(this.#url, error) : error
        this.#http1Until = runningMs() + HTTP1_MS
      }
    }
    try {
      return await call(http1)
    } catch (error) {
      throw dialProblem(error) === undefined ? error : notConnected(this.#url, error)
    }
  }
}

/** Suggests https:// when a plain connection is closed without a response, which is how TLS-only servers behave. */
function unanswered(url: string, cause: unknown): unknown {
  if (NotProcessedError.in(cause) !== undefined || !url.startsWith('http:')) return cause
  const message = `${url} ended the connection without an answer; if it speaks TLS only, use https://`
  return new ConnectError(message, Code.Unavailable, undefined, undefined, cause)
}

async function all<T>(source: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = []
  for await (const item of source) found.push(item)
  return found
}

async function* each<T>(messages: readonly T[]): AsyncGenerator<T> {
  yield* messages
}
