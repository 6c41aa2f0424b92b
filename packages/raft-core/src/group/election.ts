/**
 * Campaigns and votes. Raft paper, sections 5.2 and 5.4.1; pre-vote and leader stickiness: Raft thesis, sections 9.6
 * and 4.2.3. Every vote, including the candidate's own, is sent only when it is durable.
 */
import { NONE, type ReplicaId } from '../interface/ids.ts'
import type { VoteRequest, VoteResponse } from '../interface/message.ts'
import type { CampaignRefusal } from '../interface/trace.ts'
import type { EntryId } from '../log/raft-log.ts'
import type { GroupState } from './group-state.ts'
import { broadcastAppend, commitTo } from './replication.ts'
import { becomeCandidate, becomeFollower, becomeLeader, becomePreCandidate } from './roles.ts'
import { endsInDoubt, hasLostTail } from './uncertain-log.ts'

/** `transfer` is an election that the current leader has requested, so its lease does not prevent it. */
export type CampaignKind = 'preElection' | 'election' | 'transfer'

/** Starts a campaign, unless this replica must not campaign. */
export function startElection<P>(s: GroupState<P>, kind: CampaignKind): void {
  if (s.role === 'leader') return
  const refusal = refusalToCampaign(s, kind)
  if (refusal === undefined) campaign(s, kind)
  else s.trace({ type: 'campaignRefused', id: s.id, reason: refusal })
}

/** Whether the replica is a voter, and no snapshot is being installed. */
export function isPromotable<P>(s: GroupState<P>): boolean {
  return s.tracker.isVoter(s.id) && s.log.snapshot === undefined
}

function refusalToCampaign<P>(s: GroupState<P>, kind: CampaignKind): CampaignRefusal | undefined {
  if (!s.tracker.isVoter(s.id)) return 'notVoter'
  if (s.log.snapshot !== undefined) return 'snapshotPending'
  // With a committed but unapplied configuration change, the replica would campaign with an outdated configuration.
  if (s.log.hasConfigEntry(s.apply.applied, s.log.commit)) return 'unappliedConfigChange'
  if (hasLostTail(s)) return 'uncertain'
  // A leader without state machine state could not apply the first entry of its term, and would never accept appends.
  if (s.stateMissing) return 'stateMissing'
  if (s.log.holes.hidesConfiguration(s.log.commit)) return 'unreadConfiguration'
  // A replica with log holes is a worse leader: it refuses transfers, and otherwise campaigns later than undamaged
  // replicas.
  if (kind === 'transfer' && !s.log.holes.none) return 'damaged'
  // A leader only transfers to a peer that has acknowledged everything. If this one has not, the request is outdated.
  if (kind === 'transfer' && s.log.durable < s.log.lastIndex) return 'notFlushed'
  return undefined
}

function campaign<P>(s: GroupState<P>, kind: CampaignKind): void {
  const pre = kind === 'preElection'
  if (pre) becomePreCandidate(s)
  else becomeCandidate(s)
  const term = pre ? s.term + 1 : s.term
  for (const id of s.tracker.voterIds()) {
    if (id === s.id) {
      const grant = grantFor(s, { index: s.log.lastIndex, term: s.log.lastTerm })
      s.send({ type: pre ? 'preVoteResponse' : 'voteResponse', to: id, term, ...grant })
    } else {
      s.send({
        type: pre ? 'preVote' : 'vote',
        to: id,
        term,
        lastIndex: s.log.lastIndex,
        lastTerm: s.log.lastTerm,
        transfer: kind === 'transfer',
      })
    }
  }
}

/**
 * Whether this replica has heard from a leader within the shortest election timeout. Then it ignores requests for
 * votes, including their term. Otherwise a removed server could depose leaders again and again (Raft thesis, section
 * 4.2.3).
 */
export function inLease<P>(s: GroupState<P>): boolean {
  return s.settings.checkQuorum && s.leader !== NONE && s.electionElapsed < s.settings.electionTicks
}

/** Answers a request for a vote in this term, or for a pre-vote in this or a later term. */
export function handleVoteRequest<P>(s: GroupState<P>, m: VoteRequest): void {
  const type = m.type === 'vote' ? 'voteResponse' : 'preVoteResponse'
  const end = { index: m.lastIndex, term: m.lastTerm }
  if (mayVoteFor(s, m) && s.log.isUpToDate(end)) {
    // Learners vote as well: the candidate may know of a promotion that has not arrived here.
    s.send({ type, to: m.from, term: m.term, ...grantFor(s, end) })
    if (m.type === 'vote') {
      s.electionElapsed = 0
      s.vote = m.from
      s.trace({ type: 'voted', id: s.id, term: s.term, candidate: m.from })
    }
  } else {
    refuseVote(s, m.from, type)
  }
}

/** @param end the last entry of the candidate's log */
function grantFor<P>(s: GroupState<P>, end: EntryId): Pick<VoteResponse, 'granted' | 'conditional'> {
  return endsInDoubt(s, end) ? { granted: true, conditional: true } : { granted: true }
}

export function refuseVote<P>(s: GroupState<P>, to: ReplicaId, type: VoteResponse['type']): void {
  const term = s.log.term(s.log.commit)
  const reportsCommit = term !== undefined && s.log.commit > 0 && !s.tracker.isVoter(s.id)
  s.send({ type, to, granted: false, ...(reportsCommit && { committed: { index: s.log.commit, term } }) })
}

function mayVoteFor<P>(s: GroupState<P>, m: VoteRequest): boolean {
  if (hasLostTail(s)) return false
  if (s.voteEmbargoTicks > 0 && !m.transfer) return false
  return s.vote === m.from || (s.vote === NONE && s.leader === NONE) || (m.type === 'preVote' && m.term > s.term)
}

/**
 * Advances the commit index to the committed entry named in a vote rejection. The Log Matching property makes this safe
 * in any role and term.
 */
export function learnCommitted<P>(s: GroupState<P>, m: VoteResponse): void {
  if (m.committed === undefined || s.role === 'leader' || !s.log.matches(m.committed)) return
  commitTo(s, m.committed.index)
  // A newly committed configuration change makes a running campaign outdated.
  const campaigns = s.role !== 'follower'
  if (campaigns && s.log.hasConfigEntry(s.apply.applied, s.log.commit)) becomeFollower(s, s.term, NONE)
}

/** Handles a response to this replica's own campaign. */
export function handleVoteResponse<P>(s: GroupState<P>, m: VoteResponse): void {
  learnCommitted(s, m)
  // Ignores responses to a pre-vote during the election, and vice versa.
  const awaitedBy = m.type === 'preVoteResponse' ? 'preCandidate' : 'candidate'
  if (s.role !== awaitedBy) return
  s.tracker.recordVote(m.from, m.granted && m.conditional === true ? 'conditional' : m.granted)
  switch (s.tracker.voteResult()) {
    case 'won':
      // A candidate must not lead before its term is durable. After a crash it could campaign in the same term again,
      // win with the same votes, and lead the term a second time with different entries.
      if (s.role === 'candidate' && !s.tracker.votes.has(s.id)) return
      if (s.role === 'preCandidate') campaign(s, 'election')
      else {
        becomeLeader(s)
        broadcastAppend(s)
      }
      return
    case 'lost':
      // Stay in the current term: a rejection with a higher term would already have made this replica a follower in
      // step.ts.
      becomeFollower(s, s.term, NONE)
      return
    case 'pending':
      return
  }
}
