/**
 * Replaces sealed segments that cannot be read at all, because their files are gone or their headers are damaged.
 * Several in a row become one gap.
 *
 * The header of the next segment says where the gap ends. Its beginning is less clear: a missing file may have replaced
 * entries of the segment before it, and entries that were never committed must not come back. So only the entries that
 * certainly belong to the log are kept. The rest is fetched from other replicas, and accepted only if it fits on both
 * sides.
 */

import type { LogPosition } from '../contract/log-position.ts'
import type { BaseRecord } from '../contract/log-store.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import type { StoreContext } from '../log/store-context.ts'
import { FILE_MISSING, type OpenedSegment } from '../segments/live-segments.ts'
import type { Segment } from '../segments/segment.ts'
import type { SegmentScan } from '../segments/segment-scanner.ts'
import { judgeBeforeLost } from './recovery-table.ts'
import { assertOneHistory, scanWhole } from './segment-scans.ts'

/**
 * Appends one placeholder segment for consecutive unreadable ones, after removing possibly superseded entries from the
 * end of `segments`.
 *
 * @param next the header of the segment after the unreadable ones
 */
export async function replaceLost(
  context: StoreContext,
  segments: Segment[],
  run: readonly [OpenedSegment, ...OpenedSegment[]],
  next: SegmentHeader,
  base: BaseRecord,
): Promise<void> {
  const [first] = run
  const before = first.name.base <= base.index ? base : await certainEnd(context, segments, first, base)
  const detail = first.header === FILE_MISSING ? FILE_MISSING : `segment header: ${String(first.header)}`
  const header: SegmentHeader = {
    length: 0,
    generation: run.at(-1)!.name.generation,
    salt: new Uint8Array(8),
    group: next.group,
    base: before,
    predecessor: null,
    createdMs: 0,
    recycledBytes: 0,
    configurations: [],
  }
  segments.push({
    header,
    path: first.path,
    limit: next.base.index,
    end: run.reduce((bytes, { size }) => bytes + size, 0),
    lastRound: 0,
    framesEnd: 0,
    index: null,
    gaps: [{ before, last: next.base, resumeAt: null, position: 0, detail }],
    lost: run.map(({ name }) => name),
  })
}

/**
 * A lost segment may have overwritten the uncommitted tail of earlier ones. Returns the last log position that is
 * certainly unaffected, and cuts `segments` there.
 */
async function certainEnd(
  context: StoreContext,
  segments: Segment[],
  lost: OpenedSegment,
  base: BaseRecord,
): Promise<LogPosition> {
  const previous = segments.at(-1)
  if (previous === undefined) return base
  const scan = await scanOf(context, previous, previous.limit)
  const end = endWithin(scan, previous.limit)
  const evidence = {
    generation: previous.header.generation,
    lostGeneration: lost.name.generation,
    isReached: lost.header !== FILE_MISSING && end.index === lost.name.base,
  }
  if (judgeBeforeLost(evidence) === 'certain') return cutAfter(segments, end)
  const committed = Math.min(end.index, scan.newest?.commit ?? 0)
  while (segments.length > 0 && segments.at(-1)!.header.base.index > committed) segments.pop()
  const holder = segments.at(-1)
  if (holder === undefined || committed <= base.index) return cutAfter(segments, base)
  if (holder.lost !== undefined) return cutAfter(segments, holder.header.base)
  return cutAfter(segments, endWithin(await scanOf(context, holder, committed), committed))
}

/** Ends the last segment at `end`, and removes segments that start there or later. */
function cutAfter(segments: Segment[], end: LogPosition): LogPosition {
  while (segments.length > 0 && segments.at(-1)!.header.base.index >= end.index) segments.pop()
  const last = segments.at(-1)
  if (last === undefined) return end
  last.limit = end.index
  last.gaps = last.gaps.filter(gap => gap.before.index < end.index)
  return end
}

async function scanOf({ disk }: StoreContext, segment: Segment, limit: number): Promise<SegmentScan> {
  const scan = await scanWhole(disk, segment, { limit })
  assertOneHistory(segment, scan)
  return scan
}

/**
 * The last log position at or below index `limit` that a segment scan has established, from a frame or from the edge of
 * an unreadable range.
 */
function endWithin({ atLimit, gaps, last }: SegmentScan, limit: number): LogPosition {
  return atLimit ?? gaps.find(gap => gap.before.index < limit && limit < gap.last.index)?.before ?? last
}
