/** How many rows of a kind a node may have in memory, in all its replicas. They are counted now and then. */
import type { Clock } from '@millrace/raft-node'

export class NodeRoom {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #max: number
  readonly #periodMs: number
  readonly #counted: () => number
  #countedMs = Number.NEGATIVE_INFINITY
  #count = 0

  /** @param periodMs how long they are not counted again */
  constructor(clock: Pick<Clock, 'monotonicMs'>, max: number, periodMs: number, counted: () => number) {
    this.#clock = clock
    this.#max = max
    this.#periodMs = periodMs
    this.#counted = counted
  }

  /** @returns false: there is no room for so many more */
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
