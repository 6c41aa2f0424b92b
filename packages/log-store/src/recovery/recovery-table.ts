/**
 * The decisions of recovery, as pure functions of what was found. They follow the tables in
 * docs/internals/log-format.md, "Recovery", row by row. Nothing else decides what damage means.
 */
import type { Ballot, Hole, LogPosition } from '../contract/log-store.ts'
import type { MarkEntry } from '../files/mark-file.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import { ReplicaState, type VoteSlot } from '../files/vote-slot.ts'

export type BaseEvidence = 'none' | 'damaged' | 'foreign' | 'valid'

export type ReplicaVerdict =
  /** The replica was never created, or its creation was interrupted before it could vote. */
  'nothing' | 'finishCreation' | 'open' | 'discard' | 'voteLost' | 'folderLost' | 'baseDamaged'

/** "The replica": the vote slot compared with the base record. */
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
  /** Whether the lost file exists with a damaged header, and the segment before it contains the entry at its base. */
  readonly isReached: boolean
}

/** "First names decide": how many entries certainly belong to the log in a segment whose successor is lost. */
export function judgeBeforeLost({
  generation,
  lostGeneration,
  isReached,
}: BeforeLostEvidence): 'certain' | 'committed' {
  return generation === lostGeneration || isReached ? 'certain' : 'committed'
}

export interface SealedEvidence {
  readonly header: SegmentHeader
  /** Whether the file is shorter than the next segment says. */
  readonly isCut: boolean
  /** Null if the next header cannot be read. */
  readonly next: SegmentHeader | null
}

/** "First names decide": whether a sealed segment with a readable header must be scanned. */
export function judgeSealed({ header, isCut, next }: SealedEvidence): 'scan' | 'lookUp' {
  return isCut || next === null || header.base.term !== next.base.term ? 'scan' : 'lookUp'
}

/** "At P", in the newest segment: whether there is any complete round, or a gap with a round after it. */
export function judgeNewest(found: { readonly hasRound: boolean; readonly hasGap: boolean }): 'log' | 'refuse' {
  return found.hasRound || found.hasGap ? 'log' : 'refuse'
}

/**
 * "A log with holes": a configuration entry that the newest round names, or that a gap may hold, and that was not read.
 */
export function judgeUnreadConfiguration(
  index: number,
  holes: readonly Hole[],
  newestInForce: number,
): 'unread' | 'passed' | 'refuse' {
  if (index <= newestInForce) return 'passed'
  return holes.some(({ before, last }) => before.index < index && index <= last.index) ? 'unread' : 'refuse'
}

export interface EndEvidence {
  /** Of the newest segment that counts, or the base's `voidBelow` if there is none. */
  readonly generation: number
  readonly lastIndex: number
  readonly lastTerm: number
  /** Where the next round would start in the newest segment; 0 if there is none. */
  readonly position: number
  /** Whether nothing at all follows the last complete round. */
  readonly endsClean: boolean
}

export type EndVerdict =
  /** The next round may be written to the same file. */
  | 'writeOn'
  /** Everything found is durable, but the next round must start a new generation. */
  | 'newGeneration'
  /** The last round may only have been in the page cache: it must be written again, in a new generation. */
  | 'rewriteLastRound'
  /** Something that was durable is missing: the uncertain end is stored, and the next round starts a new generation. */
  | 'uncertain'
  /** A generation cannot have two entries at the same index. */
  | 'contradiction'

/** "The log ends": the end of a log compared with the mark. */
export function judgeEnd(found: EndEvidence, mark: MarkEntry | undefined, cleanStop: boolean): EndVerdict {
  if (mark === undefined || mark.generation < found.generation) return 'rewriteLastRound'
  if (mark.generation > found.generation || found.lastIndex < mark.lastIndex) return 'uncertain'
  if (found.lastIndex > mark.lastIndex) return 'rewriteLastRound'
  if (found.lastTerm !== mark.lastTerm) return 'contradiction'
  return cleanStop && found.endsClean && found.position === mark.position ? 'writeOn' : 'newGeneration'
}

/**
 * The uncertain end to store; null if nothing is lost, or the slot has a later one already.
 *
 * @param lost the durable end that the log does not reach
 * @param unattributedLoss so many more entries may have been in damaged records of the journal
 */
export function judgeUncertainEnd(
  slot: VoteSlot,
  last: LogPosition,
  lost: MarkEntry | undefined,
  unattributedLoss: number,
): { readonly index: number; readonly term: number } | null {
  if (lost === undefined && unattributedLoss === 0) return null
  const index = (lost?.lastIndex ?? last.index) + unattributedLoss
  const term = Math.max(lost?.lastTerm ?? last.term, unattributedLoss > 0 ? slot.term : 0)
  return (term - slot.uncertainTerm || index - slot.uncertainIndex) > 0 ? { index, term } : null
}

/**
 * After an unattributed loss the uncertain end is only a bound, which the present leader may never reach. A higher term makes
 * that leader step down, and the first entry of its successor ends the uncertainty.
 */
export function judgeBallot({ term, vote }: VoteSlot, unattributedLoss: number): Ballot {
  return unattributedLoss > 0 ? { term: term + 1, vote: 0 } : { term, vote }
}
