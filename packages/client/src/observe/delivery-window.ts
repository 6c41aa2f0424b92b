/**
 * Limits the unsettled deliveries of one subscription. This provides backpressure through any chain of operators, which
 * RxJS itself lacks.
 */

import { Condition, invariants } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import type { StatusBoard } from '../cluster/client-status.ts'

/** Limits on unsettled deliveries. Reading pauses when either is reached. */
export interface WindowLimits {
  /** Maximum number of unsettled deliveries. */
  readonly count: number
  /** Maximum bytes of unsettled records. One delivery is always allowed. */
  readonly bytes: number
}

export interface WindowReport {
  readonly status: StatusBoard
  /** Describes the subscription in the client status, e.g. `observe orders`. */
  readonly what: string
  /** A subscription at its limit of unsettled deliveries is reported as stalled if nothing is settled for this long. */
  readonly stallMs: number
}

export class DeliveryWindow {
  readonly #limits: WindowLimits
  readonly #report: WindowReport
  #count = 0
  #bytes = 0
  readonly #change = new Condition()
  #closed = false

  constructor(limits: WindowLimits, report: WindowReport) {
    this.#limits = limits
    this.#report = report
  }

  get unsettled(): number {
    return this.#count
  }

  get unsettledBytes(): number {
    return this.#bytes
  }

  /** Whether deliveries have stopped permanently. */
  get closed(): boolean {
    return this.#closed
  }

  get full(): boolean {
    return this.#count >= this.#limits.count || (this.#count > 0 && this.#bytes >= this.#limits.bytes)
  }

  take(bytes: number): void {
    this.#count++
    this.#bytes += bytes
  }

  give(bytes: number): void {
    invariants?.check(this.#count > 0, 'a delivery leaves its window once')
    this.#count--
    this.#bytes -= bytes
    // A delivery counts a fraction of its batch's bytes, so the sum has rounding errors.
    invariants?.check(this.#count > 0 || Math.abs(this.#bytes) < 1, 'an empty window counts no bytes')
    this.#change.notify()
  }

  /**
   * Resolves when the limit on unsettled deliveries allows another, or deliveries have stopped. Reports `stalled` after
   * `stallMs`.
   */
  async waitForCapacity(): Promise<void> {
    const isOpen = (): boolean => !this.full || this.#closed
    if (isOpen()) return
    const { status, stallMs } = this.#report
    const timer = setTimeout(() => this.#stalled(), stallMs)
    await this.#change.until(isOpen)
    clearTimeout(timer)
    if (!this.#closed) status.remove(this)
  }

  close(): void {
    this.#closed = true
    this.#report.status.remove(this)
    this.#change.notify()
  }

  #stalled(): void {
    const { status, what, stallMs } = this.#report
    status.report(this, {
      state: 'stalled',
      what,
      unsettled: this.#count,
      unsettledBytes: this.#bytes,
      windowCount: this.#limits.count,
      windowBytes: this.#limits.bytes,
      stalledMs: stallMs,
      reason:
        'the window is full and nothing is settled: a handler does not finish, or an operator holds or drops ' +
        'deliveries (filter, switchMap, debounceTime, bufferCount above the window) without ack()',
    })
  }
}
