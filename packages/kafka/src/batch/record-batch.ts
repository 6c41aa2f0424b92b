/**
 * The record batch format of Kafka 0.11 and later:
 *
 *     0            8        12      16    17   21           23                27         35         43           51
 *     | first offset | length | epoch | 2 | crc | attributes | last - first | first time | last time | producer id |
 *     | producer epoch | first sequence | count | records
 *     51               53               57      61
 */
import { Reader } from '../codec/reader.ts'
import type { Pause } from '../codec/steps.ts'
import { varintBytes, Writer } from '../codec/writer.ts'
import { BatchError, corrupt } from './batch-error.ts'
import { crc32c } from './crc32c.ts'
import { pack } from './pack.ts'
import { COMPRESSIONS, type Compression, unpack } from './unpack.ts'

export interface KafkaHeader {
  readonly name: string
  readonly value: Uint8Array | null
}

export interface KafkaRecord {
  /** Offset relative to the batch's base offset, for batches with gaps. Defaults to the record's index. */
  readonly offsetDelta?: number
  /** The record's timestamp in Unix milliseconds. */
  readonly timestamp: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly KafkaHeader[]
}

const LENGTH_AT = 8
const VERSION_AT = 16
const CRC_AT = 17
const ATTRIBUTES_AT = 21
const HEAD_BYTES = 61
const VERSION = 2
/** Minimum encoded size of a Kafka record, including its length prefix. */
const RECORD_BYTES_MIN = 7
/** Maximum headers per record. This is far more than can be stored, and only bounds allocation while parsing. */
const HEADERS_MAX = 1_024
const IS_TRANSACTIONAL = 0x10
const IS_CONTROL = 0x20
/** Key of a Kafka commit marker: version 0, type 1. */
const COMMIT_KEY = Uint8Array.of(0, 0, 0, 1)
/** Value of a Kafka commit marker: version 0, coordinator epoch 0. */
const COMMIT_VALUE = new Uint8Array(6)
/** The largest distance between the first and the last offset of a batch. */
const OFFSET_DELTA_MAX = 0x7fff_ffff
const NO_TIMESTAMP = -1
const NO_HEADERS: readonly KafkaHeader[] = []

export interface RecordBatch {
  readonly baseOffset: number
  readonly compression: Compression
  readonly firstTimestamp: number
  /** The Kafka producer id, or −1 if the producer is not idempotent. */
  readonly producerId: number
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly count: number
  /** The encoded records, possibly compressed. */
  readonly packed: Uint8Array
  /** Size of the whole batch in bytes. Another batch may follow it. */
  readonly length: number
}

/**
 * Parses the first Kafka record batch in `bytes`.
 * @throws BatchError if it is invalid or unsupported
 */
export function readBatch(bytes: Uint8Array): RecordBatch {
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  if (bytes.length <= VERSION_AT) throw corrupt('the batch is cut off')
  const version = view.readInt8(VERSION_AT)
  if (version !== VERSION)
    throw new BatchError(
      'old-format',
      `records of format ${version} are not supported; those of Kafka 0.11 and later are`,
    )
  const length = view.readInt32BE(LENGTH_AT) + LENGTH_AT + 4
  if (length < HEAD_BYTES || length > bytes.length) throw corrupt(`the batch says ${length} bytes, of ${bytes.length}`)
  if (crc32c(bytes.subarray(ATTRIBUTES_AT, length)) !== view.readUInt32BE(CRC_AT))
    throw corrupt('the checksum of the batch is wrong')
  const reader = new Reader(bytes.subarray(ATTRIBUTES_AT, length))
  const attributes = reader.int16()
  const compression = COMPRESSIONS[attributes & 7]
  if (compression === undefined)
    throw new BatchError('unknown-compression', `compression ${attributes & 7} is not known`)
  if ((attributes & (IS_TRANSACTIONAL | IS_CONTROL)) !== 0)
    throw new BatchError('transactional', 'transactions are not supported; use an idempotent producer')
  const lastDelta = reader.int32()
  const firstTimestamp = reader.int64()
  reader.int64()
  const [producerId, producerEpoch, baseSequence] = [reader.int64(), reader.int16(), reader.int32()]
  const count = reader.int32()
  if (count <= 0 || lastDelta !== count - 1) throw corrupt(`the batch has ${count} records, up to number ${lastDelta}`)
  const packed = bytes.subarray(HEAD_BYTES, length)
  const baseOffset = view.readUInt32BE(0) * 0x1_0000_0000 + view.readUInt32BE(4)
  return { baseOffset, compression, firstTimestamp, producerId, producerEpoch, baseSequence, count, packed, length }
}

