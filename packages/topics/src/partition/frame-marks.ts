/**
 * Marks a frame of records as a transfer from another partition, as part of an `appendAll` call, or as an erasure. The
 * mark uses the frame's producer fields, so the record set stays as the client encoded it.
 */
import { type Frame, type FrameHeader, framePayload, recordSetIndex } from '@millrace/record'

export type FrameMark = Pick<FrameHeader, 'producerId' | 'producerEpoch' | 'sequence'>

/**
 * The first half of the producer id that marks a frame as a transfer, an `appendAll` call or an erasure. The second
 * half is the sending Raft group.
 */
const PREFIX = 'mr-from:'
const HALF = 2 ** 32

/** @param number the number of the last outbox item in the transfer */
export function transferMark(source: number, number: number): FrameMark {
  const id = Buffer.alloc(16)
  id.write(PREFIX, 'latin1')
  id.writeBigUInt64BE(BigInt(source), PREFIX.length)
  return { producerId: new Uint8Array(id), producerEpoch: Math.floor(number / HALF), sequence: number % HALF }
}

/**
 * Marks a frame as the records of an `appendAll` call. Encoded as a transfer from Raft group 0, the catalogue, which
 * sends no real transfers.
 */
export const DECISION_MARK: FrameMark = transferMark(0, 0)

export function isMarked(producerId: Uint8Array): boolean {
  for (let i = 0; i < PREFIX.length; i++) if (producerId[i] !== PREFIX.charCodeAt(i)) return false
  return true
}

/**
 * Decodes the sending Raft group and the outbox item number from a frame's producer fields. The group is 0 for
 * `appendAll` records and erasures.
 */
export function readMark({ producerId, producerEpoch, sequence }: FrameMark): { source: number; number: number } {
  const source = Number(Buffer.from(producerId).readBigUInt64BE(PREFIX.length))
  return { source, number: producerEpoch * HALF + sequence }
}

const ERASURE_LEVEL = 20

/**
 * Marks a frame with one tombstone as an erasure.
 * @param timeMs when the erasure was requested; above 0
 */
export function erasureMark(timeMs: number): FrameMark {
  return transferMark(0, timeMs)
}

/** Whether the frame is a tombstone that erases the earlier records of its key. */
export function isErasure(header: FrameMark & Pick<FrameHeader, 'level'>): boolean {
  return hasErasureMark(header) && header.level >= ERASURE_LEVEL
}

export function hasErasureMark(mark: FrameMark): boolean {
  if (!isMarked(mark.producerId)) return false
  const { source, number } = readMark(mark)
  return source === 0 && number > 0
}

/** A copy of the key that the frame erases; undefined if the frame is not an erasure. */
export function erasedKeyOf(frame: Frame): Buffer | undefined {
  return isErasure(frame.header) ? Buffer.from(recordSetIndex(framePayload(frame)).keys) : undefined
}
