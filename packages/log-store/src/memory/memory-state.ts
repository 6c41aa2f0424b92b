/** The state of one Raft group in `MemoryLogStore`, and what a recovery would report about it. Pure functions. */

import { type Frame, FrameKind } from '@millrace/record'
import { extendTerms, holeAt, positionAfter } from '../contract/frame-sequence.ts'
import type { Hole, LogPosition } from '../contract/log-position.ts'
import type { Ballot, BaseRecord, RecoveredLog, StoredTermRun } from '../contract/log-store.ts'

/** The durable state of one Raft group. */
export interface StoredGroup {
  readonly replicaId: number
  readonly base: BaseRecord
  readonly ballot: Ballot
  readonly commit: number
  /**
   * An append-only frame array, shared by successive immutable versions of the in-memory log. Each version owns the
   * first `count` frames.
   */
  readonly frames: Frame[]
  readonly count: number
  /** Unreadable ranges injected by `damage`, in index order. */
  readonly holes: readonly Hole[]
}

export function endOf(state: StoredGroup): LogPosition {
  return state.count === 0 ? state.base : positionAfter(state.frames[state.count - 1]!)
}

export function recoveredFrom(stored: StoredGroup): RecoveredLog {
  const last = endOf(stored)
  const commit = Math.min(Math.max(stored.base.index, stored.commit), last.index)
  const terms: StoredTermRun[] = []
  const configurations: Frame[] = []
  let unread = 0
  for (const frame of stored.frames.slice(0, stored.count)) {
    const { index, term, kind } = frame.header
    const hole = holeAt(stored.holes, index)
    if (hole === undefined || index === hole.last.index) extendTerms(terms, index, term)
    else extendTerms(terms, index, hole.before.term)
    if (kind !== FrameKind.configuration) continue
    if (hole !== undefined) {
      unread = index
      continue
    }
    if (index <= commit) {
      configurations.length = 0
      unread = 0
    }
    configurations.push(frame)
  }
  const { replicaId, base, ballot } = stored
  const recovered = { replicaId, base, last, ballot, commit, terms, configurations }
  return unread === 0 ? recovered : { ...recovered, unreadConfiguration: unread }
}
