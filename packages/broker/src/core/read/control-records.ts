/**
 * Finds stream control records and compaction gaps in a local partition, to correct record counts derived from offsets.
 */
import { type ControlPage, type Frame, FrameRecords, MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'

/** Bytes of frames that one search for control records scans. */
const SEARCH_BYTES = 1_048_576

/** Whether the offset holds a control record or lies in a compaction gap. */
export function isControlAt(frame: Frame, offset: number): boolean {
  const records = new FrameRecords(frame)
  const i = records.indexOf(offset)
  return i < 0 || records.set.isControl(i)
}

/**
 * Scans the start of an offset range, as far as one read reaches, for control records and compaction gaps. Offsets
 * outside the log are ignored.
 */
export async function controlIn(partition: Partition, from: number, end: number): Promise<ControlPage> {
  await yieldIfDue()
  const start = Math.max(from, partition.core.logStartOffset)
  if (start >= Math.min(end, partition.core.highWatermark)) return { offsets: [], nextOffset: end }
  const { frames, nextOffset } = await partition.core.read(start, SEARCH_BYTES)
  const offsets: number[] = []
  const gapBounds: number[] = []
  for (const frame of frames) {
    const records = new FrameRecords(frame)
    let next = Math.max(start, records.first)
    for (let i = records.indexFrom(start), last = records.indexFrom(end); i < last; i++) {
      const offset = records.offset(i)
      if (offset > next) gapBounds.push(next, offset)
      if (records.set.isControl(i)) offsets.push(offset)
      next = offset + 1
    }
    if (next < Math.min(records.end, end)) gapBounds.push(next, Math.min(records.end, end))
  }
  return { offsets, gapBounds, nextOffset: Math.min(nextOffset, end) }
}

/**
 * Whether an offset range holds only control records and gaps. False if one scan does not cover it or the read fails.
 */
export async function hasOnlyControl(partition: Partition, from: number, end: number): Promise<boolean> {
  try {
    const { offsets, gapBounds = [] } = await controlIn(partition, from, end)
    const inGaps = gapBounds.reduce((sum, bound, at) => sum + (at % 2 === 0 ? -bound : bound), 0)
    return offsets.length + inGaps === end - from
  } catch (error) {
    if (error instanceof MillraceError) return false
    throw error
  }
}
