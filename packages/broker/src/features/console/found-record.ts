/**
 * Converts records for the console, truncating long values. Records are copied, since a view would pin its whole batch.
 */
import { create } from '@bufbuild/protobuf'
import { type FoundRecord, FoundRecordSchema } from '@millrace/proto'
import type { RecordData } from '@millrace/record'
import { recordMessage } from '../../core/read/read-stream.ts'
import { copyOf } from '../../core/read/record-copy.ts'

/** Bytes of a record's value that the console shows before the first search match. */
const BEFORE_MATCH = 100

export interface PlacedData {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly data: RecordData
  readonly isInStream?: boolean
}

/**
 * @param bytesMax maximum bytes of the value to include
 * @param matchAt byte position of the first match in the value
 */
export function foundRecord(
  { partition, offset, timestamp, data, isInStream = false }: PlacedData,
  bytesMax: number,
  matchAt: number = 0,
): FoundRecord {
  const { value } = data
  const length = value?.length ?? 0
  const isLong = length > bytesMax
  const from = isLong ? characterStart(value!, Math.max(0, Math.min(matchAt - BEFORE_MATCH, length - bytesMax))) : 0
  const shown = isLong ? value!.subarray(from, characterStart(value!, from + bytesMax)) : value
  return create(FoundRecordSchema, {
    partition,
    record: recordMessage(copyOf({ ...data, value: shown }), offset, timestamp),
    valueBytes: length,
    valueFrom: from,
    isInStream,
  })
}

/** Moves a byte position back to the start of the UTF-8 character that contains it. */
function characterStart(bytes: Uint8Array, at: number): number {
  let start = at
  while (start > at - 4 && start > 0 && start < bytes.length && (bytes[start]! & 0xc0) === 0x80) start--
  return start
}
