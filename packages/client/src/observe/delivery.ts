/** A record in an RxJS pipeline, settled exactly once by the operator that finishes it. */
import { MillraceError } from '@millrace/record'
import type { AckOptions } from '../features/results/outgoing-record.ts'
import type { ReceivedRecord } from '../reader/received-record.ts'

/** The parts of a delivery that `processEach` uses. */
export interface Processable<T, K> {
  readonly record: ReceivedRecord<T, K>
  readonly signal: AbortSignal
  /** Settles the delivery as done. */
  ack(options?: AckOptions): unknown
  /** Settles the delivery as not done. */
  nack(): unknown
  /** Absorbs a handler's error so that the pipeline continues. If absent, the error ends the pipeline. */
  fail?(error: unknown): void
  /** Gives back a record for which no handler has started. */
  release?(): unknown
}

/**
 * Callbacks that notify a subscription when an operator stops with unprocessed deliveries, keyed by the subscription's
 * AbortSignal. RxJS does not notify a source that has already completed.
 */
export const workLeft: WeakMap<AbortSignal, () => void> = new WeakMap()

/** How a delivery was settled. */
export type Settlement = 'ack' | 'nack'

/** A record from `topic.observe()`. Settle it with `ack` or `nack`, or the subscription eventually stalls. */
export class Delivery<T, K = string> {
  /** The record to process before `ack` or `nack`. */
  readonly record: ReceivedRecord<T, K>
  /** Fires when the subscriber unsubscribes or the client is closed. */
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

  /** Marks the record as done and frees its slot in the delivery window. Later calls do nothing. */
  ack(): void
  ack(options?: { readonly append?: unknown }): void {
    if (options?.append !== undefined)
      throw new MillraceError(
        'INVALID_ARGUMENT',
        'ack({ append }) needs a consumer group: use consume(), not observe()',
      )
    this.#end('ack')
  }

  /**
   * Discards the record. Without a consumer group this equals `ack`: no position is stored, and nothing is redelivered.
   */
  nack(): void {
    this.#end('nack')
  }

  #end(settlement: Settlement): void {
    const settle = this.#settle
    this.#settle = null
    settle?.(settlement)
  }
}