/**
 * Decompresses a batch, and iterates over its records lazily so that the caller can yield in between. Keys and values
 * are not copied.
 *
 * @throws BatchError, from the call or from the iterator
 */
export async function openRecords(
  batch: RecordBatch,
  bytesMax: number,
  pause: Pause = () => undefined,
): Promise<Generator<KafkaRecord, void>> {
  return recordsIn(batch, await unpack(batch.packed, batch.compression, bytesMax, pause))
}

function* recordsIn({ count, firstTimestamp }: RecordBatch, bytes: Uint8Array): Generator<KafkaRecord, void> {
  const reader = new Reader(bytes)
  if (count > bytes.length / RECORD_BYTES_MIN) throw corrupt(`${count} records do not fit into ${bytes.length} bytes`)
  for (let i = 0; i < count; i++) {
    let record: KafkaRecord
    try {
      record = readRecord(reader, i, firstTimestamp)
    } catch (error) {
      throw error instanceof BatchError ? error : corrupt(`record ${i}: ${(error as Error).message}`)
    }
    yield record
  }
  if (reader.left > 0) throw corrupt(`${reader.left} bytes follow the last record`)
}

function readRecord(reader: Reader, number: number, firstTimestamp: number): KafkaRecord {
  const end = reader.varint() + reader.at
  reader.int8()
  const timestamp = firstTimestamp + reader.varint()
  const delta = reader.varint()
  if (delta !== number) throw corrupt(`record ${number} has number ${delta}`)
  const key = readBytes(reader)
  const value = readBytes(reader)
  const count = reader.varint()
  if (count > HEADERS_MAX) throw new BatchError('too-large', `record ${number} has ${count} headers`)
  const headers: KafkaHeader[] = []
  for (let i = 0; i < count; i++) headers.push({ name: reader.text(reader.varint()), value: readBytes(reader) })
  if (reader.at !== end) throw corrupt(`record ${number} is not as long as it says`)
  return { timestamp, key, value, headers: count === 0 ? NO_HEADERS : headers }
}

function readBytes(reader: Reader): Uint8Array | null {
  const length = reader.varint()
  return length < 0 ? null : reader.bytes(length)
}

/** Encodes one or more records as an uncompressed Kafka batch. */
export function encodeBatch(baseOffset: number, records: readonly KafkaRecord[]): Uint8Array {
  return batchOf(baseOffset, records, records.at(-1)!.offsetDelta ?? records.length - 1)
}

/** Encodes a batch without records, which moves a consumer from `from` to `end`, as after Kafka's own compaction. */
export function encodeEmptyBatch(from: number, end: number): Uint8Array {
  const lastDelta = Math.min(end - 1 - from, OFFSET_DELTA_MAX)
  return batchOf(end - 1 - lastDelta, [], lastDelta)
}

/**
 * Encodes a control batch that moves a consumer past `offset`: a commit marker without a producer. Clients that do not
 * know control batches pass it on as a record.
 */
export function encodeMarker(offset: number, timestamp: number): Uint8Array {
  return batchOf(offset, [{ timestamp, key: COMMIT_KEY, value: COMMIT_VALUE, headers: NO_HEADERS }], 0, IS_CONTROL)
}

