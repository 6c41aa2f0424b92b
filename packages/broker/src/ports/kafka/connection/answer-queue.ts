/** Sends a Kafka connection's responses in request order. Each is charged to its caller until it has been flushed. */
import type { Socket } from 'node:net'
import { Condition, invariants } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { RequestBudget } from '../request-budget.ts'

const REQUESTS_MAX = 100
/** Unsent response bytes at which the connection stops accepting requests. */
const UNSENT_BYTES_MAX = 1_048_576

/** A request failure that the Kafka protocol cannot express, and that therefore closes the connection. */
interface Failure {
  readonly error: unknown
}

interface Slot {
  readonly requestBytes: number
  readonly budget: RequestBudget | undefined
  /** The encoded response or failure; undefined while the request is being handled. */
  answer: readonly Uint8Array[] | Failure | undefined
}

export class AnswerQueue {
  /** Time since which written responses have made no progress. Undefined if all are flushed. */
  stalledSinceMs: number | undefined
  /** Set once a request has failed or the connection has closed. No further request is started. */
  isEnding = false
  readonly #socket: Socket
  readonly #requestBytesMax: number
  readonly #failed: (error: unknown) => void
  /** Requests whose responses are not written yet, oldest first. */
  readonly #waiting: Slot[] = []
  readonly #unsent = new Set<Slot>()
  readonly #changed = new Condition()
  #requestBytes = 0

  /**
   * @param requestBytesMax limit on the total size of unanswered requests
   * @param failed must close the connection; called once the responses preceding a failure are written
   */
  constructor(socket: Socket, requestBytesMax: number, failed: (error: unknown) => void) {
    this.#socket = socket
    this.#requestBytesMax = requestBytesMax
    this.#failed = failed
    socket.once('close', () => {
      for (const slot of this.#unsent) this.#flushed(slot)
      this.#dropWaiting()
    })
  }

  /** Whether any request is still being handled. */
  get isBusy(): boolean {
    return this.#waiting.length > 0
  }

  /** Whether all responses have been flushed. */
  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#unsent.size === 0
  }

  /** Waits until all responses are flushed or the connection ends. Returns undefined if no wait is needed. */
  untilEmpty(): Promise<unknown> | undefined {
    return this.#until(() => this.isEmpty)
  }

  /** Waits until another request may be accepted or the connection ends. Returns undefined if no wait is needed. */
  untilNotFull(): Promise<unknown> | undefined {
    return this.#until(
      () =>
        this.#waiting.length + this.#unsent.size < REQUESTS_MAX &&
        this.#requestBytes < this.#requestBytesMax &&
        this.#socket.writableLength < UNSENT_BYTES_MAX,
    )
  }

  #until(holds: () => boolean): Promise<unknown> | undefined {
    return this.isEnding || holds() ? undefined : this.#changed.until(() => this.isEnding || holds())
  }

  /** Queues a pending response. The request's memory is released when the response is flushed or dropped. */
  add(answer: Promise<readonly Uint8Array[]>, requestBytes: number = 0, budget?: RequestBudget): void {
    const slot: Slot = { requestBytes, budget, answer: undefined }
    this.#waiting.push(slot)
    this.#requestBytes += requestBytes
    answer.then(
      parts => this.#settle(slot, parts),
      (error: unknown) => this.#settle(slot, { error }),
    )
  }

  /** Closes the connection after the responses queued so far. */
  fail(error: unknown): void {
    this.isEnding = true
    this.add(Promise.reject(error))
  }

  #settle(slot: Slot, answer: readonly Uint8Array[] | Failure): void {
    slot.answer = answer
    if ('error' in answer) this.isEnding = true
    const socket = this.#socket
    if (!socket.writable) {
      slot.budget?.release()
      this.#dropWaiting()
      return
    }
    socket.cork()
    for (let first = this.#waiting[0]; first?.answer !== undefined; first = this.#waiting[0]) {
      this.#waiting.shift()
      this.#requestBytes -= first.requestBytes
      invariants?.check(
        this.#waiting.length > 0 || this.#requestBytes === 0 || this.isEnding,
        'a connection without open requests counts no bytes',
      )
      if ('error' in first.answer) this.#end(first, first.answer.error)
      else this.#write(first, first.answer)
    }
    socket.uncork()
    this.#changed.notify()
  }

  #write(slot: Slot, parts: readonly Uint8Array[]): void {
    const last = parts.at(-1)
    if (last === undefined) {
      slot.budget?.release()
      return
    }
    this.#unsent.add(slot)
    this.stalledSinceMs ??= performance.now()
    for (let i = 0; i < parts.length - 1; i++) this.#socket.write(parts[i]!)
    this.#socket.write(last, () => this.#flushed(slot))
  }

  #flushed(slot: Slot): void {
    slot.budget?.release()
    this.#unsent.delete(slot)
    this.stalledSinceMs = this.#unsent.size === 0 ? undefined : performance.now()
    this.#changed.notify()
  }

  #end(slot: Slot, error: unknown): void {
    slot.budget?.release()
    this.#dropWaiting()
    this.#failed(error)
  }

  /** Drops all queued responses. Requests still being handled release their memory when they finish. */
  #dropWaiting(): void {
    this.isEnding = true
    for (const { answer, budget } of this.#waiting.splice(0)) if (answer !== undefined) budget?.release()
    this.#changed.notify()
  }
}
