/**
 * The duration of a leader lease, counted from sending a heartbeat that a majority acknowledged. It must be shorter
 * than the time for which those voters refuse votes. Voters count in ticks, so the bound is the shortest time that
 * those ticks can take.
 */

import type { NodeTiming } from './timing.ts'
import { electionTicksOf } from './timing.ts'

/** Fraction of the voters' minimum wait that a lease lasts. The remainder allows for clock drift. */
const SHARE = 0.8
/**
 * Ticks by which a voter's election timeout may run short: it may count one right after a heartbeat, and the next one
 * early (ticker.ts).
 */
const EARLY_TICKS = 2
/** With an election timeout of fewer ticks, a lease would expire before the next heartbeat is acknowledged. */
const ELECTION_TICKS_MIN = 4

/** @returns the lease duration in milliseconds, or 0 if the election timeout is too short for leases */
export function leaseMsOf(timing: Required<NodeTiming>): number {
  const ticks = electionTicksOf(timing)
  return ticks < ELECTION_TICKS_MIN ? 0 : SHARE * (ticks - EARLY_TICKS) * timing.heartbeatMs
}

/** @throws RangeError if the election timeout is too short for leases */
export function checkLeaseTiming(timing: Required<NodeTiming>): void {
  if (leaseMsOf(timing) > 0) return
  const { electionTimeoutMinMs, heartbeatMs } = timing
  throw new RangeError(
    `leaseReads needs an electionTimeoutMinMs of ${ELECTION_TICKS_MIN} × heartbeatMs or more: they are ${electionTimeoutMinMs} and ${heartbeatMs}`,
  )
}
