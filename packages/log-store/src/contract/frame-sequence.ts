/**
 * Pure functions on frame sequences: the log position after a frame, and whether frames continue a log. Both stores
 * check this before they accept a write, so an out-of-sequence frame fails an assertion and never reaches the disk.
 */
import { chainOf, decodeFrame, type Frame, nextOffsetAfter } from '@millrace/record'
import type { Hole, LogPosition } from './log-position.ts'
import type { StoredTermRun } from './log-store.ts'

/** The position of the log after `frame`. */
export function positionAfter(frame: Frame): LogPosition {
  const { header } = frame
  return {
    index: header.index,
    term: header.term,
    chain: header.chain,
    timestamp: header.timestamp,
    nextOffset: nextOffsetAfter(header),
  }
}

export function isSamePosition(a: LogPosition, b: LogPosition): boolean {
  return isSameEntry(a, b) && a.timestamp === b.timestamp
}

/** Compares positions without their timestamps, which the chain covers: that of a hole's end may be an estimate. */
export function isSameEntry(a: LogPosition, b: LogPosition): boolean {
  return a.index === b.index && a.term === b.term && a.chain === b.chain && a.nextOffset === b.nextOffset
}

/**
 * Asserts that `frames` are contiguous and, if `before` is known, directly follow it.
 *
 * @throws RangeError naming the first frame that is out of sequence
 */
export function assertJoined(group: number, frames: readonly Frame[], before: LogPosition | undefined): void {
  let previous = before
  for (const frame of frames) {
    const { header } = frame
    if (header.group !== group) throw new RangeError(`frame ${header.index} is of group ${header.group}, not ${group}`)
    if (previous !== undefined) assertNext(previous, frame)
    previous = positionAfter(frame)
  }
}

function assertNext(previous: LogPosition, frame: Frame): void {
  const { header } = frame
  if (header.index !== previous.index + 1) {
    throw new RangeError(`frame ${header.index} does not follow index ${previous.index}`)
  }
  if (header.term < previous.term) {
    throw new RangeError(`frame ${header.index} has term ${header.term}, below term ${previous.term} before it`)
  }
  if (header.baseOffset !== previous.nextOffset) {
    throw new RangeError(`frame ${header.index} has offset ${header.baseOffset}, expected ${previous.nextOffset}`)
  }
  if (chainOf(frame.bytes, previous.chain) !== header.chain) {
    throw new RangeError(`frame ${header.index} does not continue the chain of index ${previous.index}`)
  }
}

/** Returns why `frame` cannot follow `previous`, or null if it can. */
export function frameMisfit(frame: Frame, previous: LogPosition, group: number): string | null {
  const { header } = frame
  if (header.group !== group) return `of group ${header.group}`
  if (header.index !== previous.index + 1) return `of index ${header.index}, expected ${previous.index + 1}`
  if (chainOf(frame.bytes, previous.chain) !== header.chain) return 'chain'
  // Timestamps are not checked: they may decrease after a clock was briefly ahead.
  if (header.term < previous.term) return 'term goes back'
  return header.baseOffset === previous.nextOffset ? null : 'offset'
}

/** Frames that repair a hole. `after` and `upTo` are the log positions around them; by default, the hole's ends. */
export interface PatchFrames {
  readonly frames: readonly Frame[]
  readonly after: LogPosition | undefined
  readonly upTo: LogPosition | undefined
}

/** Returns the part of a hole that a patch repairs, if its frames are valid and exactly the entries of that part. */
export function repairedRange(
  group: number,
  holes: readonly Hole[],
  { frames, after, upTo }: PatchFrames,
): Hole | undefined {
  const hole = holeAt(holes, frames[0]?.header.index ?? 0)
  if (hole === undefined) return undefined
  const part = { before: after ?? hole.before, last: upTo ?? hole.last }
  let at = part.before
  for (const frame of frames) {
    if (typeof decodeFrame(frame.bytes) === 'string' || frameMisfit(frame, at, group) !== null) return undefined
    at = positionAfter(frame)
  }
  return isSameEntry(at, part.last) && isPartOf(hole, part) ? part : undefined
}

export function holeAt(holes: readonly Hole[], index: number): Hole | undefined {
  return holes.find(({ before, last }) => before.index < index && index <= last.index)
}

/** The index of the last log entry in (after, upTo] that is in a hole, or 0 if there is none. */
export function lastUnreadable(holes: readonly Hole[], after: number, upTo: number): number {
  const index = Math.min(upTo, holes.findLast(({ before }) => before.index < upTo)?.last.index ?? 0)
  return index > after ? index : 0
}

function isPartOf(hole: Hole, { before, last }: Hole): boolean {
  const startsInside = before.index > hole.before.index || isSameEntry(before, hole.before)
  return startsInside && (last.index < hole.last.index || isSameEntry(last, hole.last))
}

/** Records the next frame's term in the run-length encoded list of a log's terms. */
export function extendTerms(runs: StoredTermRun[], index: number, term: number): void {
  if (runs.at(-1)?.term !== term) runs.push({ first: index, term })
}
