/**
 * Erasing a key appends a tombstone in a frame of its own, flagged as an erasure in the header. Folds preserve that
 * frame, so they learn the erased keys from the data that they read.
 */

import { crc32, encodeRecordSet, type Frame, framePayload, recordSetIndex } from '@millrace/record'
import { erasureMark, isErasure } from '../../partition/frame-marks.ts'
import type { AppendBatch } from '../../partition/partition.ts'

export function erasingTombstone(key: Uint8Array, timeMs: number): AppendBatch {
  const { bytes: payload, count, codec } = encodeRecordSet([{ key, value: null, createTime: timeMs }])
  return { payload, payloadCrc: crc32(payload), count, codec, mark: erasureMark(timeMs) }
}

/** A copy of the key that the frame erases; undefined if the frame is not an erasure. */
export function erasedKeyOf(frame: Frame): Buffer | undefined {
  return isErasure(frame.header) ? Buffer.from(recordSetIndex(framePayload(frame)).keys) : undefined
}
