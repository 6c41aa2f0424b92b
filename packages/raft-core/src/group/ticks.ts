/** Handles logical clock ticks: election timeouts, heartbeats, quorum checks, and the expiry of reads and transfers. */

import { NONE } from '../interface/ids.ts'
import { isPromotable, startElection } from './election.ts'
import type { GroupState } from './group-state.ts'
import { electionTimeoutOf } from './initial-leader.ts'
import { checkQuorum } from './leader.ts'
import { sendHeartbeats } from './reads.ts'
import { abortTransfer } from './roles.ts'
import { finishTransfer } from './transfer.ts'

export function tick<P>(s: GroupState<P>): void {
  if (s.voteEmbargoTicks > 0) s.voteEmbargoTicks--
  for (const context of s.reads.expire(s.settings.electionTicks)) {
    s.readStates.push({ index: 0, context, aborted: true })
  }
  s.electionElapsed++
  if (s.role === 'leader') tickLeader(s)
  else if (isPromotable(s) && s.electionElapsed >= campaignTicks(s)) {
    s.electionElapsed = 0
    startElection(s, s.settings.preVote ? 'preElection' : 'election')
  }
}

/** Ticks before campaigning. A replica with a hole in its log waits longer than any replica without one. */
function campaignTicks<P>(s: GroupState<P>): number {
  return s.log.holes.none ? electionTimeoutOf(s) : electionTimeoutOf(s) + s.settings.electionTicks
}

function tickLeader<P>(s: GroupState<P>): void {
  s.heartbeatElapsed++
  if (s.electionElapsed >= s.settings.electionTicks) {
    s.electionElapsed = 0
    if (s.settings.checkQuorum) checkQuorum(s)
    // The target of a transfer has not won in time. The leader accepts proposals again.
    abortTransfer(s)
  }
  // The quorum check may have ended the leadership.
  if (s.role === 'leader' && s.heartbeatElapsed >= s.settings.heartbeatTicks) {
    s.heartbeatElapsed = 0
    sendHeartbeats(s)
    // Resend TimeoutNow: the first may have been lost, or have arrived before the target knew that it is a voter.
    if (s.transferee !== NONE) finishTransfer(s, s.transferee)
  }
}
