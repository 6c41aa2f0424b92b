/** What a `Dispatcher` keeps of each lock, and of each member that holds records. */
import { NO_LOCK } from '../state/consumer-limits.ts'
import type { LowestFirst, QueuedItem } from './lowest-first.ts'
import type { PendingOffsets } from './pending-offsets.ts'

export interface Lock {
  readonly pending: PendingOffsets
  /** Records that wait for another attempt. */
  waiting: number
  /** Records that a member holds: one member at a time. */
  held: number
  holder: number
  isReady: boolean
  /** In the `locks` of its holder: it may be given more of its records. */
  queued: QueuedItem | undefined
}

/** A member that holds records. */
export interface Holder {
  records: number
  /** How many of them can be handled at the same time. */
  lanes: number
  /** Those that others died with. */
  readonly suspects: Map<number, { readonly deaths: number; readonly sinceMs: number }>
  /** Locks that it holds and of which it may be given more records, by about the next one of each. */
  readonly locks: LowestFirst
}

/**
 * Something that can be handed out: the offset of a record without a lock, or a lock, as a negative number, with its next
 * record. Where `KeyQueues` limits records without a lock, a negative number is a turn of that key.
 */
export type Ready = number

/** The holder of a lock may be given more of its records, if there are some. */
export function enqueue(holder: Holder, lock: number, queue: Lock): void {
  const { first } = queue.pending
  if (first !== undefined) queue.queued ??= holder.locks.add(first, lock)
}

export function dequeue(lock: Lock): void {
  lock.queued?.queue.remove(lock.queued)
  lock.queued = undefined
}

export function lockOf(ready: Ready): number {
  return ready < 0 ? -ready : NO_LOCK
}
