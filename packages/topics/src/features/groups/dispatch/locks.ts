/** A `Dispatcher`'s state for one key lock. */
import { NO_LOCK } from '../state/consumer-limits.ts'
import type { QueuedItem } from './lowest-first.ts'
import type { PendingOffsets } from './pending-offsets.ts'

export interface Lock {
  readonly pending: PendingOffsets
  /** Records that wait for another attempt, or for the arrival of their results. */
  waiting: number
  /** Number of this lock's records that `holder` holds. */
  held: number
  holder: number
  isReady: boolean
  /** The lock's entry in its holder's `locks` heap, while the holder may get more of its records. */
  queued: QueuedItem | undefined
}

/**
 * An item in a ready queue: the offset of a record without a lock, or a negated lock, which stands for its next record.
 * With `KeyQueues`, a negative number is a negated key hash.
 */
export type Ready = number

export function dequeue(lock: Lock): void {
  lock.queued?.queue.remove(lock.queued)
  lock.queued = undefined
}

export function lockOf(ready: Ready): number {
  return ready < 0 ? -ready : NO_LOCK
}
