/**
 * The decisions of recovery, as pure functions of what was found. They follow the tables in
 * docs/internals/log-format.md, "Recovery", row by row. Nothing else decides what damage means.
 */
import { lastUnreadable } from '../contract/frame-sequence.ts'
import type { Hole, LogPosition } from '../contract/log-position.ts'
import type { Ballot } from '../contract/log-store.ts'
import type { MarkEntry } from '../files/mark-file.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import { ReplicaState, type VoteSlot } from '../files/vote-slot.ts'

export type BaseEvidence = 'none' | 'damaged' | 'foreign' | 'valid'

export type ReplicaVerdict =
  /** The replica was never created, or its creation was interrupted before it could vote. */
  'nothing' | 'finishCreation' | 'open' | 'discard' | 'voteLost' | 'folderLost' | 'baseDamaged'

/**
 * Decides how to recover a replica by comparing its slot in the vote file with its log's base file (log-format.md, "The
 * replica").
 */
export function judgeReplica(slot: VoteSlot | undefined, base: BaseEvidence, hasSegments: boolean): ReplicaVerdict {
  if (slot === undefined) return base === 'none' && !hasSegments ? 'nothing' : 'voteLost'
  if (slot.state === ReplicaState.dropped) return 'discard'
  if (base === 'damaged' || base === 'foreign') return 'baseDamaged'
  if (slot.state === ReplicaState.intended) return base === 'valid' ? 'finishCreation' : 'nothing'
  return base === 'valid' ? 'open' : 'folderLost'
}

export interface BeforeLostEvidence {
  /** Generations of the segment before a lost one, and of the lost one. */
  readonly generation: number
  readonly lostGeneration: number
  /**
   * Whether the lost segment's file exists with a damaged header, and the previous segment contains the entry just
   * before the lost one's first.
   */
  readonly isReached: boolean
}

/**
 * Decides whether a segment whose successor is lost keeps all its entries or only the committed ones (log-format.md,
 * "First names decide").
 */
export function judgeBeforeLost({
  generation,
  lostGeneration,
  isReached,
}: BeforeLostEvidence): 'certain' | 'committed' {
  return generation === lostGeneration || isReached ? 'certain' : 'committed'
}

export interface SealedEvidence {
  readonly header: SegmentHeader
  /** Whether the file is shorter than the length recorded in the next segment's header. */
  readonly isCut: boolean
  /** The next segment's header, or null if it cannot be read. */
  readonly next: SegmentHeader | null
}

/** Decides whether recovery must scan a sealed segment with a readable header (log-format.md, "First names decide"). */
export function judgeSealed({ header, isCut, next }: SealedEvidence): 'scan' | 'lookUp' {
  return isCut || next === null || header.base.term !== next.base.term ? 'scan' : 'lookUp'
}

/**
 * The newest segment is usable only if it has a complete round, or an unreadable range that a later round proves to be
 * a hole (log-format.md, "At P").
 */
export function judgeNewest(found: { readonly hasRound: boolean; readonly hasGap: boolean }): 'log' | 'refuse' {
  return found.hasRound || found.hasGap ? 'log' : 'refuse'
}

interface UnreadConfiguration {
  /** Upper bound of the unread configuration entry's index, according to the last round record. */
  readonly named: number
  /** Whether the configuration index of the last round record is that of a former hole, and so may be any entry's. */
  readonly wasInHole: boolean
  /** Index of the newest committed configuration that recovery has read. */
  readonly newestInForce: number
  readonly holes: readonly Hole[]
}

/**
 * Refuses a log whose newest configuration entry is missing, unless a later one supersedes it, or a present or former
 * hole explains its absence (log-format.md, "A log with holes").
 */
export function judgeUnreadConfiguration({
  named,
  wasInHole,
  newestInForce,
  holes,
}: UnreadConfiguration): 'log' | 'refuse' {
  return named <= newestInForce || wasInHole || lastUnreadable(holes, newestInForce, named) > 0 ? 'log' : 'refuse'
}

export interface EndEvidence {
  /** Generation of the newest live segment or, if there is none, the lowest generation that the log's base allows. */
  readonly generation: number
  readonly lastIndex: number
  readonly lastTerm: number
  /** Where the next round would start in the newest segment; 0 if there is none. */
  readonly position: number
  /** Whether the segment has no data after its last complete round. */
  readonly endsClean: boolean
}

export type EndVerdict =
  /** The next round may be appended to the existing segment file. */
  | 'writeOn'
  /** Everything found is durable, but the next round must start a new generation. */
  | 'newGeneration'
  /** The last round may only have been in the page cache: it must be written again, in a new generation. */
  | 'rewriteLastRound'
  /** Durable entries are missing: recovery persists the former log end, and the next round starts a new generation. */
  | 'uncertain'
  /** The log and the mark file disagree on the term of the last entry, which is impossible within one generation. */
  | 'contradiction'

/** Compares a log's end with the durable end recorded in the mark file (log-format.md, "The log ends"). */
export function judgeEnd(found: EndEvidence, mark: MarkEntry | undefined, cleanStop: boolean): EndVerdict {
  if (mark === undefined || mark.generation < found.generation) return 'rewriteLastRound'
  if (mark.generation > found.generation || found.lastIndex < mark.lastIndex) return 'uncertain'
  if (found.lastIndex > mark.lastIndex) return 'rewriteLastRound'
  if (found.lastTerm !== mark.lastTerm) return 'contradiction'
  return cleanStop && found.endsClean && found.position === mark.position ? 'writeOn' : 'newGeneration'
}

/**
 * Returns the log end that the replica must regain before it votes again; null if nothing is lost or the vote file
 * already records a later one.
 *
 * @param lost the durable end that the log does not reach
 * @param unattributedLoss the number of further entries that may have been in damaged journal records
 */
export function judgeUncertainEnd(
  slot: VoteSlot,
  last: LogPosition,
  lost: MarkEntry | undefined,
  unattributedLoss: number,
): { readonly index: number; readonly term: number } | null {
  if (lost === undefined && unattributedLoss === 0) return null
  const index = Math.min((lost?.lastIndex ?? last.index) + unattributedLoss, Number.MAX_SAFE_INTEGER)
  const term = Math.max(lost?.lastTerm ?? last.term, unattributedLoss > 0 ? slot.term : 0)
  return (term - slot.uncertainTerm || index - slot.uncertainIndex) > 0 ? { index, term } : null
}

/**
 * Raises the term after journal damage that cannot be attributed to Raft groups. The replica may not vote until its log
 * passes an upper bound of what it lost, which the current leader's log may never reach. The higher term forces an
 * election, and an entry of the new term counts as past that bound.
 */
export function judgeBallot({ term, vote }: VoteSlot, unattributedLoss: number): Ballot {
  return unattributedLoss > 0 ? { term: term + 1, vote: 0 } : { term, vote }
}
