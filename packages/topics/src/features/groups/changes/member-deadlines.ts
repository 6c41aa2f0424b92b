/** Computes how long members keep their records without a heartbeat, including across leader changes. Pure. */
import type { HandOut } from '../state/hand-out-table.ts'

/** Grace period for the records of a member whose connection closed, since it may be restarting. */
export const CLOSED_MS = 5_000
/** A streaming member loses its records after this long without activity. */
export const SILENT_MS = 45_000
/**
 * Minimum time that members get to reconnect after a leader change. A member's deadline is extended for this at most
 * once.
 */
export const RETURN_MS = 5_000

/** The moment at which a leader takes over the hand-outs of its predecessors. */
export interface Takeover {
  /** Wall-clock time, as in entry timestamps. */
  readonly timeMs: number
  /** How long members have already had to reconnect to this leader. */
  readonly awaitedMs: number
}

export interface InheritedDeadline {
  /** Time until the member's deadline, measured from the new leader's takeover. */
  readonly remainingMs: number
  readonly isFinal: boolean
  /**
   * Whether the time at which the inactive member loses its records is already replicated. If not, the leader must
   * replicate it, or its successor would restart the timeout.
   */
  readonly isStored: boolean
}

/** How long a new leader waits for the member of a hand-out. */
export function inheritedDeadline(
  { leaseMs, deadline }: Pick<HandOut, 'leaseMs' | 'deadline'>,
  { timeMs, awaitedMs }: Takeover,
): InheritedDeadline {
  const allowedMs = leaseMs || SILENT_MS
  // The member may have been active just before the leader change.
  if (deadline === undefined) return { remainingMs: allowedMs - awaitedMs, isFinal: false, isStored: false }
  const { isFinal } = deadline
  const remainingMs = deadline.timeMs - timeMs
  const returnMs = RETURN_MS - awaitedMs
  if (!isFinal && remainingMs < returnMs) return { remainingMs: returnMs, isFinal: true, isStored: false }
  // The clock of the earlier leader may have been ahead.
  const limitMs = Math.max(allowedMs, RETURN_MS)
  return { remainingMs: Math.min(remainingMs, limitMs), isFinal, isStored: remainingMs <= limitMs }
}
