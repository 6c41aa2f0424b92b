/**
 * Replication on the leader: what to send to each peer, and when an entry is committed. Raft paper, sections 5.3 and
 * 5.4.2. Messages are sent in parallel with the leader's own write. The leader counts its own entries only when they
 * are durable.
 */
import type { Entry } from '../interface/entry.ts'
import type { LogIndex, ReplicaId } from '../interface/ids.ts'
import type { ProposedEntry } from '../interface/input.ts'
import type { SnapshotMeta } from '../interface/message.ts'
import { bytesOf } from '../log/entry-window.ts'
import type { Progress } from '../quorum/progress.ts'
import type { GroupState } from './group-state.ts'

/**
 * Sends the next entries to `to`, or a snapshot if they were removed from the log.
 *
 * @param sendIfEmpty sends a message even without entries, as a probe or to report the commit index
 * @returns whether a message was sent
 */
export function sendAppend<P>(s: GroupState<P>, to: ReplicaId, sendIfEmpty: boolean): boolean {
  const progress = s.tracker.progress.get(to)
  if (progress === undefined || progress.paused) return false
  const { log } = s
  if (log.term(progress.next - 1) === undefined) {
    return log.holes.hidingTerm(progress.next - 1) ? waitForRepair(s, progress) : sendSnapshot(s, to, progress)
  }

  // With a full in-flight window, send only an empty append. Its response shows whether the messages in flight were
  // lost.
  const windowFull = progress.state === 'replicate' && progress.inflights.full
  let entries: readonly Entry<P>[] = []
  if (!windowFull && progress.next <= log.lastIndex) {
    if (progress.next < log.window.first) return sendFromStorage(s, to, progress)
    entries = log.window.slice(progress.next, log.lastIndex + 1, messageBytesLeft(s, progress))
  }
  if (entries.length === 0 && !sendIfEmpty) return false
  emitAppend(s, to, progress, entries)
  return true
}

/**
 * Pauses a peer whose next append needs a prevTerm from a damaged log range. Retried after its next heartbeat response.
 */
function waitForRepair<P>(s: GroupState<P>, progress: Progress): false {
  progress.flowPaused = true
  s.trace({ type: 'entryMissed', id: s.id, index: progress.next - 1 })
  return false
}

function messageBytesLeft<P>(s: GroupState<P>, progress: Progress): number {
  return Math.min(s.settings.messageBytesMax, progress.inflights.bytesLeft)
}

function emitAppend<P>(s: GroupState<P>, to: ReplicaId, progress: Progress, entries: readonly Entry<P>[]): void {
  const prevIndex = progress.next - 1
  s.send({ type: 'append', to, prevIndex, prevTerm: s.log.term(prevIndex)!, commit: s.log.commit, entries })
  progress.sentEntries(entries.length, bytesOf(entries))
  progress.sentCommit = s.log.commit
}

/**
 * The next entries are no longer in memory. A peer whose match is unknown is first probed without entries, because a
 * round trip costs less than reading entries from disk that the peer may not need.
 */
function sendFromStorage<P>(s: GroupState<P>, to: ReplicaId, progress: Progress): boolean {
  if (progress.state === 'probe') {
    emitAppend(s, to, progress, [])
    progress.flowPaused = true
    return true
  }
  // Allow one storage fetch per peer at a time, even if the outstanding one is no longer needed.
  if (progress.fetch !== 0) return false
  s.lastFetchId++
  progress.fetch = s.lastFetchId
  s.fetches.push({
    id: s.lastFetchId,
    purpose: 'send',
    peer: to,
    from: progress.next,
    to: s.log.window.first,
    bytesMax: messageBytesLeft(s, progress),
    termAtRequest: s.term,
  })
  return false
}

/** Sends entries that were read from storage, and more if the peer's in-flight window allows. */
export function sendFetched<P>(s: GroupState<P>, to: ReplicaId, from: LogIndex, entries: readonly Entry<P>[]): void {
  const progress = s.tracker.progress.get(to)!
  const wanted = progress.state === 'replicate' && !progress.paused && progress.next === from
  if (wanted && s.log.term(from - 1) !== undefined) {
    // Do not send entries fetched from storage that no longer match the log. Replication to the peer resumes with its
    // next heartbeat response.
    if (fitsLog(s, from, entries)) emitAppend(s, to, progress, entries)
    else progress.flowPaused = true
  }
  sendAll(s, to)
}

/** Whether `entries` match this log in index and term, starting at index `from`. */
export function fitsLog<P>(s: GroupState<P>, from: LogIndex, entries: readonly Entry<P>[]): boolean {
  return (
    entries.length > 0 &&
    entries.every((entry, i) => entry.index === from + i && s.log.term(entry.index) === entry.term)
  )
}

