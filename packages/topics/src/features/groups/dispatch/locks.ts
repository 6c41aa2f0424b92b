/** What a `Dispatcher` keeps of each lock. */
import { NO_LOCK } from '../state/consumer-limits.ts'
import type { QueuedItem } from './lowest-first.ts'
import type { PendingOffsets } from './pending-offsets.ts'

export interface Lock {
  readonly pending: PendingOffsets
  /** Records that wait for another attempt, or for the arrival of their results. */
  waiting: number
  /** Records that a member holds: one member at a time. */
  held: number
  holder: number
  isReady: boolean
  /** In the `locks` of its holder: it may be given more of its records. */
  queued: QueuedItem | undefined
}

/**
 * Something that can be handed out: the offset of a record without a lock, or a lock, as a negative number, with its next
 * record. Where `KeyQueues` limits records without a lock, a negative number is a turn of that key.
 */
export type Ready = number

export function dequeue(lock: Lock): void {
  lock.queued?.queue.remove(lock.queued)
  lock.queued = undefined
}

export function lockOf(ready: Ready): number {
  return ready < 0 ? -ready : NO_LOCK
}
