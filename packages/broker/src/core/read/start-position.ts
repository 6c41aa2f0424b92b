/** Start positions of reads, and their resolution to partition offsets. */
import type { StartPosition as WirePosition } from '@millrace/proto'
import { FIRST_TIMELINE, MillraceError, timelineEnd, timelinesOf } from '@millrace/record'
import type { Partition, TopicInfo } from '@millrace/topics'

export type StartPosition =
  | { readonly type: 'earliest' }
  /** Starts at the high watermark, so only new records are read. */
  | { readonly type: 'latest' }
  /** An explicit offset. Without `timeline`, it is not checked against records lost in a restore. */
  | { readonly type: 'offset'; readonly offset: number; readonly timeline?: number | undefined }
  /** The first record appended at or after `timeMs`. */
  | { readonly type: 'time'; readonly timeMs: number }

/** Requests without a position begin at the earliest record. @throws MillraceError INVALID_ARGUMENT */
export function fromWirePosition(wire: WirePosition | undefined): StartPosition {
  const position = wire?.position
  switch (position?.case) {
    case undefined:
    case 'earliest':
      return { type: 'earliest' }
    case 'latest':
      return { type: 'latest' }
    case 'offset':
      return { type: 'offset', offset: safe(position.value, 'from.offset'), timeline: wire?.timeline }
    case 'time':
      return { type: 'time', timeMs: safe(position.value, 'from.time') }
  }
}

function safe(value: bigint, name: string): number {
  if (value >= 0n && value <= BigInt(Number.MAX_SAFE_INTEGER)) return Number(value)
  throw new MillraceError('INVALID_ARGUMENT', `${name}: ${value} is not in 0 to 2^53 - 1`)
}

/** @throws MillraceError OFFSET_OUT_OF_RANGE if a restore or recovery has lost records that the reader has passed */
export function checkTimeline(topic: TopicInfo, partition: number, from: StartPosition): void {
  if (from.type !== 'offset' || from.timeline === undefined) return
  const { offset, timeline } = from
  const starts = timelinesOf(topic, partition)
  const end = timelineEnd(starts, timeline)
  if (offset <= end) return
  // The reader should resume where its timeline diverges from this log. An unknown timeline is assumed to come from
  // another restore of the same backup, and so to diverge where the first timeline ends.
  const restoredEnd = Math.max(end, Math.min(timelineEnd(starts, FIRST_TIMELINE), offset))
  const where = `${topic.name}/${partition}`
  throw new MillraceError(
    'OFFSET_OUT_OF_RANGE',
    `position ${offset} of ${where} is from before a restore or recovery, which lost its records from offset ${restoredEnd} on. Other records may have these offsets now: continue at offset ${restoredEnd} to miss none of them`,
    { details: { offset, partition, restoredEnd } },
  )
}

/** @throws MillraceError OFFSET_OUT_OF_RANGE naming the valid range; PARTITION_HALTED for an offset beyond the halt */
export async function startOffset(partition: Partition, from: StartPosition): Promise<number> {
  switch (from.type) {
    case 'earliest':
      return partition.core.logStartOffset
    case 'latest':
      return partition.core.highWatermark
    case 'time': {
      const offset = await partition.core.offsetAtTime(from.timeMs)
      return Math.min(Math.max(offset, partition.core.logStartOffset), partition.core.highWatermark)
    }
    case 'offset': {
      const { logStartOffset, highWatermark } = partition.core
      if (from.offset >= logStartOffset && from.offset <= highWatermark) return from.offset
      // Report the halt instead of OFFSET_OUT_OF_RANGE: the offset may be valid, and the reader must not reset its
      // position.
      if (from.offset > highWatermark && partition.core.halt !== undefined) throw partition.core.halt.error
      throw new MillraceError(
        'OFFSET_OUT_OF_RANGE',
        `offset ${from.offset} of ${partition.topic}/${partition.partition} is not in ${logStartOffset} to ${highWatermark}`,
        { details: { offset: from.offset, logStartOffset, highWatermark } },
      )
    }
  }
}
