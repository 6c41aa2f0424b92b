/** Limits the failed records of each key, so that those of a few keys never fill a group's open records and stop all others. */
import type { ConsumerGroupState } from '../../state/consumer-group-state.ts'

/**
 * Once failed records fill half of a consumer group's limit on open records, each key with failures may use only this
 * fraction of the rest.
 */
const FAILED_SHARE = 1 / 16

export class FailureShare {
  readonly #state: Pick<ConsumerGroupState, 'listed' | 'listedOfKey'>
  #refused = new Set<number>()
  /** How many open records a key with failures may have. */
  #share = Number.POSITIVE_INFINITY

  constructor(state: Pick<ConsumerGroupState, 'listed' | 'listedOfKey'>) {
    this.#state = state
  }

  /** The keys that were held back for having too many failed records, since the per-key limit last changed. */
  get refused(): ReadonlySet<number> {
    return this.#refused
  }

  /**
   * Recomputes the limit on open records for keys with failures.
   * @returns the held-back keys to recheck, if the limit has changed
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

  /**
   * Whether the key has few enough failed records for a new one to be handed out.
   * @param held how many of its records members hold
   */
  allows(key: number, held: number): boolean {
    if (this.#share === Number.POSITIVE_INFINITY) return true
    const failed = this.#state.listedOfKey(key)
    if (failed === 0 || failed + held < this.#share) return true
    this.#refused.add(key)
    return false
  }
}