/** Sends entries until the window of the peer is full. Sends no empty message. */
export function sendAll<P>(s: GroupState<P>, to: ReplicaId): void {
  while (sendAppend(s, to, false)) {
    // Each call sends one append message and advances the peer's in-flight window.
  }
}

export function broadcastAppend<P>(s: GroupState<P>): void {
  for (const id of s.tracker.members) {
    if (id !== s.id) sendAppend(s, id, true)
  }
}

/** Sends heartbeats. Their commit index is at most the known match of the peer. */
export function broadcastHeartbeat<P>(s: GroupState<P>, context: number): void {
  for (const id of s.tracker.members) {
    const progress = s.tracker.progress.get(id)
    if (id === s.id || progress === undefined) continue
    const commit = Math.min(progress.match, s.log.commit)
    s.send({ type: 'heartbeat', to: id, commit, context })
    // `sentCommit` may decrease: an earlier message may have been lost, and its commit index must then be sent again.
    progress.sentCommit = commit
  }
}

/**
 * Sends a snapshot, but not to a peer that does not answer: it would be paused for a snapshot that it may never get.
 */
function sendSnapshot<P>(s: GroupState<P>, to: ReplicaId, progress: Progress): boolean {
  if (!progress.recentActive) return false
  const snapshot = snapshotToSend(s)
  if (snapshot === undefined) {
    s.snapshotWanted = true
    return false
  }
  progress.becomeSnapshot(snapshot.index)
  s.send({ type: 'snapshot', to, snapshot })
  s.trace({ type: 'snapshotSent', id: s.id, peer: to, index: snapshot.index })
  return true
}

/**
 * Returns the newest offered snapshot, or else snapshot metadata for the log's base, whose state the caller looks up by
 * index.
 */
function snapshotToSend<P>(s: GroupState<P>): SnapshotMeta<P> | undefined {
  const { base } = s.log
  if (s.offeredSnapshot !== undefined && s.offeredSnapshot.index >= base.index) return s.offeredSnapshot
  const dated = s.history.at(base.index)
  if (dated === undefined || base.index === 0) return undefined
  return {
    index: base.index,
    term: base.term,
    configuration: dated.configuration,
    configurationIndex: dated.index,
    payload: null,
  }
}

/**
 * Commits the entries that a quorum has, if the last one belongs to the current term. Entries of earlier terms are only
 * committed together with one of the current term (Raft paper, section 5.4.2 and figure 8).
 */
export function maybeCommit<P>(s: GroupState<P>): boolean {
  const index = s.tracker.committed()
  if (s.isCommitHeld) return false
  if (index <= s.log.commit || s.log.term(index) !== s.term) return false
  s.awaitsFirstCommit = false
  commitTo(s, index)
  return true
}

export function commitTo<P>(s: GroupState<P>, index: LogIndex): void {
  if (!s.log.commitTo(index)) return
  s.uncommitted.committedTo(index)
  s.trace({ type: 'committed', id: s.id, term: s.term, index })
}

/** An entry without index and term. */
export type EntryDraft<P> = Pick<Entry<P>, 'kind' | 'size' | 'config'> & { readonly payload: P | null }

/**
 * Appends entries to the leader's own log. The leader acknowledges them when they are durable, like any other replica.
 *
 * @returns the index of the first entry
 */
export function appendOwn<P>(s: GroupState<P>, drafts: readonly EntryDraft<P>[]): LogIndex {
  const first = s.log.lastIndex + 1
  const entries = drafts.map((draft, i): Entry<P> => {
    const entry = { index: first + i, term: s.term, kind: draft.kind, size: draft.size, payload: draft.payload }
    return draft.config === undefined ? entry : { ...entry, config: draft.config }
  })
  s.log.append(entries)
  s.uncommitted.accepted(s.log.lastIndex, bytesOf(entries))
  s.send({ type: 'appendResponse', to: s.id, index: s.log.lastIndex, rejected: false, hintIndex: 0, hintTerm: 0 })
  return first
}

/**
 * Appends a no-op entry.
 * @returns its index
 */
export function appendEmpty<P>(s: GroupState<P>): LogIndex {
  return appendOwn(s, [{ kind: 'normal', size: s.settings.ownEntryBytes, payload: null }])
}

export function draftsOf<P>(entries: readonly ProposedEntry<P>[]): EntryDraft<P>[] {
  return entries.map(entry => ({ kind: 'normal', size: entry.size, payload: entry.payload }))
}
