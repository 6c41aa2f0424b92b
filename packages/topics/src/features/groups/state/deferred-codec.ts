/** The stored form of deferred records, in entries and in checkpoints. */
import { create } from '@bufbuild/protobuf'
import {
  type DeferredRecords,
  DeferredRecordsSchema,
  decodeOffsets,
  encodeOffsets,
  encodeValues,
  valueAt,
} from '@millrace/proto'
import type { KeyedOffsets } from '../tables/deferred-records.ts'

export function encodeDeferred({ offsets, keys }: KeyedOffsets): DeferredRecords {
  return create(DeferredRecordsSchema, { offsets: encodeOffsets(offsets), keys: encodeValues(keys) })
}

export function decodeDeferred(message: DeferredRecords): KeyedOffsets {
  const offsets = decodeOffsets(message.offsets)
  return { offsets, keys: offsets.map((_, i) => valueAt(message.keys, i)) }
}
