/**
 * Replication on a follower: handles appends, heartbeats and snapshots from the leader. Raft paper, sections 5.3 and 7.
 * Every acknowledgement is sent only when the acknowledged entries are durable.
 */
import type { HoleRange } from '../interface/entry.ts'
import { type LogIndex, NONE } from '../interface/ids.ts'
import type { AppendRequest, Heartbeat, InstallSnapshot, SnapshotMeta } from '../interface/message.ts'
import type { GroupState } from './group-state.ts'
import { adoptSnapshotConfiguration } from './membership.ts'
import { commitTo } from './replication.ts'
import { resolveUncertainty } from './uncertain-log.ts'

export function handleAppend<P>(s: GroupState<P>, m: AppendRequest<P>): void {
  const { log } = s
  if (m.prevIndex < log.commit) {
    // A reordered or repeated message. Everything up to the commit index is the same in the log of every later leader.
    matched(s, log.commit)
    accept(s, m.from, log.commit)
    return
  }
  const hole = log.holes.across(m.prevIndex)
  if (hole !== undefined) {
    refuseInHole(s, m, hole)
    return
  }
  if (!log.matches({ index: m.prevIndex, term: m.prevTerm })) {
    refuse(s, m)
    return
  }
  const last = m.prevIndex + m.entries.length
  const conflict = replacementStart(s, m)
  // No known conflict, but the append ends inside a hole (a damaged log range), so there is no response until that is
  // repaired.
  if (conflict === 0 && log.holes.across(last) !== undefined) return
  if (conflict !== 0) {
    if (conflict <= log.lastIndex) s.trace({ type: 'truncated', id: s.id, from: conflict })
    // The conflict is above the commit index, because prevIndex is not below that. Matching entries are kept. Without a
    // conflict, later entries are kept as well, because the message may be an old one.
    log.append(m.entries, conflict - m.prevIndex - 1)
  }
  matched(s, last)
  // Commit at most up to this append's last entry: beyond it, this log may differ from the leader's.
  commitTo(s, Math.min(m.commit, last))
  accept(s, m.from, last)
}

/**
 * Returns the index from which the log must be replaced, or 0 if there is no conflict. Entries in a hole cannot be
 * compared, so a hole with a conflicting entry is replaced from its start. The message has all these entries, because
 * it begins before the hole.
 */
function replacementStart<P>({ log }: GroupState<P>, m: AppendRequest<P>): LogIndex {
  const conflict = log.firstConflict(m.entries)
  return conflict === 0 ? 0 : (log.holes.across(conflict - 1)?.first ?? conflict)
}

/**
 * Rejects an append whose previous entry is in a hole, because it is unknown whether the logs agree after the start of
 * the hole. If that entry is at the commit index, the logs do agree, so no response is sent until the hole is repaired.
 */
function refuseInHole<P>(s: GroupState<P>, m: AppendRequest<P>, hole: HoleRange): void {
  if (m.prevIndex === s.log.commit) return
  const hintIndex = Math.max(hole.first - 1, s.log.commit)
  const hintTerm = s.log.term(hintIndex) ?? 0
  s.send({ type: 'appendResponse', to: m.from, index: m.prevIndex, rejected: true, hintIndex, hintTerm })
}

function accept<P>(s: GroupState<P>, to: number, index: LogIndex): void {
  s.send({ type: 'appendResponse', to, index, rejected: false, hintIndex: 0, hintTerm: 0 })
}

/**
 * Refuses an append, and sends the highest entry at which the logs may agree: the last one whose index and term are not
 * above those of the leader's previous entry. The leader does the same with the answer, so each round trip skips a
 * whole term on one side.
 */
function refuse<P>(s: GroupState<P>, m: AppendRequest<P>): void {
  const hint = s.log.agreementHint(Math.min(m.prevIndex, s.log.lastIndex), m.prevTerm)
  s.send({
    type: 'appendResponse',
    to: m.from,
    index: m.prevIndex,
    rejected: true,
    hintIndex: hint.index,
    hintTerm: hint.term,
    ...(s.uncertainUntil && { lostTail: true }),
  })
}

function matched<P>(s: GroupState<P>, index: LogIndex): void {
  s.leaderMatch = Math.max(s.leaderMatch, index)
  resolveUncertainty(s)
}

export function handleHeartbeat<P>(s: GroupState<P>, m: Heartbeat): void {
  // A heartbeat's commit index relies on what this follower once acknowledged. If the log may have lost its tail,
  // commit only entries that the leader has matched since the loss.
  const lost = s.uncertainUntil !== undefined && m.commit > s.leaderMatch
  commitTo(s, lost ? s.leaderMatch : m.commit)
  s.send({
    type: 'heartbeatResponse',
    to: m.from,
    context: m.context,
    ...(lost && { lostTail: true }),
  })
}

export function handleSnapshot<P>(s: GroupState<P>, m: InstallSnapshot<P>): void {
  const restored = restore(s, m.snapshot)
  const index = restored ? s.log.lastIndex : s.log.commit
  matched(s, index)
  accept(s, m.from, index)
}

/**
 * A snapshot whose configuration does not include this replica is accepted: it belongs to the leader's log base, and
 * the change that added this replica may follow in the log.
 *
 * @returns false when the log already has everything in the snapshot, and stays as it is
 */
function restore<P>(s: GroupState<P>, meta: SnapshotMeta<P>): boolean {
  if (meta.index <= s.log.commit) return false
  // The snapshot's last entry may be in a damaged range, with acknowledged entries after it, so the log must not be
  // discarded.
  if (s.log.holes.hidingTerm(meta.index) !== undefined) return false
  if (s.log.matches(meta)) {
    // A log that has the snapshot's last entry is never discarded.
    commitTo(s, meta.index)
    return false
  }
  s.log.restore(meta)
  s.restored = undefined
  s.fetchedForApply = undefined
  s.applyFetch = NONE
  s.applyRetryDue = false
  s.trace({ type: 'snapshotRestored', id: s.id, index: meta.index, term: meta.term })
  adoptSnapshotConfiguration(s, meta)
  return true
}
