/** Sizes of opened records. */
import type { RecordData } from '@millrace/record'

/** Counted for each record and each header in addition to its bytes. */
const DECODED_OVERHEAD_BYTES = 128

/** Of its key, value and headers. */
export function recordBytes({ key, value, headers }: RecordData): number {
  const ofHeaders = headers.reduce((sum, header) => sum + header.name.length + header.value.length, 0)
  return (key?.length ?? 0) + (value?.length ?? 0) + ofHeaders
}

/** What it takes in memory. */
export function decodedBytes(record: RecordData): number {
  return recordBytes(record) + (1 + record.headers.length) * DECODED_OVERHEAD_BYTES
}
