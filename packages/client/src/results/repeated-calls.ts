/** Calls that do no harm when they are made again: repeats them until they are answered, and knows which ones are open. */
import { checkNumber, MillraceError } from '@millrace/record'
import { type BackoffConfig, backoffMs } from '../base/backoff.ts'
import { abortWith, cancelled, sleep } from '../base/cancellation.ts'
import { elapsedMs, timeLimit, within } from '../base/running-clock.ts'
import { withOutcome } from '../base/with-outcome.ts'
import type { StatusBoard } from '../cluster/client-status.ts'
import { lacksToken } from '../transport/client-token.ts'
import { isTransient, rpcError } from '../transport/rpc-error.ts'

export interface RepeatedCall {
  /** For messages: `append to orders`. */
  readonly what: string
  readonly signal?: AbortSignal | undefined
}

export interface Attempt {
  /** Fires when the call is over. */
  readonly signal: AbortSignal
  /** Time since the first attempt that may have counted, at least 1 ms. 0: there was none. */
  doubtMs(): number
  /** Sends the request that has the effect. Whatever else an attempt does cannot leave the outcome unknown. */
  write<R>(send: () => Promise<R>): Promise<R>
}

const BACKOFF: BackoffConfig = { backoffMinMs: 20, backoffMaxMs: 200 }

export class RepeatedCalls {
  readonly #status: StatusBoard
  readonly #timeoutMs: number
  readonly #running = new Set<AbortController>()
  /** With their topics. */
  readonly #open = new Map<Promise<unknown>, readonly string[]>()
  #refusal: MillraceError | undefined
  #closed: MillraceError | undefined

  constructor(status: StatusBoard, appendTimeoutMs: number) {
    this.#status = status
    this.#timeoutMs = appendTimeoutMs
  }

  /** @throws MillraceError, whose outcome is that of all attempts together; APPEND_TIMEOUT after `appendTimeoutMs` */
  async make<R>(call: RepeatedCall, attempt: (attempt: Attempt) => Promise<R>): Promise<R> {
    const ended = new AbortController()
    const { signal } = ended
    let last: MillraceError | undefined
    let doubtSince: number | undefined
    const context: Attempt = {
      signal,
      doubtMs: () => (doubtSince === undefined ? 0 : Math.max(1, Math.ceil(elapsedMs() - doubtSince))),
      async write(send) {
        if (signal.aborted) throw cancelled(signal)
        const sentAt = elapsedMs()
        try {
          return await send()
        } catch (reason) {
          const error = rpcError(reason, 'sent')
          if ((signal.aborted && !lacksToken(error)) || error.outcome === 'unknown') doubtSince ??= sentAt
          throw error
        }
      },
    }
    const limit = timeLimit(this.#timeoutMs, () => ended.abort(this.#late(call, last)))
    const stop = abortWith(ended, [call.signal])
    if (this.#closed !== undefined) ended.abort(this.#closed)
    this.#running.add(ended)
    try {
      for (let failures = 1; ; failures++) {
        try {
          if (signal.aborted) throw cancelled(signal)
          const answer = await attempt(context)
          if (last !== undefined) this.#status.clear(ended)
          return answer
        } catch (reason) {
          if (signal.aborted) throw cancelled(signal)
          last = rpcError(reason, 'not-sent')
          if (!isTransient(last)) throw last
        }
        this.#status.report(ended, { state: 'reconnecting', what: call.what, reason: last.message })
        await sleep(backoffMs(failures, Math.random(), BACKOFF), signal)
      }
    } catch (reason) {
      throw withOutcome(rpcError(reason, 'not-sent'), doubtSince === undefined ? 'not_stored' : 'unknown')
    } finally {
      stop()
      limit.cancel()
      this.#running.delete(ended)
      if (last !== undefined) this.#status.remove(ended)
    }
  }

  /** Begins a write for which {@link flush} waits. @throws SHUTTING_DOWN */
  async track<R>(topics: readonly string[], begin: () => Promise<R>): Promise<R> {
    if (this.#refusal !== undefined) throw this.#refusal
    const write = begin()
    this.#open.set(write, topics)
    try {
      return await write
    } finally {
      this.#open.delete(write)
    }
  }

  /**
   * Resolves when every write so far has its result, good or bad.
   *
   * @param topic only those to this topic
   * @throws APPEND_TIMEOUT, with outcome unknown, after `timeoutMs`
   */
  async flush(timeoutMs: number | undefined, topic?: string): Promise<void> {
    const open = [...this.#open].filter(([, topics]) => topic === undefined || topics.includes(topic))
    if (open.length === 0) return
    const settled = Promise.allSettled(open.map(([write]) => write))
    if (timeoutMs === undefined) await settled
    else {
      const message = `flush: appends are still unacknowledged after ${timeoutMs} ms`
      await within(checkNumber('timeoutMs', timeoutMs), settled, () => new MillraceError('APPEND_TIMEOUT', message))
    }
  }

  /** Takes no more writes. */
  refuse(error: MillraceError): void {
    this.#refusal = error
  }

  /** Ends all calls, each with its own outcome. */
  close(error: MillraceError): void {
    this.#closed = error
    for (const call of this.#running) call.abort(error)
  }

  #late({ what }: RepeatedCall, last: MillraceError | undefined): MillraceError {
    const why = last === undefined ? '' : `: ${last.message}`
    const message = `${what}: no answer within appendTimeoutMs (${this.#timeoutMs})${why}`
    return new MillraceError('APPEND_TIMEOUT', message, last && { cause: last })
  }
}
