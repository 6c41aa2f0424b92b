/** Limits the failed records of each key, so that those of a few keys never fill a group's open records and stop all others. */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'

/** Once half of a group's open records have failed, a key with failures may have this part of the capacity that is left. */
const FAILED_SHARE = 1 / 16

export class FailureShare {
  readonly #state: Pick<ConsumerGroupState, 'listed' | 'listedOfKey'>
  #refused = new Set<number>()
  /** How many open records a key with failures may have. */
  #share = Number.POSITIVE_INFINITY

  constructor(state: Pick<ConsumerGroupState, 'listed' | 'listedOfKey'>) {
    this.#state = state
  }

  /** The keys that {@link allows} has refused since the share last changed. */
  get refused(): ReadonlySet<number> {
    return this.#refused
  }

  /**
   * Recomputes each key's share from the number of failed records.
   * @returns the refused keys to recheck, if the share has changed
   */
  follow(openMax: number): Iterable<number> {
    const left = openMax - this.#state.listed.size
    const before = this.#share
    this.#share = 2 * left > openMax ? Number.POSITIVE_INFINITY : left * FAILED_SHARE
    if (this.#share === before) return []
    const keys = this.#refused
    this.#refused = new Set()
    return keys
  }

  /** Whether a key of which members hold `held` records may get one that was not handed out before. */
  allows(key: number, held: number): boolean {
    if (this.#share === Number.POSITIVE_INFINITY) return true
    const failed = this.#state.listedOfKey(key)
    if (failed === 0 || failed + held < this.#share) return true
    this.#refused.add(key)
    return false
  }
}