function batchOf(baseOffset: number, records: readonly KafkaRecord[], lastDelta: number, attributes = 0): Uint8Array {
  const firstTimestamp = records[0]?.timestamp ?? NO_TIMESTAMP
  let lastTimestamp = firstTimestamp
  let length = HEAD_BYTES
  const lengths = records.map((record, i) => {
    const bytes = recordBytes(record, record.offsetDelta ?? i, record.timestamp - firstTimestamp)
    length += varintBytes(bytes) + bytes
    lastTimestamp = Math.max(lastTimestamp, record.timestamp)
    return bytes
  })
  const writer = new Writer(length)
  writer.int64(baseOffset)
  writer.int32(length - LENGTH_AT - 4)
  writer.int32(-1)
  writer.int8(VERSION)
  // Placeholder for the CRC, which is filled in last.
  writer.int32(0)
  writer.int16(attributes)
  writer.int32(lastDelta)
  writer.int64(firstTimestamp)
  writer.int64(lastTimestamp)
  // Producer id, epoch and sequence are all unset.
  writer.int64(-1)
  writer.int16(-1)
  writer.int32(-1)
  writer.int32(records.length)
  for (const [i, record] of records.entries()) {
    writer.varint(lengths[i]!)
    writeRecord(writer, record, record.offsetDelta ?? i, record.timestamp - firstTimestamp)
  }
  const parts = writer.finish()
  const batch = parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts)
  batch.writeUInt32BE(crc32c(batch.subarray(ATTRIBUTES_AT)), CRC_AT)
  return batch
}

/** @param plain a batch from {@link encodeBatch} */
export async function compressBatch(plain: Uint8Array, compression: Compression, pause: Pause): Promise<Uint8Array> {
  return withPackedRecords(plain, compression, await pack(plain.subarray(HEAD_BYTES), compression, pause))
}

/**
 * Copies a batch with its records replaced by the compressed `packed`. The copy owns its memory, so it may be cached.
 */
export function withPackedRecords(plain: Uint8Array, compression: Compression, packed: Uint8Array): Uint8Array {
  const batch = Buffer.allocUnsafeSlow(HEAD_BYTES + packed.length)
  batch.set(plain.subarray(0, HEAD_BYTES))
  batch.set(packed, HEAD_BYTES)
  batch.writeInt32BE(batch.length - LENGTH_AT - 4, LENGTH_AT)
  batch.writeInt16BE(COMPRESSIONS.indexOf(compression), ATTRIBUTES_AT)
  batch.writeUInt32BE(crc32c(batch.subarray(ATTRIBUTES_AT)), CRC_AT)
  return batch
}

function writeRecord(writer: Writer, record: KafkaRecord, number: number, delayMs: number): void {
  writer.int8(0)
  writer.varint(delayMs)
  writer.varint(number)
  writeBytes(writer, record.key)
  writeBytes(writer, record.value)
  writer.varint(record.headers.length)
  for (const { name, value } of record.headers) {
    writeBytes(writer, Buffer.from(name))
    writeBytes(writer, value)
  }
}

function writeBytes(writer: Writer, bytes: Uint8Array | null): void {
  writer.varint(bytes?.length ?? -1)
  if (bytes !== null) writer.bytes(bytes)
}

/** Returns a record's encoded size, excluding its length prefix. */
function recordBytes({ key, value, headers }: KafkaRecord, number: number, delayMs: number): number {
  let bytes = 1 + varintBytes(delayMs) + varintBytes(number) + bytesBytes(key) + bytesBytes(value)
  bytes += varintBytes(headers.length)
  for (const header of headers) {
    const length = Buffer.byteLength(header.name)
    bytes += varintBytes(length) + length + bytesBytes(header.value)
  }
  return bytes
}

function bytesBytes(bytes: Uint8Array | null): number {
  return bytes === null ? 1 : varintBytes(bytes.length) + bytes.length
}
