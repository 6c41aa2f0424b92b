/**
 * Where the entries of a log can be read: in a segment, in a patch, or nowhere. A gap is a property of one segment
 * file. A hole is a property of the log: what remains of the gaps when its base, the ends of the segments and all
 * patches are taken into account. Pure functions, without any I/O.
 */
import type { Frame } from '@millrace/record'
import type { Hole, LogPosition } from '../contract/log-position.ts'
import { type Segment, segmentOf } from './segment.ts'

/**
 * Frames that repair a gap in a segment. In memory, a patch is a segment of one round, whose `limit` is its last live
 * entry.
 */
export interface Patch {
  readonly source: Segment
  /** The log position after the patch's last frame. */
  readonly last: LogPosition
  /** The patch's configuration frames, in order. */
  readonly configurations: readonly Frame[]
}

/** A range of log entries: those after `before`, up to and including `last`. */
export interface LogRange {
  readonly before: LogPosition
  readonly last: LogPosition
  /** The file that holds the entries, or null if they are unreadable. */
  readonly source: Segment | null
}

/** The segments and patch files that make up a log. */
export interface LogParts {
  readonly base: LogPosition
  /** Live segments, in order. */
  readonly segments: readonly Segment[]
  readonly patches: readonly Patch[]
  /** The log position after the last durable entry. */
  readonly durable: LogPosition
}

/** The readable range or hole that contains entry `index`, which must be in the log. */
export function rangeAt(parts: LogParts, index: number): LogRange | undefined {
  const segment = segmentOf(parts.segments, index)
  return segment && rangesOf(parts, segment).find(range => index <= range.last.index)
}

/** All readable ranges and holes above the log's base. */
export function allRanges(parts: LogParts): readonly LogRange[] {
  const { base } = parts
  return parts.segments
    .flatMap(segment => rangesOf(parts, segment))
    .filter(range => range.last.index > base.index)
    .map(range => (range.before.index < base.index ? { ...range, before: base } : range))
}

/** The log's unreadable ranges, in order. */
export function holesOf(parts: LogParts): readonly Hole[] {
  if (parts.segments.every(segment => segment.gaps.length === 0)) return []
  return allRanges(parts)
    .filter(range => range.source === null)
    .map(({ before, last }) => ({ before, last }))
}

/** Splits a segment into intact, patched and unreadable ranges, in order. */
export function rangesOf(parts: LogParts, segment: Segment): readonly LogRange[] {
  const { patches, segments } = parts
  const next = segments[segments.indexOf(segment) + 1]
  const end = next?.header.base ?? parts.durable
  const from = segment.header.base
  if (segment.gaps.length === 0 && patches.length === 0) return [{ before: from, last: end, source: segment }]
  const ranges: LogRange[] = []
  for (let before = from; before.index < end.index; ) {
    const range = rangeAfter(before, end, segment, patches)
    ranges.push(range)
    before = range.last
  }
  return ranges
}

function rangeAfter(before: LogPosition, end: LogPosition, segment: Segment, patches: readonly Patch[]): LogRange {
  const { index } = before
  const patch = patches.find(({ source }) => source.header.base.index <= index && index < source.limit)
  if (patch !== undefined) return { before, last: earlier(end, patch.last), source: patch.source }
  const gap = segment.gaps.find(each => each.before.index <= index && index < each.last.index)
  const starts = patches.map(({ source }) => source.header.base)
  if (gap === undefined) starts.push(...segment.gaps.map(each => each.before))
  let last = gap === undefined ? end : earlier(end, gap.last)
  for (const start of starts) if (start.index > index) last = earlier(last, start)
  return { before, last, source: gap === undefined ? segment : null }
}

function earlier(a: LogPosition, b: LogPosition): LogPosition {
  return a.index <= b.index ? a : b
}

/** Whether patches contain all entries [first, last]. */
export function isPatched(patches: readonly Patch[], first: number, last: number): boolean {
  let next = first
  for (const { source } of patches) if (source.header.base.index < next) next = Math.max(next, source.limit + 1)
  return next > last
}
