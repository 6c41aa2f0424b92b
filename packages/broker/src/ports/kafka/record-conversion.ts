/**
 * Converts between Kafka record batches and Millrace record sets. Large batches are converted incrementally, so that
 * the event loop is not blocked.
 */
import {
  BatchError,
  COMPRESSIONS,
  encodeBatch,
  KafkaError,
  type KafkaHeader,
  type KafkaRecord,
  openRecords,
  type RecordBatch,
  readBatch,
} from '@millrace/kafka'
import {
  crc32,
  type Frame,
  FrameRecords,
  invariants,
  LIMITS,
  MillraceError,
  type RecordHeader,
  RecordSetBuilder,
  withKafkaCompression,
  zstdSupported,
} from '@millrace/record'
import { type AppendBatch, kafkaProducerId } from '@millrace/topics'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { KafkaRefusal } from './kafka-error.ts'
import type { WorkMeter } from './work-meter.ts'

/** Record bytes converted into one Kafka batch at a time, which takes about two milliseconds. */
const PIECE_BYTES = 262_144
/** Conversion cost per record and per header, as an equivalent number of value bytes. */
const RECORD_COST_BYTES = 100
const HEADER_COST_BYTES = 200
/** Size limit of a received Kafka batch, which needs up to 30 more bytes per record than a record set. */
const RECEIVED_BYTES_MAX = 2 * LIMITS.recordSetBytesMax
const NO_VALUE = new Uint8Array(0)
/** Record set builders up to this size are kept for reuse. */
const IDLE_BYTES_MAX = 1_048_576
const idleBuilders = new Map<'none' | 'zstd', RecordSetBuilder>()
/** Maximum keyless records listed in an error response. */
const KEYLESS_NAMED_MAX = 100

/** As in Kafka, a compacted topic refuses a whole batch that has records without a key. */
export class KeylessRecords extends KafkaRefusal {
  /** Positions within the Kafka batch of the first few records that have no key. */
  readonly indexes: readonly number[]

  constructor(indexes: readonly number[]) {
    super(KafkaError.INVALID_RECORD, `a compacted topic needs keys, and record ${indexes[0]} of the batch has none`)
    this.indexes = indexes
  }
}

/**
 * Parses the single batch that a Produce request has for a partition, without decompressing it.
 *
 * @throws BatchError, MillraceError RECORD_TOO_LARGE
 */
export function receivedBatch(bytes: Uint8Array): RecordBatch {
  if (bytes.length > RECEIVED_BYTES_MAX) throw tooLarge(`${bytes.length} bytes`)
  const batch = readBatch(bytes)
  if (batch.length < bytes.length) throw new BatchError('several', 'one request may have one batch for each partition')
  return batch
}

/** The memory that converting a Kafka batch may take: the decompressed records, and the resulting record set. */
export function conversionBytes({ compression, length }: RecordBatch): number {
  return compression === 'none' ? length : 2 * LIMITS.recordSetBytesMax
}

/**
 * Converts a Kafka batch to a Millrace batch.
 * @param nowMs the timestamp for records without one
 * @param notesCompression whether the feature level allows storing how the Kafka batch was compressed
 * @param needsKeys whether the topic is compacted
 * @throws BatchError, KeylessRecords, MillraceError RECORD_TOO_LARGE, INVALID_ARGUMENT
 */
