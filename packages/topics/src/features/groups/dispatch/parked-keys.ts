/**
 * The leader's view of the keys that parked records block: which keys those records have, and the later records that
 * `StoppedKeys` has set aside for them. Each change of a lock's parked records puts these back into its queue.
 */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { PendingOffsets } from '../tables/pending-offsets.ts'

/** A key lock whose queue has met a parked record. */
export interface ParkedLock {
  /** The parked records, as the state had them then. */
  readonly offsets: readonly number[]
  /**
   * The digest of each parked record's key, once they are read. It is undefined for a record that has left the log, which
   * may have had any key of this lock.
   */
  digests: readonly (string | undefined)[] | undefined
  readonly aside: PendingOffsets
}

export class ParkedKeys {
  readonly #state: Pick<ConsumerGroupState, 'blocking'>
  readonly #locks = new Map<number, ParkedLock>()
  #passesParked = false
  #version: number

  constructor(state: Pick<ConsumerGroupState, 'blocking'>) {
    this.#state = state
    this.#version = state.blocking.version
  }

  /** The locks whose queues have met a parked record. */
  get met(): ReadonlyMap<number, ParkedLock> {
    return this.#locks
  }

  /** The blocked locks, including those whose records {@link takeChanged} has yet to put back. */
  locks(): ReadonlySet<number> {
    const locks = new Set(this.#locks.keys())
    if (!this.#passesParked) for (const [lock] of this.#state.blocking.all()) locks.add(lock)
    return locks
  }

  /** Whether {@link locks} has the lock. */
  has(lock: number): boolean {
    return this.#locks.has(lock) || this.#offsetsOf(lock) !== undefined
  }

  /** Returns the lock if one of its parked records comes before this offset, and remembers it. */
  meet(lock: number, offset: number): ParkedLock | undefined {
    const offsets = this.#offsetsOf(lock)
    if (offsets === undefined || offset < offsets[0]!) return undefined
    const known = this.#locks.get(lock) ?? { offsets, digests: undefined, aside: new PendingOffsets() }
    this.#locks.set(lock, known)
    return known
  }

  /** Follows the state and the group's setting. Returns the locks whose parked records have changed, and forgets them. */
  takeChanged(passesParked: boolean): readonly (readonly [lock: number, ParkedLock])[] | undefined {
    const { version } = this.#state.blocking
    if (version === this.#version && passesParked === this.#passesParked) return undefined
    this.#version = version
    this.#passesParked = passesParked
    const changed = [...this.#locks].filter(([lock, { offsets }]) => offsets !== this.#offsetsOf(lock))
    for (const [lock] of changed) this.#locks.delete(lock)
    return changed
  }

  #offsetsOf(lock: number): readonly number[] | undefined {
    return this.#passesParked ? undefined : this.#state.blocking.of(lock)
  }
}

/** Whether the record has the key of an earlier parked one. The lock's digests must be known. */
export function isBehindParked({ offsets, digests }: ParkedLock, offset: number, digest: string): boolean {
  return offsets.some((parked, i) => parked < offset && (digests![i] ?? digest) === digest)
}
