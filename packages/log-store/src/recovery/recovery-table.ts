/**
 * The decisions of recovery, as pure functions of what was found. They follow the tables in
 * docs/internals/log-format.md, "Recovery", row by row. Nothing else decides what damage means.
 */
import { lastUnreadable } from '../contract/frame-sequence.ts'
import type { Hole, LogPosition } from '../contract/log-position.ts'
import type { Ballot, RecoveredLog } from '../contract/log-store.ts'
import type { MarkEntry } from '../files/mark-file.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import type { VoteChange } from '../files/vote-file.ts'
import { ReplicaState, type VoteSlot } from '../files/vote-slot.ts'
import type { DamagedWrite } from '../segments/last-write.ts'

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

/** The entry up to which a log may have lost its end. */
export type UncertainEnd = NonNullable<RecoveredLog['uncertainUntil']>

/** The index of an uncertain end that only an entry of a later term can pass. */
const UNLIMITED = Number.MAX_SAFE_INTEGER

export interface LossEvidence {
  /** The durable end that the log does not reach. */
  readonly lost: MarkEntry | undefined
  /** The number of further entries that may have been in damaged journal records. */
  readonly unattributedLoss: number
  /** The last write, if it is invalid in a way that a crash does not explain. */
  readonly damagedWrite: DamagedWrite | undefined
}

/**
 * Decides how a replica's slot in the vote file changes after a loss at the end of its log (log-format.md, "The log
 * ends").
 *
 * An upper bound of what was lost may lie beyond anything that the current leader ever appends. The replica then moves to
 * the next term. That forces an election, and an entry of the new term counts as past the bound.
 *
 * @returns undefined if nothing is lost that the slot does not record yet
 */
export function judgeLoss(
  slot: VoteSlot,
  last: Pick<LogPosition, 'index' | 'term'>,
  { lost, unattributedLoss, damagedWrite }: LossEvidence,
): VoteChange | undefined {
  const ends: UncertainEnd[] = []
  if (lost !== undefined || unattributedLoss > 0) {
    const index = Math.min((lost?.lastIndex ?? last.index) + unattributedLoss, UNLIMITED)
    ends.push({ index, term: Math.max(lost?.lastTerm ?? last.term, unattributedLoss > 0 ? slot.term : 0) })
  }
  if (damagedWrite === 'unknown') ends.push({ index: UNLIMITED, term: slot.term, isDoubt: true })
  else if (damagedWrite !== undefined && damagedWrite.index > last.index) ends.push({ ...damagedWrite, isDoubt: true })
  if (ends.length === 0) return undefined
  const stored = uncertainEndOf(slot)
  if (stored !== undefined) ends.push(stored)
  const { index, term } = ends.toSorted((a, b) => a.term - b.term || a.index - b.index).at(-1)!
  const isBound = unattributedLoss > 0 || damagedWrite === 'unknown'
  return {
    uncertainIndex: index,
    uncertainTerm: term,
    isDoubt: ends.every(({ isDoubt }) => isDoubt === true),
    ...(isBound && { term: slot.term + 1, vote: 0 }),
  }
}

/** More terms than a Raft group passes between the copy of a folder and its return. */
const FORGOTTEN_TERMS = 2 ** 20

/** The slot of a replica that may have forgotten any vote or entry since `term`. */
export function afterAnyLoss(term: number): VoteChange & Ballot {
  const uncertainTerm = term + FORGOTTEN_TERMS
  return { term: uncertainTerm + 1, vote: 0, uncertainIndex: UNLIMITED, uncertainTerm, isDoubt: true }
}

export function uncertainEndOf({
  uncertainIndex = 0,
  uncertainTerm = 0,
  isDoubt,
}: VoteChange): UncertainEnd | undefined {
  return uncertainIndex > 0 ? { index: uncertainIndex, term: uncertainTerm, ...(isDoubt && { isDoubt }) } : undefined
}
