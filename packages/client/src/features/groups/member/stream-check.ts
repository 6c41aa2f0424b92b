/**
 * Finds out that something on the way passes calls on, but no streams that send and receive at a time: a proxy that speaks
 * HTTP/1.1, or one that waits for the end of a request. A node that is away or restarting answers no calls either, so it
 * is never taken for such a proxy.
 */
import { sleep } from '../../../base/cancellation.ts'
import { runningMs } from '../../../base/running-clock.ts'
import type { Connection } from '../../../transport/connection.ts'
import { isFromBroker, rpcError } from '../../../transport/rpc-error.ts'

export interface StreamCheckOptions {
  /** Makes a call for which the node does what it does first for a stream. */
  readonly ask: (connection: Connection, signal: AbortSignal) => Promise<unknown>
  /** Whether a stream has not left this program yet, as while it waits for its token. */
  readonly isHeldBack: () => boolean
  /** No stream gets through to this address. */
  readonly refused: (url: string) => void
}

const ASK_MS = 1_000
/** Calls were answered for so long, and no stream was. Streams are tried several times meanwhile. */
const REFUSED_MS = 5_000

export class StreamCheck {
  readonly #options: StreamCheckOptions
  readonly #over = new AbortController()
  #connection: Connection | undefined
  #answeredSinceMs: number | undefined

  constructor(options: StreamCheckOptions) {
    this.#options = options
  }

  /** A stream is being opened. */
  opening(connection: Connection): void {
    if (this.#connection?.url !== connection.url) this.#answeredSinceMs = undefined
    const isFirst = this.#connection === undefined
    this.#connection = connection
    if (isFirst) void this.#run()
  }

  /** A stream has ended. An error of a node proves that it got there. */
  ended(reason: Error): void {
    if (isFromBroker(reason.cause)) this.stop()
  }

  /** A stream got through, or nobody wants one any more. */
  stop(): void {
    this.#over.abort()
  }

  async #run(): Promise<void> {
    const { signal } = this.#over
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
      await this.#options.ask(connection, this.#over.signal)
      return true
    } catch (reason) {
      // A node that refuses the call is there; one that starts or stops is not there yet, or not for long.
      return isFromBroker(reason) && !rpcError(reason, 'not-sent').retryable
    }
  }
}
