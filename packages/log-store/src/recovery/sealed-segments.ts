/**
 * Recovers all segments before the newest one, oldest first: decides which must be scanned, finds missing entries and
 * collects the terms. The rules are in docs/internals/log-format.md, "The log".
 */

import type { LogPosition } from '../contract/log-position.ts'
import type { BaseRecord } from '../contract/log-store.ts'
import type { SegmentHeader } from '../files/segment-header.ts'
import type { StoreContext } from '../log/store-context.ts'
import { damaged, type OpenedSegment } from '../segments/live-segments.ts'
import { NO_GAPS, type Segment } from '../segments/segment.ts'
import type { TermRuns } from '../segments/term-runs.ts'
import { replaceLost } from './lost-segments.ts'
import { judgeSealed } from './recovery-table.ts'
import { type ScannedSegment, scanFile } from './segment-scans.ts'

/** A segment with a readable header, before any scan. */
export function segmentFrom(opened: OpenedSegment, header: SegmentHeader): Segment {
  const { path, size, name } = opened
  return { header, path, limit: name.limit, end: size, lastRound: 0, framesEnd: 0, index: null, gaps: NO_GAPS }
}

/** @throws LogError `DAMAGED` if the newest segment has no readable header, or if two headers contradict each other */
export async function recoverSealed(
  context: StoreContext,
  opened: readonly OpenedSegment[],
  base: BaseRecord,
  terms: TermRuns,
): Promise<Segment[]> {
  const segments: Segment[] = []
  const scans = new Map<Segment, ScannedSegment>()
  let lost: OpenedSegment[] = []
  for (const [at, found] of opened.entries()) {
    if (typeof found.header === 'string') {
      lost.push(found)
      continue
    }
    const [first, ...others] = lost
    if (first !== undefined) await replaceLost(context, segments, [first, ...others], found.header, base)
    lost = []
    const next = opened[at + 1]
    if (next === undefined) break
    const nextHeader = typeof next.header === 'string' ? null : next.header
    const segment = segmentFrom(found, found.header)
    segments.push(segment)
    if (judgeSealed({ ...found, header: found.header, next: nextHeader }) === 'lookUp') continue
    const sealedBy = nextHeader?.base
    const task = { durableBefore: Number.POSITIVE_INFINITY, ...(sealedBy === undefined ? {} : { sealedBy }) }
    const scan = await scanFile(context, segment, task)
    segment.gaps = scan.gaps
    if (nextHeader === null) segment.end = scan.end
    scans.set(segment, scan)
  }
  const [unread] = lost
  if (unread !== undefined) throw damaged(unread.path, `its header is unreadable: ${String(unread.header)}`)
  const newest = opened.at(-1)?.header
  for (const [at, segment] of segments.entries()) {
    const sealedBy = segments[at + 1]?.header.base ?? (typeof newest === 'object' ? newest.base : undefined)
    addTerms(terms, segment, scans.get(segment), sealedBy)
  }
  return segments
}

/** Collects a segment's terms. Recovery skips the scan only for a segment whose entries all have the same term. */
function addTerms(
  terms: TermRuns,
  { header, gaps, limit, lost }: Segment,
  scan: ScannedSegment | undefined,
  sealedBy: LogPosition | undefined,
): void {
  if (lost !== undefined) for (const gap of gaps) terms.addGap(gap)
  else if (scan === undefined) terms.add(header.base.index + 1, header.base.term)
  else terms.addScan(scan, limit)
  if (scan !== undefined && sealedBy !== undefined) terms.add(sealedBy.index, sealedBy.term)
}
