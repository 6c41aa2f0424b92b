/**
 * Handles the responses of a leader's peers. See replication.ts for what a leader sends. Raft paper, sections 5.3 and
 * 5.4.
 */
import { NONE, type ReplicaId } from '../interface/ids.ts'
import type { AppendResponse, HeartbeatResponse } from '../interface/message.ts'
import type { Progress } from '../quorum/progress.ts'
import type { GroupState } from './group-state.ts'
import { promoteLearner } from './membership.ts'
import { acknowledgeRound, releaseWaitingReads } from './reads.ts'
import { broadcastAppend, maybeCommit, sendAll, sendAppend } from './replication.ts'
import { becomeFollower } from './roles.ts'
import { finishTransfer } from './transfer.ts'

/** Handles a peer's append response, or the leader's acknowledgement of its own durable entries. */
export function handleAppendResponse<P>(s: GroupState<P>, m: AppendResponse): void {
  // step.ts has refused responses of replicas that are not members.
  const progress = s.tracker.progress.get(m.from)!
  progress.recentActive = true
  if (m.rejected) handleRefusal(s, m, progress)
  else handleAcknowledgement(s, m, progress)
}

function handleRefusal<P>(s: GroupState<P>, m: AppendResponse, progress: Progress): void {
  // Find the highest index at which this log may agree with the peer's, given the peer's conflict hint. This skips
  // terms that the peer never had.
  const hint = m.hintTerm > 0 ? s.log.agreementHint(m.hintIndex, m.hintTerm).index : m.hintIndex
  if (m.lostTail === true) resetMatch(progress, Math.min(hint, m.index))
  else if (!progress.reject(m.index, hint)) return
  else if (progress.state === 'replicate') progress.becomeProbe()
  sendAppend(s, m.from, true)
}

/** The peer has lost acknowledged entries. They do not count until it acknowledges them again. */
function resetMatch(progress: Progress, hint: number): void {
  progress.match = 0
  progress.becomeProbe()
  progress.next = Math.max(1, hint + 1)
}

function handleAcknowledgement<P>(s: GroupState<P>, m: AppendResponse, progress: Progress): void {
  const isNew = progress.acknowledge(m.index) || progress.answersProbe(m.index)
  if (!isNew) return
  if (progress.state === 'probe') progress.becomeReplicate()
  else if (progress.state === 'replicate') progress.inflights.freeTo(m.index)
  // The peer no longer needs the snapshot when the log continues from its match, however it got there.
  else if (progress.match >= s.log.base.index) progress.becomeReplicate()
  // The peer has the snapshot, but the log was compacted beyond it meanwhile, so it needs another one.
  else if (progress.match >= progress.pendingSnapshot) progress.becomeProbe()

  if (maybeCommit(s)) {
    releaseWaitingReads(s)
    broadcastAppend(s)
  } else if (m.from !== s.id && progress.canBumpCommit(s.log.commit)) {
    sendAppend(s, m.from, true)
  }
  if (m.from !== s.id) sendAll(s, m.from)
  finishTransfer(s, m.from)
  promoteLearner(s, m.from)
}

export function holdCommit<P>(s: GroupState<P>, isHeld: boolean): void {
  if (s.role !== 'leader') return
  s.isCommitHeld = isHeld
  if (!maybeCommit(s)) return
  releaseWaitingReads(s)
  broadcastAppend(s)
}

export function handleHeartbeatResponse<P>(s: GroupState<P>, m: HeartbeatResponse): void {
  const progress = s.tracker.progress.get(m.from)!
  progress.recentActive = true
  progress.flowPaused = false
  if (m.lostTail === true && progress.match > 0) resetMatch(progress, progress.match)
  // If the peer is behind, messages in flight may have been lost. An up-to-date peer in the probe state also needs an
  // append, because only its response ends probing.
  if (progress.match < s.log.lastIndex || progress.state === 'probe') sendAppend(s, m.from, true)
  acknowledgeRound(s, m.from, m.context)
  promoteLearner(s, m.from)
}

/**
 * Steps down unless a quorum has answered since the last check. Raft thesis, section 6.2. An initial leader does not
 * step down before its first commit, because its peers may not have started yet. If they are only disconnected, they
 * elect another leader with a higher term.
 */
export function checkQuorum<P>(s: GroupState<P>): void {
  if (!s.tracker.quorumActive() && !s.awaitsFirstCommit) {
    s.trace({ type: 'quorumLost', id: s.id, term: s.term })
    becomeFollower(s, s.term, NONE)
  }
  for (const [id, progress] of s.tracker.progress) {
    if (id === s.id) continue
    progress.activeBefore = progress.recentActive
    progress.recentActive = false
  }
}

/** The transport has lost messages to `peer`, so a probe must find out which entries it has. */
export function handleUnreachable<P>(s: GroupState<P>, peer: ReplicaId): void {
  const progress = s.tracker.progress.get(peer)
  if (s.role === 'leader' && progress?.state === 'replicate') progress.becomeProbe()
}

/**
 * Handles the end of a snapshot transfer. After a success, replication pauses until the peer responds. After a failure,
 * it pauses until the next heartbeat response, because an immediate retry would fail too.
 */
export function handleSnapshotStatus<P>(s: GroupState<P>, peer: ReplicaId, status: 'finished' | 'failed'): void {
  const progress = s.tracker.progress.get(peer)
  if (s.role !== 'leader' || progress?.state !== 'snapshot') return
  if (status === 'failed') progress.pendingSnapshot = 0
  progress.becomeProbe()
  progress.flowPaused = true
}
