/** How long members keep their records without a sign of life, under one leader and across a change of leaders. Pure. */
import type { HandOut } from '../state/consumer-group-state.ts'

/** A member whose connection closed may be restarting: its records wait for it. */
export const CLOSED_MS = 5_000
/** A member with a stream loses its records after so long without a sign of life. */
export const SILENT_MS = 45_000
/** The least time that members have to find a new leader. Each deadline is postponed for that at most once. */
export const RETURN_MS = 5_000

/** The moment at which a leader takes over the hand-outs of its predecessors. */
export interface Takeover {
  /** Time of day, as entries are stamped. */
  readonly timeMs: number
  /** For how long members could have come back to this leader already. */
  readonly awaitedMs: number
}

export interface InheritedDeadline {
  /** From the takeover. */
  readonly remainingMs: number
  readonly isFinal: boolean
  /** False: the leader must store the deadline, or its successor would begin the wait again. */
  readonly isStored: boolean
}

/** How long a new leader waits for the member of a hand-out. */
export function inheritedDeadline(
  { leaseMs, deadline }: Pick<HandOut, 'leaseMs' | 'deadline'>,
  { timeMs, awaitedMs }: Takeover,
): InheritedDeadline {
  const allowedMs = leaseMs || SILENT_MS
  // The member may have given a sign of life just before the change.
  if (deadline === undefined) return { remainingMs: allowedMs - awaitedMs, isFinal: false, isStored: false }
  const { isFinal } = deadline
  const remainingMs = deadline.timeMs - timeMs
  const returnMs = RETURN_MS - awaitedMs
  if (!isFinal && remainingMs < returnMs) return { remainingMs: returnMs, isFinal: true, isStored: false }
  // The clock of the earlier leader may have been ahead.
  const limitMs = Math.max(allowedMs, RETURN_MS)
  return { remainingMs: Math.min(remainingMs, limitMs), isFinal, isStored: remainingMs <= limitMs }
}
