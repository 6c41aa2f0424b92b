/** Fuzz targets for frames, and for what contains them or is contained in them. */
import * as record from '@millrace/record'
import { type Envelope, EnvelopeReader, EnvelopeTooLongError } from '../../../packages/connect-stream/src/index.ts'
import { readFrames } from '../../../packages/raft-node/src/peers/wire/append-codec.ts'
import { WireError } from '../../../packages/raft-node/src/peers/wire/wire.ts'
import { framesOf } from '../../../packages/topics/src/testing/folds.ts'
import type { Target } from '../target.ts'

const RECORDS: readonly record.RecordInput[] = [
  { key: Buffer.from('key'), value: 'value', createTime: 1_000, id: 'id', partOf: { topic: 'flows', id: 'last' } },
  { value: null, createTime: 900, headers: [{ name: 'name', value: Buffer.from('text') }], scheduledFor: 5_000 },
  { value: 'a'.repeat(200), createTime: 2_000, contentType: 'text/plain' },
]
const SETS = (['none', 'zstd'] as const).map(codec => record.encodeRecordSet(RECORDS, { codec }))

/** Corrects both checksums of every frame header in `input`. Layout: docs/internals/log-format.md. */
export function repairFrames(input: Buffer): void {
  const last = input.length - record.FRAME_HEADER_BYTES
  for (let at = input.indexOf('MLF1'); at >= 0 && at <= last; at = input.indexOf('MLF1', at + 1)) {
    const payload = input.subarray(at + record.FRAME_HEADER_BYTES).subarray(0, input.readUInt32LE(at + 12))
    input.writeUInt32LE(record.crc32(payload), at + 88)
    input.writeUInt32LE(record.crc32(input.subarray(at, at + 96)), at + 96)
  }
}

export function envelopes(): Target {
  const messagesOf = (input: Buffer, chunkBytes: number): string => {
    const reader = new EnvelopeReader(1_048_576, bytes => Buffer.allocUnsafe(bytes))
    const envelopes: Envelope[] = []
    for (let at = 0; at < input.length; at += chunkBytes)
      reader.push(input.subarray(at, at + chunkBytes), envelope => envelopes.push(envelope))
    return envelopes.map(({ flags, message }) => `${flags}:${message.join()}`).join(' ')
  }
  const parse = (input: Buffer): void => {
    if (messagesOf(input, input.length) !== messagesOf(input, 1 + (input.length % 7)))
      throw new Error('the messages depend on the size of the chunks')
  }
  const seeds = ['\0\0\0\0\x03one\x01\0\0\0\0\x02\0\0\0\x02{}']
  return { seeds, parsers: [parse], refusals: [EnvelopeTooLongError] }
}

export function frames(): Target {
  const range = { group: 1, first: 10, end: 20, timestamp: 1_000 }
  const sparse = record.sealSparseFrame({ ...range, offsets: [10, 12, 17], timestamps: [1, 2, 3], set: SETS[0] })
  const parse = (input: Buffer): unknown => {
    const frame = record.decodeFrame(input)
    if (typeof frame === 'string') return frame
    if (frame.bytes.length < record.FRAME_HEADER_BYTES) throw new Error('the frame is shorter than its header')
    const records = new record.FrameRecords(frame)
    return [records.indexOf(12), record.timestampAt(frame, 13), ...records.set]
  }
  const seeds = [sparse.bytes, Buffer.concat(framesOf(SETS).map(frame => frame.bytes))]
  return { seeds, repair: repairFrames, parsers: [parse, readFrames], refusals: [record.MillraceError, WireError] }
}

export function recordSets(): Target {
  const { recordSetNotes, recordSetFlows, recordSetHasStreams, kafkaCompressionOf } = record
  const readAll = (input: Buffer): unknown => [...new record.RecordSetReader(input)]
  return {
    seeds: SETS.map(({ bytes }) => record.withKafkaCompression(bytes, 1)),
    parsers: [readAll, recordSetNotes, recordSetFlows, recordSetHasStreams, kafkaCompressionOf],
    refusals: [record.MillraceError],
  }
}
