/** Decodes compacted records for readers, because only nodes know sparse frames. */

import { FrameRecords } from '@millrace/record'
import type { KeyRecord, ReadResult } from '@millrace/topics'
import type { RecordsEvent } from './read-event.ts'
import { decodedBytes } from './record-bytes.ts'

/** An event ends at this size, since its frames may unpack to far more. */
const DECODED_BYTES_MAX = 524_288

/** The event ends before a record that cannot be decoded. @throws MillraceError CORRUPT_BATCH if that is the first one */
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