export async function appendBatchOf(
  batch: RecordBatch,
  nowMs: number,
  work: WorkMeter,
  notesCompression: boolean,
  needsKeys = false,
): Promise<AppendBatch> {
  // Yield before decompressing: the resulting size is unknown, and many connections may be granted memory
  // simultaneously.
  const turn = batch.compression === 'none' ? undefined : yieldIfDue()
  if (turn !== undefined) await turn
  const records = await openRecords(batch, LIMITS.recordSetBytesMax, yieldIfDue)
  const codec = batch.compression === 'none' || !zstdSupported ? 'none' : 'zstd'
  const builder = idleBuilders.get(codec) ?? new RecordSetBuilder({ codec, anyTimes: true })
  idleBuilders.delete(codec)
  const keyless: number[] = []
  for (const { timestamp, key, value, headers } of records) {
    if (needsKeys && key === null && keyless.push(builder.count) === KEYLESS_NAMED_MAX) break
    const createTime = timestamp < 0 ? nowMs : timestamp
    const before = builder.byteLength
    if (!builder.add({ key, value, headers: headers.map(storedHeader), createTime }))
      throw tooLarge(`${batch.count} records`)
    const pause = work.spend(builder.byteLength - before + RECORD_COST_BYTES + headers.length * HEADER_COST_BYTES)
    if (pause !== undefined) await pause
  }
  if (keyless.length > 0) throw new KeylessRecords(keyless)
  const { byteLength } = builder
  const { bytes, ...built } = builder.build()
  const isNoted = notesCompression && batch.compression !== 'none'
  const payload = isNoted ? withKafkaCompression(bytes, COMPRESSIONS.indexOf(batch.compression)) : bytes
  if (byteLength <= IDLE_BYTES_MAX) idleBuilders.set(codec, builder)
  return { payload, payloadCrc: crc32(payload), ...built, ...producerOf(batch) }
}

function tooLarge(size: string): MillraceError {
  const message = `a batch of ${size} has more than ${LIMITS.recordSetBytesMax} bytes (recordSetBytesMax): send smaller ones`
  return new MillraceError('RECORD_TOO_LARGE', message)
}

function producerOf({ producerId, producerEpoch, baseSequence }: RecordBatch): Pick<AppendBatch, 'producer'> {
  if (producerId < 0) return {}
  return { producer: { id: kafkaProducerId(producerId), epoch: producerEpoch, sequence: baseSequence } }
}

function storedHeader({ name, value }: KafkaHeader): RecordHeader {
  return value === null ? { name, value: NO_VALUE, isNull: true } : { name, value }
}

export interface SentBatch {
  readonly bytes: Uint8Array
  /** The offset after the batch's last record. */
  readonly nextOffset: number
  /** The CPU cost of converting the batch, which counts towards the next yield to the event loop. */
  readonly costBytes: number
}

/**
 * Lazily converts a frame's records from an offset into Kafka batches, so that the caller can yield between them. The
 * control records of streams are left out, so that they show as gaps in the offsets, like compacted records.
 *
 * @throws MillraceError CORRUPT_BATCH
 */
export function* kafkaBatchesOf(frame: Frame, from: number): Generator<SentBatch, void> {
  const stored = new FrameRecords(frame)
  if (from > stored.first) invariants?.reached('a fetch begins inside a batch')
  let baseOffset = 0
  let nextOffset = 0
  let records: KafkaRecord[] = []
  let bytes = 0
  for (let i = stored.indexFrom(from); i < stored.count; i++) {
    const { set } = stored
    if (set.isControl(i)) continue
    const offset = stored.offset(i)
    if (records.length === 0) baseOffset = offset
    nextOffset = offset + 1
    const key = set.key(i)
    const value = set.value(i)
    const headers = set.headers(i).map(sentHeader)
    records.push({ offsetDelta: offset - baseOffset, timestamp: set.createTime(i), key, value, headers })
    bytes += RECORD_COST_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
    for (const header of headers) bytes += HEADER_COST_BYTES + (header.value?.length ?? 0)
    if (bytes < PIECE_BYTES) continue
    yield { bytes: encodeBatch(baseOffset, records), nextOffset, costBytes: bytes }
    records = []
    bytes = 0
  }
  if (records.length > 0) yield { bytes: encodeBatch(baseOffset, records), nextOffset, costBytes: bytes }
}

function sentHeader({ name, value, isNull }: RecordHeader): KafkaHeader {
  return { name, value: isNull === true ? null : value }
}
