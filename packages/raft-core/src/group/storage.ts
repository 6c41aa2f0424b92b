/**
 * Handles the responses of storage and state machine to append and apply tasks, fetched entries, and the compaction of
 * the log.
 */
import type { Entry } from '../interface/entry.ts'
import { NONE } from '../interface/ids.ts'
import type { FetchRequest, Input } from '../interface/input.ts'
import type { SnapshotMeta, StorageAppended, StorageApplied } from '../interface/message.ts'
import { bytesOf } from '../log/entry-window.ts'
import type { GroupState } from './group-state.ts'
import { applyConfigEntry, leaveJointWhenApplied } from './membership.ts'
import { fitsLog, sendAppend, sendFetched } from './replication.ts'
import { skipHoles } from './restored-state.ts'
import { resolveUncertainty } from './uncertain-log.ts'

/**
 * Handles a completed storage write. A write submitted in an earlier term does not make entries durable, even if the
 * log has the same (index, term) now: they may have been replaced and restored by writes still in flight. The write
 * that stores the new term confirms the log end again. An installed snapshot counts in any term, because it holds only
 * committed state.
 */
export function handleStorageAppended<P>(s: GroupState<P>, m: StorageAppended<P>): void {
  if (m.term === s.term && m.index !== 0) s.log.durableTo({ index: m.index, term: m.logTerm })
  if (m.snapshot !== undefined) snapshotInstalled(s, m.snapshot)
  resolveUncertainty(s)
}

function snapshotInstalled<P>(s: GroupState<P>, meta: SnapshotMeta<P>): void {
  s.log.snapshotInstalled(meta.index)
  s.stateMissing = false
  applied(s, meta.index, 0)
}

export function handleStorageApplied<P>(s: GroupState<P>, m: StorageApplied<P>): void {
  for (const entry of m.entries) {
    if (entry.kind === 'config') applyConfigEntry(s, entry)
  }
  // Every apply task has entries.
  applied(s, m.entries[m.entries.length - 1]!.index, bytesOf(m.entries))
}

function applied<P>(s: GroupState<P>, index: number, bytes: number): void {
  s.apply.appliedTo(index, bytes)
  s.log.configsAppliedTo(s.apply.applied)
  if (!s.settings.cacheApplied) s.log.window.evict(Math.min(s.apply.applied, s.log.durable), 0)
  skipHoles(s)
  leaveJointWhenApplied(s)
}

/** The log on disk starts after (index, term) now. Peers that need earlier entries get a snapshot. */
export function handleCompacted<P>(s: GroupState<P>, input: Extract<Input<P>, { type: 'compacted' }>): void {
  const { index, term, configuration, configurationIndex } = input
  s.log.compactTo({ index, term })
  if (configuration !== undefined && s.history.at(index) === undefined) {
    s.history.record({ index: configurationIndex ?? index, configuration }, index)
  }
  s.history.dropBelow(s.log.base.index)
}

/** Requests committed entries that are no longer in memory, one request at a time. */
export function fetchForApply<P>(s: GroupState<P>): void {
  if (!needsFetchForApply(s)) return
  const from = s.apply.applying + 1
  s.lastFetchId++
  s.applyFetch = s.lastFetchId
  s.fetches.push({
    id: s.lastFetchId,
    purpose: 'apply',
    peer: NONE,
    from,
    to: Math.min(s.log.appliable() + 1, s.log.window.first),
    bytesMax: s.apply.bytesLeft,
    termAtRequest: s.term,
  })
}

export function needsFetchForApply<P>(s: GroupState<P>): boolean {
  const from = s.apply.applying + 1
  return (
    !s.apply.paused &&
    s.applyFetch === NONE &&
    s.fetchedForApply?.from !== from &&
    from <= s.log.appliable() &&
    from < s.log.window.first
  )
}

export function handleFetched<P>(s: GroupState<P>, request: FetchRequest, entries: readonly Entry<P>[]): void {
  if (request.purpose === 'send') {
    if (takeSendFetch(s, request)) sendFetched(s, request.peer, request.from, entries)
    return
  }
  // A snapshot has replaced the entries that were requested.
  if (s.applyFetch !== request.id) return
  if (fitsLog(s, request.from, entries)) {
    s.applyFetch = NONE
    s.fetchedForApply = { from: request.from, entries }
  } else s.applyRetryDue = true
}

/**
 * A range could not be read. Removed entries are replaced by a snapshot. Any other failure only pauses this peer until
 * its next heartbeat response. Apply requests the range again with the next tick.
 */
export function handleFetchFailed<P>(s: GroupState<P>, request: FetchRequest, reason: string): void {
  if (request.purpose === 'apply') {
    if (s.applyFetch === request.id) s.applyRetryDue = true
    return
  }
  if (!takeSendFetch(s, request)) return
  if (reason === 'compacted') sendAppend(s, request.peer, true)
  else s.tracker.progress.get(request.peer)!.flowPaused = true
}

/**
 * Clears the peer's outstanding fetch.
 * @returns false if the result is stale: from another request or leadership term
 */
function takeSendFetch<P>(s: GroupState<P>, request: FetchRequest): boolean {
  const progress = s.tracker.progress.get(request.peer)
  if (s.role !== 'leader' || s.term !== request.termAtRequest || progress?.fetch !== request.id) return false
  progress.fetch = NONE
  return true
}

/** Allows a failed fetch for apply to be repeated. */
export function retryApplyFetch<P>(s: GroupState<P>): void {
  if (!s.applyRetryDue) return
  s.applyRetryDue = false
  s.applyFetch = NONE
}

/** Storage can read entries of a hole again, so their terms and configurations are known now. */
export function handleHoleFilled<P>(s: GroupState<P>, input: Extract<Input<P>, { type: 'holeFilled' }>): void {
  const { first, last, terms, prevTerm, configurations } = input
  const { log } = s
  // Ignore the repair if other entries or a snapshot have replaced the range.
  if (!log.holes.concern(first, last)) return
  log.filled(first, last, terms)
  if (prevTerm !== undefined) log.termFound(first - 1, prevTerm)
  for (const entry of configurations) {
    if (entry.index > s.apply.applied) log.rememberConfig(entry.index)
    else applyConfigEntry(s, entry)
  }
  if (s.applyRetryDue) retryApplyFetch(s)
  resolveUncertainty(s)
}

/** A new snapshot is available. Peers whose next entries were removed get it now. */
export function handleSnapshotAvailable<P>(s: GroupState<P>, snapshot: SnapshotMeta<P>): void {
  s.offeredSnapshot = snapshot
  if (s.role !== 'leader') return
  for (const [id, progress] of s.tracker.progress) {
    const before = progress.next - 1
    const isGone = s.log.term(before) === undefined && s.log.holes.hidingTerm(before) === undefined
    if (id !== s.id && isGone) sendAppend(s, id, true)
  }
}
