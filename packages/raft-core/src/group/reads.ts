/** Linearizable reads: Raft thesis, section 6.4. See read-queue.ts for rounds and lease.ts for leases. */
import { NONE, type ReplicaId } from '../interface/ids.ts'
import type { StepResult } from '../interface/input.ts'
import type { ReadIndexResponse } from '../interface/message.ts'
import type { ConfirmedRead, ReadRequest } from '../quorum/read-queue.ts'
import type { GroupState } from './group-state.ts'
import { broadcastHeartbeat } from './replication.ts'

const OK: StepResult = { type: 'ok' }

/** Handles a local read request or, on the leader, one forwarded by a peer. */
export function requestRead<P>(s: GroupState<P>, request: ReadRequest, nowMs: number | undefined): StepResult {
  if (s.leader === NONE) return dropped(s, 'noLeader', 'no leader is known: try again once there is one')
  if (s.reads.full) {
    return dropped(
      s,
      'readQueueFull',
      `${s.reads.waiting} reads are pending, pendingReadsMax is ${s.settings.pendingReadsMax}`,
    )
  }
  if (s.role !== 'leader') {
    s.reads.forward(request.context)
    s.send({ type: 'readIndex', to: s.leader, context: request.context })
    return OK
  }
  // Before its first commit a leader does not know what earlier terms have committed.
  if (hasCommittedInTerm(s)) takeRead(s, request, nowMs)
  else s.reads.waitForFirstCommit(request)
  return OK
}

function dropped<P>(s: GroupState<P>, reason: 'noLeader' | 'readQueueFull', message: string): StepResult {
  return { type: 'dropped', reason, leader: s.leader, message }
}

export function hasCommittedInTerm<P>(s: GroupState<P>): boolean {
  return s.log.term(s.log.commit) === s.term
}

function takeRead<P>(s: GroupState<P>, request: ReadRequest, nowMs: number | undefined): void {
  if (isAlone(s) || leaseHolds(s, nowMs)) answer(s, { request, index: s.log.commit })
  else s.reads.gather(request, s.log.commit)
}

/** Whether no other replica can be elected. */
function isAlone<P>(s: GroupState<P>): boolean {
  const { voters } = s.configuration
  return voters.length === 1 && voters[0] === s.id && !s.tracker.isJoint()
}

/**
 * Checks the leader lease against the request's own timestamp, because the process may have been suspended since any
 * earlier clock reading.
 */
function leaseHolds<P>(s: GroupState<P>, nowMs: number | undefined): boolean {
  return s.leaseReads && s.lease.valid(nowMs)
}

function answer<P>(s: GroupState<P>, read: ConfirmedRead): void {
  const { from, context } = read.request
  if (from === NONE) s.readStates.push({ index: read.index, context })
  else s.send({ type: 'readIndexResponse', to: from, index: read.index, context })
}

/** Must be called when the leader has committed an entry of its term. Continues the reads that waited for it. */
export function releaseWaitingReads<P>(s: GroupState<P>): void {
  for (const request of s.reads.takeWaitingForCommit()) takeRead(s, request, undefined)
}

/** Sends one round of heartbeats for all reads since the last one. */
export function sendReadRound<P>(s: GroupState<P>): void {
  if (s.role !== 'leader' || !s.reads.roundDue) return
  broadcastHeartbeat(s, s.reads.openRound(s.nowMs))
  // This leader may be the only voter by now. Then no peer will answer.
  confirmReads(s)
}

/** Sends the periodic heartbeats, which repeat the newest unconfirmed ReadIndex round and renew the leader lease. */
export function sendHeartbeats<P>(s: GroupState<P>): void {
  const ownRound = s.reads.roundDue || s.leaseReads
  broadcastHeartbeat(s, ownRound ? s.reads.openRound(s.nowMs) : s.reads.openContext)
}

/** Must be called when a peer has acknowledged a ReadIndex heartbeat round. */
export function acknowledgeRound<P>(s: GroupState<P>, from: ReplicaId, context: number): void {
  if (context === 0) return
  s.reads.acknowledge(from, context)
  confirmReads(s)
}

/**
 * Answers the reads that a quorum has confirmed. Must also be called when the configuration changes, because it may
 * need fewer answers.
 */
export function confirmReads<P>(s: GroupState<P>): void {
  const confirmed = s.reads.confirm(s.configuration, s.id)
  if (confirmed.sentMs !== undefined && s.leaseReads) s.lease.renew(confirmed.sentMs)
  for (const read of confirmed.reads) answer(s, read)
}

/** Handles the leader's answer to a read that this replica has forwarded. */
export function handleReadResponse<P>(s: GroupState<P>, m: ReadIndexResponse): void {
  if (s.reads.answered(m.context)) s.readStates.push({ index: m.index, context: m.context })
}
