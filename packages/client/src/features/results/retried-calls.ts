/** The idempotent calls of results and flows: retries them for `appendTimeoutMs`, and tracks them for `flush` and `close`. */

import { checkNumber, MillraceError } from '@millrace/record'
import { untilAborted } from '../../base/cancellation.ts'
import { within } from '../../base/running-clock.ts'
import type { StatusBoard } from '../../cluster/client-status.ts'
import { type Attempt, retryWrite, type WriteOptions } from '../../cluster/retry.ts'

export interface RetriedCall {
  /** Describes the call in errors and in the client status, e.g. `append to orders`. */
  readonly what: string
  readonly signal?: AbortSignal | undefined
  /** Calls with the same key take effect in call order. */
  readonly orderKey?: string | undefined
}

export class RetriedCalls {
  readonly #status: StatusBoard
  readonly #timeoutMs: number
  readonly #running = new Set<AbortController>()
  /** Pending writes and their topics. */
  readonly #open = new Map<Promise<unknown>, readonly string[]>()
  /** For each key that serialises calls, a promise that resolves when all its calls so far have ended. */
  readonly #tails = new Map<string, Promise<void>>()
  #refusal: MillraceError | undefined
  /** Set to an aborted signal when the client closes, to cancel calls that start later. */
  #closed: AbortSignal | undefined

  constructor(status: StatusBoard, appendTimeoutMs: number) {
    this.#status = status
    this.#timeoutMs = appendTimeoutMs
  }

  /**
   * Runs a call with retries.
   * @throws MillraceError with the combined outcome of all attempts; APPEND_TIMEOUT after `appendTimeoutMs`
   */
  make<R>(call: RetriedCall, attempt: (attempt: Attempt) => Promise<R>): Promise<R> {
    const { orderKey } = call
    if (orderKey === undefined) return this.#retry(call, attempt)
    const earlier = this.#tails.get(orderKey)
    const result = this.#retry(call, async context => {
      if (earlier !== undefined) await untilAborted(earlier, context.signal)
      return await attempt(context)
    })
    const tail = Promise.allSettled([earlier, result]).then(() => {
      if (this.#tails.get(orderKey) === tail) this.#tails.delete(orderKey)
    })
    this.#tails.set(orderKey, tail)
    return result
  }

  async #retry<R>(call: RetriedCall, attempt: (attempt: Attempt) => Promise<R>): Promise<R> {
    const controller = new AbortController()
    this.#running.add(controller)
    const options: WriteOptions = {
      status: { board: this.#status, what: call.what },
      leftMs: () => this.#timeoutMs,
      timeoutError: last => this.#late(call, last),
      signals: [call.signal, this.#closed],
      controller,
    }
    try {
      return await retryWrite(options, attempt)
    } finally {
      this.#running.delete(controller)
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
   * Resolves when every earlier write has succeeded or failed.
   *
   * @param topic wait only for writes to this topic
   * @throws APPEND_TIMEOUT with outcome `unknown` after `timeoutMs`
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

  /** Rejects all further writes with `error`. */
  refuse(error: MillraceError): void {
    this.#refusal = error
  }

  /** Aborts all pending calls. Each fails with its own outcome. */
  close(error: MillraceError): void {
    this.#closed = AbortSignal.abort(error)
    for (const call of this.#running) call.abort(error)
  }

  #late({ what }: RetriedCall, last: MillraceError | undefined): MillraceError {
    const why = last === undefined ? '' : `: ${last.message}`
    const message = `${what}: no answer within appendTimeoutMs (${this.#timeoutMs})${why}`
    return new MillraceError('APPEND_TIMEOUT', message, last && { cause: last })
  }
}
