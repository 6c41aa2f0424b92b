/** Estimates the memory of decoded records. */
import { type RecordData, recordBytes } from '@millrace/record'

/** Estimated object overhead of each decoded record and each header. */
const DECODED_OVERHEAD_BYTES = 128

export function decodedBytes(record: RecordData): number {
  const { id = '', partOf } = record
  const names = id.length + (partOf === undefined ? 0 : partOf.topic.length + partOf.id.length + DECODED_OVERHEAD_BYTES)
  return recordBytes(record) + names + (1 + record.headers.length) * DECODED_OVERHEAD_BYTES
}
