/**
 * Changes of role. Each function sets term, vote, leader and timers together, so that they are always consistent. Raft
 * paper, figure 4; pre-candidates: Raft thesis, section 9.6.
 */
import { NONE, type ReplicaId, type Term } from '../interface/ids.ts'
import type { GroupState } from './group-state.ts'
import { appendEmpty } from './replication.ts'

/** Resets timers, votes and progress. Every role change starts with this, except the change to pre-candidate. */
function reset<P>(s: GroupState<P>, term: Term): void {
  if (s.term !== term) {
    s.term = term
    s.vote = NONE
    s.leaderMatch = 0
  }
  s.leader = NONE
  s.awaitsFirstCommit = false
  s.awaitsInitialLeader = false
  s.isCommitHeld = false
  s.electionElapsed = 0
  s.heartbeatElapsed = 0
  s.drawElectionTimeout()
  abortTransfer(s)
  s.tracker.resetVotes()
  s.tracker.reset(s.id, s.log.lastIndex, s.log.durable)
  s.pendingConfigIndex = 0
  s.uncommitted.reset()
  s.lease.reset()
  s.snapshotWanted = false
  for (const context of s.reads.abort()) s.readStates.push({ index: 0, context, aborted: true })
}

export function becomeFollower<P>(s: GroupState<P>, term: Term, leader: ReplicaId): void {
  if (s.role === 'leader') withdrawUnsubmitted(s)
  reset(s, term)
  s.leader = leader
  s.role = 'follower'
  s.trace({ type: 'becameFollower', id: s.id, term, leader })
}

/**
 * Drops queued appends with entries not yet submitted to storage. Such entries may be replaced before the caller sets
 * their payload, so they must not be sent.
 */
function withdrawUnsubmitted<P>(s: GroupState<P>): void {
  s.messages = s.messages.filter(
    message => message.type !== 'append' || (message.entries.at(-1)?.index ?? 0) <= s.log.submitted,
  )
}

/** Does not change term or vote, so a pre-candidate does not affect other replicas. */
export function becomePreCandidate<P>(s: GroupState<P>): void {
  s.awaitsInitialLeader = false
  s.tracker.resetVotes()
  s.leader = NONE
  s.role = 'preCandidate'
  s.trace({ type: 'becamePreCandidate', id: s.id, term: s.term })
}

export function becomeCandidate<P>(s: GroupState<P>): void {
  reset(s, s.term + 1)
  s.vote = s.id
  s.role = 'candidate'
  s.trace({ type: 'becameCandidate', id: s.id, term: s.term })
}

/** Appends an empty entry, which commits entries of earlier terms (Raft paper, section 8). */
export function becomeLeader<P>(s: GroupState<P>): void {
  reset(s, s.term)
  s.leader = s.id
  s.role = 'leader'
  // The leader's own progress entry exists: a candidate is a voter, and its configuration cannot change during the
  // campaign, because no change was waiting to be applied.
  const own = s.tracker.progress.get(s.id)!
  own.becomeReplicate()
  own.recentActive = true
  // The log may hold an unapplied configuration change. Refusing new changes until the whole log is applied is cheaper
  // than searching for one.
  s.pendingConfigIndex = s.log.lastIndex
  s.trace({ type: 'becameLeader', id: s.id, term: s.term })
  s.finalizingIndex = appendEmpty(s)
}

export function abortTransfer<P>(s: GroupState<P>): void {
  if (s.transferee === NONE) return
  s.trace({ type: 'transferAborted', id: s.id, term: s.term, target: s.transferee })
  s.transferee = NONE
}
