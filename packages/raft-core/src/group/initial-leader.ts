/**
 * New Raft groups with an initial leader. When many groups are created at once, elections would slow down their
 * creation, and the preferred leader is known anyway. So every voter is created with the same vote in the same term,
 * which is on its disk before it sends any message. The replica that has these votes leads the term immediately,
 * without an election.
 *
 * This is safe because no voter can have voted for another replica in that term, and because the leader only takes over
 * the term in the process that created it, before it has sent or stored anything. After a restart it campaigns for a
 * later term, and so do all replicas that hear nothing from it.
 */
import { isPromotable } from './election.ts'
import type { GroupState } from './group-state.ts'
import { broadcastAppend } from './replication.ts'
import { becomeLeader } from './roles.ts'

/**
 * Number of election timeouts that a new replica waits for the first message from its initial leader, which may start
 * late when many Raft groups are created together. If the leader's node is down, the caller triggers an earlier
 * campaign.
 */
const INITIAL_LEADER_TIMEOUTS = 8

/** Starts a new replica: it either leads, or tells the leader that it exists. */
export function startNewGroup<P>(s: GroupState<P>): void {
  if (!isPromotable(s)) throw new Error(`replica ${s.id} was created with a vote, and is not a voter`)
  if (s.vote === s.id) {
    becomeLeader(s)
    s.awaitsFirstCommit = true
    broadcastAppend(s)
  } else {
    s.awaitsInitialLeader = true
    // Announce this replica to the leader, whose earlier messages were lost, instead of waiting for the next heartbeat.
    s.send({ type: 'appendResponse', to: s.vote, index: s.log.lastIndex, rejected: false, hintIndex: 0, hintTerm: 0 })
  }
}

/** Ticks without a message from a leader after which this replica campaigns, if its log has no holes. */
export function electionTimeoutOf<P>({ electionTimeout, awaitsInitialLeader }: GroupState<P>): number {
  return awaitsInitialLeader ? INITIAL_LEADER_TIMEOUTS * electionTimeout : electionTimeout
}
