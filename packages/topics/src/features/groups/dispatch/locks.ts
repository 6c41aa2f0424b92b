/** The state of one key lock in `LockQueues`. */
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { QueuedItem } from '../tables/lowest-first.ts'
import type { PendingOffsets } from '../tables/pending-offsets.ts'

export interface Lock {
  readonly pending: PendingOffsets
  /**
   * Number of the key lock's records that wait for another attempt, for the arrival of their results, or for the end of
   * their handler after a cancellation.
   */
  waiting: number
  /** Number of this key lock's records that the member `holder` holds. */
  held: number
  holder: number
  /** The highest offset that `holder` was given since it took this key lock. */
  lastHeld: number
  isReady: boolean
  /**
   * This key lock's item in its holder's priority queue of keys with more records to hand out. Undefined if it is not
   * queued.
   */
  queued: QueuedItem | undefined
}

/**
 * An element of the dispatcher's ready queue: the offset of a record without a key lock, or a negated key lock, which
 * stands for its next record. With `KeyQueues`, a negative number is a negated key hash.
 */
export type Ready = number

/** A key with queued records that cannot be handed out now. */
export interface QueuedKey {
  /** The key's hash. */
  readonly key: number
  /** The offsets of the first and the last of these records, and their number. */
  readonly first: number
  readonly last: number | undefined
  readonly count: number
  /** Whether a member holds records of the key. */
  readonly isHeld: boolean
}

export function dequeue(lock: Lock): void {
  lock.queued?.queue.remove(lock.queued)
  lock.queued = undefined
}

export function lockOf(ready: Ready): number {
  return ready < 0 ? -ready : NO_LOCK
}
