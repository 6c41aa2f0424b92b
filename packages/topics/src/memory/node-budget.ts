/** Limits a total across all replicas of a node, such as outbox bytes. The total is recounted periodically. */
import type { Clock } from '@millrace/raft-node'

export class NodeBudget {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #max: number
  readonly #periodMs: number
  readonly #counted: () => number
  #countedMs = Number.NEGATIVE_INFINITY
  #count = 0

  /** @param periodMs minimum interval between recounts */
  constructor(clock: Pick<Clock, 'monotonicMs'>, max: number, periodMs: number, counted: () => number) {
    this.#clock = clock
    this.#max = max
    this.#periodMs = periodMs
    this.#counted = counted
  }

  /**
   * Counts `rows` more items against a node-wide limit, such as that on scheduled records.
   * @returns false if that would exceed the limit
   */
  take(rows: number): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#countedMs > this.#periodMs) {
      this.#countedMs = nowMs
      this.#count = this.#counted()
    }
    if (this.#count + rows > this.#max) return false
    this.#count += rows
    return true
  }
}
