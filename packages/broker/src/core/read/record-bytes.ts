/** Sizes of opened records. */
import { type RecordData, recordBytes } from '@millrace/record'

/** Counted for each record and each header in addition to its bytes. */
const DECODED_OVERHEAD_BYTES = 128

/** Estimates the memory that an opened record takes. */
export function decodedBytes(record: RecordData): number {
  return recordBytes(record) + (1 + record.headers.length) * DECODED_OVERHEAD_BYTES
}
