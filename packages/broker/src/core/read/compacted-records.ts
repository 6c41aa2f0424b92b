/** Decodes compacted records for readers, because clients cannot parse sparse frames. */

import { FrameRecords } from '@millrace/record'
import type { KeyRecord, ReadResult } from '@millrace/topics'
import type { RecordsEvent } from './read-event.ts'
import { decodedBytes } from './record-bytes.ts'

/** Maximum decoded size of one read event, since compressed frames may expand enormously. */
const DECODED_BYTES_MAX = 524_288

/**
 * Decodes compacted frames into a read event, stopping before an undecodable record.
 * @throws MillraceError CORRUPT_BATCH if that is the first record
 */
export function compactedRecords(read: ReadResult, from: number, compactedBelow: number): RecordsEvent {
  const records: KeyRecord[] = []
  const upTo = (nextOffset: number): RecordsEvent => ({
    type: 'records',
    records,
    nextOffset,
    highWatermark: read.highWatermark,
    compactedBelow,
  })
  let bytes = 0
  for (const frame of read.frames) {
    const stored = new FrameRecords(frame)
    for (let i = stored.indexFrom(from); i < stored.count; i++) {
      const offset = stored.offset(i)
      if (bytes >= DECODED_BYTES_MAX) return upTo(offset)
      try {
        records.push({ offset, timestamp: stored.timestamp(i), data: stored.set.record(i) })
      } catch (error) {
        if (offset > from) return upTo(offset)
        throw error
      }
      bytes += decodedBytes(records.at(-1)!.data)
    }
  }
  return upTo(read.nextOffset)
}
