/**
 * Detects a proxy that forwards unary calls but not bidirectional streams, because it uses HTTP/1.1 or buffers
 * requests. A node that is down fails unary calls too, so it is never mistaken for such a proxy.
 */
import { sleep } from '../../../base/cancellation.ts'
import { runningMs } from '../../../base/running-clock.ts'
import type { Connection } from '../../../transport/connection.ts'
import { isFromBroker, rpcError } from '../../../transport/rpc-error.ts'

export interface StreamCheckOptions {
  /** Makes a unary call that does the same work on the node as opening a consume stream. */
  readonly ask: (connection: Connection, signal: AbortSignal) => Promise<unknown>
  /** Whether a consume RPC has not been sent yet, for example because it is waiting for a token. */
  readonly isHeldBack: () => boolean
  /** Called when unary RPCs to this URL succeed but streaming RPCs do not, as behind some proxies. */
  readonly refused: (url: string) => void
}

const ASK_MS = 1_000
/** Streams count as blocked once unary calls have succeeded for this long while every stream attempt has failed. */
const REFUSED_MS = 5_000

export class StreamCheck {
  readonly #options: StreamCheckOptions
  readonly #stopped = new AbortController()
  #connection: Connection | undefined
  #answeredSinceMs: number | undefined

  constructor(options: StreamCheckOptions) {
    this.#options = options
  }

  /** Called when a member opens a stream. The first call starts probing for a proxy that blocks streams. */
  opening(connection: Connection): void {
    if (this.#connection?.url !== connection.url) this.#answeredSinceMs = undefined
    const isFirst = this.#connection === undefined
    this.#connection = connection
    if (isFirst) void this.#run()
  }

  /** Called when a stream ends. An error from a broker proves that streams get through. */
  ended(reason: Error): void {
    if (isFromBroker(reason.cause)) this.stop()
  }

  /** Stops probing for a proxy that blocks streams, because a stream got through or the member has closed. */
  stop(): void {
    this.#stopped.abort()
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopped
    for (;;) {
      try {
        await sleep(ASK_MS, signal)
      } catch {
        return
      }
      const connection = this.#connection!
      const isAnswered = !this.#options.isHeldBack() && (await this.#isAnswered(connection))
      if (signal.aborted) return
      if (connection !== this.#connection) continue
      this.#answeredSinceMs = isAnswered ? (this.#answeredSinceMs ?? runningMs()) : undefined
      if (this.#answeredSinceMs === undefined || runningMs() - this.#answeredSinceMs < REFUSED_MS) continue
      this.stop()
      this.#options.refused(connection.url)
    }
  }

  async #isAnswered(connection: Connection): Promise<boolean> {
    try {
      await this.#options.ask(connection, this.#stopped.signal)
      return true
    } catch (reason) {
      // A non-retryable broker error proves that the node is up. A retryable one may mean that it is starting or
      // stopping.
      return isFromBroker(reason) && !rpcError(reason, 'not-sent').retryable
    }
  }
}
