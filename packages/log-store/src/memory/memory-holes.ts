/** Holes in an in-memory log, as set by tests. Pure functions on immutable states. */
import type { Frame } from '@millrace/record'
import { positionAfter } from '../contract/frame-sequence.ts'
import type { Hole, LogPosition } from '../contract/log-position.ts'

/** Frames of the entries above `base`. */
export interface FramesAbove {
  readonly base: LogPosition
  readonly frames: readonly Frame[]
  readonly count: number
  readonly holes: readonly Hole[]
}

/**
 * Finds the hole that contains both entry `index` and the next one. The log position between those entries is then
 * unknown.
 */
export function holeAcross(holes: readonly Hole[], index: number): Hole | undefined {
  return holes.find(({ before, last }) => before.index < index && index < last.index)
}

/** The position of the log after an entry. */
export function positionAt({ base, frames }: FramesAbove, index: number): LogPosition {
  return index === base.index ? base : positionAfter(frames[index - base.index - 1]!)
}

/** Marks the entries [first, last] as damaged, as far as they are in the log. */
export function withHole<State extends FramesAbove>(state: State, first: number, last: number): State {
  const { base, count, holes } = state
  let from = Math.max(first - 1, base.index)
  let to = Math.min(last, base.index + count)
  if (from >= to) return state
  const apart = holes.filter(({ before, last: end }) => end.index < from || before.index > to)
  for (const hole of holes) {
    if (apart.includes(hole)) continue
    from = Math.min(from, hole.before.index)
    to = Math.max(to, hole.last.index)
  }
  const hole = { before: positionAt(state, from), last: positionAt(state, to) }
  return { ...state, holes: [...apart, hole].sort((a, b) => a.before.index - b.before.index) }
}

/** The damaged ranges that remain when the log is reduced to (base, end]. */
export function holesWithin(holes: readonly Hole[], base: number, end: number): readonly Hole[] {
  return holes.filter(({ before, last }) => last.index > base && before.index < end)
}

/** Subtracts a repaired range from a hole. The range must lie wholly inside or wholly outside the hole. */
export function holesAround(hole: Hole, repaired: Hole): readonly Hole[] {
  if (repaired.last.index <= hole.before.index || hole.last.index <= repaired.before.index) return [hole]
  return [
    { before: hole.before, last: repaired.before },
    { before: repaired.last, last: hole.last },
  ].filter(({ before, last }) => before.index < last.index)
}
