/**
 * Keeps a rate at the handlers. A record that a member holds behind another of its key has used the rate, but has not
 * started. After one slow handler all such records would start at once, so they must fit into the rate's burst.
 */
import { burstOf } from './hand-out-rate.ts'

export class QueuedBehind {
  /** The records that members hold behind another of their key. */
  #count = 0
  #countMax = Number.POSITIVE_INFINITY
  #ofKeyMax = Number.POSITIVE_INFINITY
  #hasRefused = false

  /** @param groupPerSecond the partition's share of the group's rate. For both rates, 0 means unlimited */
  follow(groupPerSecond: number, keyPerSecond: number): void {
    this.#countMax = queuedMax(groupPerSecond)
    this.#ofKeyMax = queuedMax(keyPerSecond)
  }

  /** @param held how many records of the key its member holds; at least 1 */
  allows(held: number): boolean {
    if (held <= this.#ofKeyMax && this.#count < this.#countMax) return true
    this.#hasRefused = true
    return false
  }

  count(change: 1 | -1): void {
    this.#count += change
  }

  /** Whether a record was refused since the last call. A queued settlement may be all that it waits for. */
  takeRefused(): boolean {
    const hasRefused = this.#hasRefused
    this.#hasRefused = false
    return hasRefused
  }
}

function queuedMax(perSecond: number): number {
  return perSecond === 0 ? Number.POSITIVE_INFINITY : Math.floor(burstOf(perSecond)) - 1
}
