/**
 * Readers that wait until the high watermark has passed an offset. They are checked once per batch of applied entries,
 * in a separate microtask, so that no callback runs within the node's turn.
 *
 * Invariant: each `wake` is called at most once, and exactly once unless it was cancelled.
 */
import { MillraceError } from '@millrace/record'
import { queueMicrotask } from '@millrace/record/real-timers'
import { TOPIC_LIMITS } from '../base/topic-limits.ts'

interface Waiter {
  offset: number
  readonly wake: () => void
}

export class WatermarkWaiters {
  #waiters = new Set<Waiter>()
  /** The lowest offset that a reader waits for. */
  #lowest = Number.POSITIVE_INFINITY
  #highWatermark = 0
  #scheduled = false

  get size(): number {
    return this.#waiters.size
  }

  /** @throws MillraceError THROTTLED when too many readers are waiting */
  add(offset: number, wake: () => void): { cancel(): void } {
    if (this.#waiters.size >= TOPIC_LIMITS.watermarkWaitersMax) {
      throw new MillraceError('THROTTLED', `${this.#waiters.size} readers wait on this partition, the limit`)
    }
    const waiter = { offset, wake }
    this.#waiters.add(waiter)
    this.#lowest = Math.min(this.#lowest, offset)
    if (this.#highWatermark > offset) this.#schedule()
    return { cancel: () => this.#waiters.delete(waiter) }
  }

  /** Wakes the readers that wait below the new high watermark. Must be called once per batch of applied entries. */
  advance(highWatermark: number): void {
    this.#highWatermark = highWatermark
    if (highWatermark > this.#lowest) this.#schedule()
  }

  /**
   * Wakes all current waiters, whatever their offset. A reader that waits again is not woken by the same call, because
   * an endless microtask loop would block the process.
   */
  wakeAll(): void {
    for (const waiter of this.#waiters) waiter.offset = Number.NEGATIVE_INFINITY
    this.#schedule()
  }

  #schedule(): void {
    if (this.#scheduled || this.#waiters.size === 0) return
    this.#scheduled = true
    queueMicrotask(() => {
      this.#scheduled = false
      this.#wake()
    })
  }

  #wake(): void {
    const due: Waiter[] = []
    this.#lowest = Number.POSITIVE_INFINITY
    for (const waiter of this.#waiters) {
      if (waiter.offset < this.#highWatermark) due.push(waiter)
      else this.#lowest = Math.min(this.#lowest, waiter.offset)
    }
    // Remove all due waiters before the first callback: a reader that immediately waits again belongs to the next
    // wake-up.
    for (const waiter of due) this.#waiters.delete(waiter)
    for (const waiter of due) waiter.wake()
  }
}
