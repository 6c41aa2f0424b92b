/** Collects everything that the caller must do since the last call into one {@link Output}. */

import type { HardState } from '../interface/config.ts'
import type { Entry } from '../interface/entry.ts'
import type { AppendTask, ApplyTask, Output } from '../interface/output.ts'
import { bytesOf } from '../log/entry-window.ts'
import type { GroupState } from './group-state.ts'
import { sendReadRound } from './reads.ts'
import { fetchForApply, needsFetchForApply } from './storage.ts'

export function hasOutput<P>(s: GroupState<P>): boolean {
  return (
    s.messages.length > 0 ||
    s.afterAppend.length > 0 ||
    s.readStates.length > 0 ||
    s.fetches.length > 0 ||
    s.snapshotWanted ||
    softChanged(s) ||
    hardChanged(s) ||
    s.log.submitted < s.log.lastIndex ||
    s.log.snapshot?.submitted === false ||
    (s.role === 'leader' && s.reads.roundDue) ||
    canApply(s) ||
    needsFetchForApply(s)
  )
}

export function takeOutput<P>(s: GroupState<P>): Output<P> {
  sendReadRound(s)
  const append = takeAppendTask(s)
  const apply = takeApplyTask(s)
  fetchForApply(s)
  const soft = softChanged(s) ? { role: s.role, leader: s.leader } : undefined
  if (soft !== undefined) s.lastSoft = soft
  const output: Output<P> = {
    // A replaced array would keep its entries until a full collection (docs/decisions/0015-young-buffers.md).
    messages: s.messages.splice(0),
    fetch: s.fetches,
    reads: s.readStates,
    ...(append && { append }),
    ...(apply && { apply }),
    ...(soft && { soft }),
    ...(s.snapshotWanted && { snapshotWanted: true }),
  }
  s.fetches = []
  s.readStates = []
  s.snapshotWanted = false
  return output
}

function softChanged<P>(s: GroupState<P>): boolean {
  return s.lastSoft.role !== s.role || s.lastSoft.leader !== s.leader
}

function hardChanged<P>(s: GroupState<P>): boolean {
  const { lastHard } = s
  return lastHard.term !== s.term || lastHard.vote !== s.vote || lastHard.commit !== s.log.commit
}

/**
 * Collects all unwritten state into one storage write. While part of the log is not durable, storage must confirm
 * the log end to this replica after every write: the replica ignores confirmations from an earlier term.
 */
function takeAppendTask<P>(s: GroupState<P>): AppendTask<P> | undefined {
  const { log } = s
  const entries = log.unsubmitted()
  const snapshot = log.snapshot?.submitted === false ? log.snapshot.meta : undefined
  const hardState = hardChanged(s) ? s.hardState() : undefined
  if (entries.length === 0 && snapshot === undefined && hardState === undefined && s.afterAppend.length === 0) {
    return undefined
  }
  const responses = s.afterAppend
  s.afterAppend = []
  const attests = log.durable < log.lastIndex
  if (attests || snapshot !== undefined) {
    responses.push({
      type: 'storageAppended',
      from: s.id,
      to: s.id,
      term: s.term,
      index: attests ? log.lastIndex : 0,
      logTerm: attests ? log.lastTerm : 0,
      ...(snapshot && { snapshot }),
    })
  }
  const mustSync =
    entries.length > 0 || snapshot !== undefined || (hardState !== undefined && voteChanged(s, hardState))
  log.submit()
  if (hardState !== undefined) s.lastHard = hardState
  return { entries, mustSync, responses, ...(hardState && { hardState }), ...(snapshot && { snapshot }) }
}

/** Term and vote need a sync, because a lost vote could be given twice. A lost commit index is learned again. */
function voteChanged<P>(s: GroupState<P>, hardState: HardState): boolean {
  return hardState.term !== s.lastHard.term || hardState.vote !== s.lastHard.vote
}

function canApply<P>(s: GroupState<P>): boolean {
  const from = s.apply.applying + 1
  return (
    !s.apply.paused && from <= s.log.appliable() && (from >= s.log.window.first || s.fetchedForApply?.from === from)
  )
}

function takeApplyTask<P>(s: GroupState<P>): ApplyTask<P> | undefined {
  if (!canApply(s)) return undefined
  const from = s.apply.applying + 1
  const appliable = s.log.appliable()
  let entries: readonly Entry<P>[]
  if (from >= s.log.window.first) entries = s.log.window.slice(from, appliable + 1, s.apply.bytesLeft)
  else entries = s.fetchedForApply!.entries
  s.fetchedForApply = undefined
  const last = entries[entries.length - 1]!.index
  // An apply task that ends before the commit index normally has hit the byte limit, and pauses apply. A read from
  // storage may end early for other reasons, and must not pause it.
  s.apply.handedOut(last, bytesOf(entries), from >= s.log.window.first ? appliable : last)
  const response = { type: 'storageApplied', from: s.id, to: s.id, term: s.term, entries } as const
  return { entries, responses: [response] }
}
