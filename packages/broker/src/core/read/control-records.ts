/** Finds the control records of streams in a partition of this node, for counts that come from offsets. */
import { type ControlPage, type Frame, framePayload, MillraceError, recordSetIndex } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { giveWay } from '../../base/support/give-way.ts'

/** Bytes of frames that one call searches. */
const SEARCH_BYTES = 1_048_576

export function isControlAt(frame: Frame, offset: number): boolean {
  return recordSetIndex(framePayload(frame)).isControl(offset - frame.header.baseOffset)
}

/** Records that are not in the log, any more or yet, count as none. */
export async function controlIn(partition: Partition, from: number, end: number): Promise<ControlPage> {
  await giveWay()
  const start = Math.max(from, partition.logStartOffset)
  if (start >= Math.min(end, partition.highWatermark)) return { offsets: [], nextOffset: end }
  const { frames, nextOffset } = await partition.read(start, SEARCH_BYTES)
  const offsets: number[] = []
  for (const frame of frames) {
    const { baseOffset } = frame.header
    const set = recordSetIndex(framePayload(frame))
    if (!set.hasStreams) continue
    const count = Math.min(set.count, end - baseOffset)
    for (let i = Math.max(0, start - baseOffset); i < count; i++) if (set.isControl(i)) offsets.push(baseOffset + i)
  }
  return { offsets, nextOffset: Math.min(nextOffset, end) }
}

/** False also if one search does not reach `end`, or the records cannot be read now. */
export async function hasOnlyControl(partition: Partition, from: number, end: number): Promise<boolean> {
  try {
    return (await controlIn(partition, from, end)).offsets.length === end - from
  } catch (error) {
    if (error instanceof MillraceError) return false
    throw error
  }
}
