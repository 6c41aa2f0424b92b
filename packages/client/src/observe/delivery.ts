/** One record on its way through a pipeline, settled exactly once by the operator that finishes it. */
import { MillraceError } from '@millrace/record'
import type { AckOptions } from '../features/results/outgoing-record.ts'
import type { ReceivedRecord } from '../reader/received-record.ts'

/** What an operator needs of a delivery to process it. */
export interface Processable<T, K> {
  readonly record: ReceivedRecord<T, K>
  readonly signal: AbortSignal
  ack(options?: AckOptions): unknown
  nack(): unknown
  /** Takes the error of a handler, so that the pipeline goes on. Absent: it ends with the error. */
  fail?(error: unknown): void
}

/**
 * By the signal of its deliveries: tells a subscription that an operator has ended with work left. One that has completed
 * does not hear of that through RxJS.
 */
export const workLeft: WeakMap<AbortSignal, () => void> = new WeakMap()

/** How a delivery was settled. */
export type Settlement = 'ack' | 'nack'

export class Delivery<T, K = string> {
  readonly record: ReceivedRecord<T, K>
  /** Fires when the result is not wanted any more: the subscriber has left, or the client is closed. */
  readonly signal: AbortSignal
  #settle: ((settlement: Settlement) => void) | null

  constructor(record: ReceivedRecord<T, K>, signal: AbortSignal, settle: (settlement: Settlement) => void) {
    this.record = record
    this.signal = signal
    this.#settle = settle
  }

  /** Whether `ack` or `nack` was called. */
  get settled(): boolean {
    return this.#settle === null
  }

  /** Done. Gives the record's place in the window back. A second call does nothing. */
  ack(): void
  ack(options?: { readonly append?: unknown }): void {
    if (options?.append !== undefined)
      throw new MillraceError(
        'INVALID_ARGUMENT',
        'ack({ append }) needs a consumer group: use consume(), not observe()',
      )
    this.#end('ack')
  }

  /** Not done, and not wanted. Without a consumer group it does the same as `ack`, since no position is stored. */
  nack(): void {
    this.#end('nack')
  }

  #end(settlement: Settlement): void {
    const settle = this.#settle
    this.#settle = null
    settle?.(settlement)
  }
}
