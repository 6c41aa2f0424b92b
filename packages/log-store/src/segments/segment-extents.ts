/** Describes the segments of a log without reading them, so that callers can decide how much of it to trim. */

import type { LogPosition } from '../contract/log-position.ts'
import type { SegmentExtent } from '../contract/log-store.ts'
import { alignToSector } from '../files/format.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import type { LogParts } from './log-ranges.ts'
import type { Segment } from './segment.ts'

/**
 * @param durable the durable log end, including journaled entries, whose `journaledBytes` are attributed to the newest
 * segment
 */
export function extentsOf(
  { segments, patches, base }: LogParts,
  durable: LogPosition,
  journaledBytes: number,
): readonly SegmentExtent[] {
  return segments.map((segment, at) => {
    const first = segment.header.base.index
    const next = segments[at + 1]?.header
    const last = next?.base ?? durable
    const repairs = patches.filter(
      ({ source: { header } }) => first <= header.base.index && header.base.index < last.index,
    )
    const ownBytes = readableBytes(segment, next) + (next === undefined ? journaledBytes : 0)
    return {
      firstIndex: Math.max(first, base.index) + 1,
      lastIndex: last.index,
      nextOffset: last.nextOffset,
      newestTimestamp: last.timestamp,
      bytes: repairs.reduce((bytes, { source }) => bytes + source.end, ownBytes),
    }
  })
}

/** The size of a segment, excluding its unreadable ranges. */
function readableBytes(segment: Segment, next: SegmentHeader | undefined): number {
  const end = entriesEnd(segment, next)
  const lost = segment.gaps.map(({ position, resumeAt }) => Math.max(0, Math.min(resumeAt ?? end, end) - position))
  return lost.reduce((bytes, length) => bytes - length, end)
}

/**
 * The file position where a segment's entries end, taken from the next segment's header because a sealed file may be
 * longer. It may fall inside a round, so it must not be used as a read limit.
 */
function entriesEnd({ header: { generation, base }, end }: Segment, next: SegmentHeader | undefined): number {
  const until = next?.predecessor
  const isNamed = until?.base === base.index && until.generation === generation
  return isNamed ? Math.min(end, alignToSector(until.end)) : end
}
