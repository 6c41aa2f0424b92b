/**
 * Erasing a key appends a tombstone in a frame of its own, flagged as an erasure in the header. Folds preserve that
 * frame, so they learn the erased keys from the data that they read.
 */

import { crc32, encodeRecordSet } from '@millrace/record'
import { MEMORY_SIZES } from '../../memory/memory-sizes.ts'
import { erasureMark } from '../../partition/frame-marks.ts'
import type { AppendBatch } from '../../partition/partition.ts'
import type { ErasedPartition } from './erased-partition.ts'

export function erasingTombstone(key: Uint8Array, timeMs: number): AppendBatch {
  return { ...ordinaryTombstone(key, timeMs), mark: erasureMark(timeMs) }
}

/** A record without a value. It erases nothing. */
export function ordinaryTombstone(key: Uint8Array, timeMs: number): AppendBatch {
  const { bytes: payload, count, codec } = encodeRecordSet([{ key, value: null, createTime: timeMs }])
  return { payload, payloadCrc: crc32(payload), count, codec }
}

/**
 * Appends the erasing tombstone of a key. Throws like an append.
 * @returns its offset
 */
export async function appendErasure(
  { append, takeMemory, streams }: Pick<ErasedPartition, 'append' | 'takeMemory' | 'streams'>,
  key: Uint8Array,
  timeMs: number,
): Promise<number> {
  const endRequest = takeMemory({ bytes: MEMORY_SIZES.erasure, what: 'erasures', code: 'THROTTLED' })
  const { promise, resolve: stored, reject: failed } = Promise.withResolvers<{ readonly baseOffset: number }>()
  const precede = (): void => streams.erased(key, promise)
  append({ ...erasingTombstone(key, timeMs), precede }, { stored, failed })
  return (await promise.finally(endRequest)).baseOffset
}
