/**
 * Builds record sets. It writes the protobuf encoding of `RecordSet` column by column, without creating messages.
 *
 * A builder can be reused after `build` and keeps its memory. `add` copies everything. A refused record changes
 * nothing. The output is canonical: fields are in the order of their numbers, each at most once; lists are packed;
 * columns without information are omitted.
 */
import { zstdCompress } from '#zstd'
import { MillraceError } from '../base/errors.ts'
import { LIMITS } from '../base/limits.ts'
import { keyHash } from '../partitions/partitioner.ts'
import { FrameCodec } from './frame.ts'
import {
  checkRecordBytes,
  checkRecordParts,
  type FlowName,
  isContentType,
  NO_HEADERS,
  RecordFlag,
  type RecordHeader,
  type RecordInput,
  tooLarge,
} from './record-data.ts'
import type { RecordSetReader } from './record-set-reader.ts'
import { ByteSink, utf8Length, varintBytes, WireType, writeVarint, zigzag } from './wire.ts'

/** How to compress values. `zstd` is replaced by `none` if it does not make them smaller. */
export type Compression = 'none' | 'zstd'

/** A finished record set, which becomes the payload of one frame. */
export interface EncodedRecordSet {
  /** The encoded message `RecordSet`, owned by the receiver. */
  readonly bytes: Uint8Array
  readonly count: number
  readonly codec: FrameCodec
}

export interface RecordSetBuilderOptions {
  readonly codec?: Compression
  /**
   * Uncompressed size at which the record set is full. At most `LIMITS.recordSetBytesMax`, which is also the default.
   */
  readonly bytesMax?: number
  /**
   * Whether consecutive records may be more than 24 days apart in time. Software below feature level 7 cannot read such
   * a record set.
   */
  readonly anyTimes?: boolean
}

/** Upper bound on a record set's fixed overhead: protobuf tags, lengths and scalar fields. */
const FIXED_BYTES_MAX = 160
/** Upper bound on the bytes that one record adds to a record set's metadata lists, such as lengths and flags. */
const COLUMN_BYTES_MAX = 36
const INT32_MAX = 0x7fff_ffff
/** The largest timestamp delta whose zigzag encoding is a safe integer. */
const TIME_STEP_MAX = 2 ** 52 - 1

export class RecordSetBuilder {
  readonly #codec: Compression
  readonly #bytesMax: number
  readonly #timeStepMax: number
  /** The longest deduplication window among the records added so far. */
  #idWindowMs = 0
  /** The sequence numbers of the scheduled records that this record set releases, one per record. */
  readonly #released = new ByteSink()
  readonly #streamStates = new ByteSink()
  /** Each flow's number in the record set's table of flow names. */
  readonly #flows = new Map<string, number>()
  readonly #flowNames = new ByteSink()
  readonly #flowIndexes = new ByteSink()
  #count = 0
  #byteLength = FIXED_BYTES_MAX
  #firstTime = 0
  #lastTime = 0
  #contentType = ''
  readonly #contentTypes = new Map<string, number>()
  readonly #deltas = new ByteSink()
  readonly #flags = new ByteSink()
  readonly #keyHashes = new ByteSink()
  readonly #keyLengths = new ByteSink()
  readonly #keys = new ByteSink()
  readonly #ids = new ByteSink()
  readonly #dueTimes = new ByteSink()
  readonly #valueLengths = new ByteSink()
  readonly #headerCounts = new ByteSink()
  readonly #headers = new ByteSink()
  readonly #typeIndexes = new ByteSink()
  readonly #typeNames = new ByteSink()
  readonly #values = new ByteSink(4096)
  readonly #columns: readonly ByteSink[] = [
    this.#deltas,
    this.#flags,
    this.#keyHashes,
    this.#keyLengths,
    this.#keys,
    this.#ids,
    this.#dueTimes,
    this.#released,
    this.#streamStates,
    this.#flowNames,
    this.#flowIndexes,
    this.#valueLengths,
    this.#headerCounts,
    this.#headers,
    this.#typeIndexes,
    this.#typeNames,
    this.#values,
  ]

  constructor(options: RecordSetBuilderOptions = {}) {
    this.#codec = options.codec ?? 'none'
    this.#bytesMax = Math.min(options.bytesMax ?? LIMITS.recordSetBytesMax, LIMITS.recordSetBytesMax)
    this.#timeStepMax = options.anyTimes === true ? TIME_STEP_MAX : INT32_MAX
  }

  /** Number of records added since the last `build`. */
  get count(): number {
    return this.#count
  }

  /** Upper bound for the size of the encoded record set. Without compression, it is at most 200 bytes too high. */
  get byteLength(): number {
    return this.#byteLength
  }

  /**
   * Adds a record to the record set.
   *
   * @returns false if the set is full, or if the record's time is more than 24 days from that of the previous record
   * (unless `anyTimes` is set): call `build`, then add it again
   * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT if the record fits into no set
   */
  add(record: RecordInput): boolean {
    const headerBytes = checkRecordParts(record)
    if (this.#count >= LIMITS.recordsPerSetMax || !this.acceptsTime(record.createTime)) return false
    const key = record.key ?? null
    const values = this.#values
    const mark = values.length
    const valueBytes = this.#appendValue(record.value)
    try {
      checkRecordBytes((key?.length ?? 0) + valueBytes + headerBytes)
      if (!this.#fits(record, key, headerBytes + valueBytes)) {
        values.length = mark
        return false
      }
    } catch (error) {
      values.length = mark
      throw error
    }
    this.#appendId(record)
    for (const header of record.headers ?? NO_HEADERS) appendHeader(this.#headers, header)
    this.#finish(record, key, valueBytes, record.headers?.length ?? 0)
    return true
  }

  /**
   * Adds record `i` of another record set. Its id and headers are copied as they are encoded, and are not validated.
   *
   * @returns false, with nothing changed, if the record does not fit or has a content type that `add` refuses. Another
   * encoder may have stored one, because a broker does not open the values of an append.
   * @throws CORRUPT_BATCH if `from` is malformed
   */
  copy(from: RecordSetReader, i: number): boolean {
    const [key, value, id] = [from.key(i), from.value(i), from.encodedId(i)]
    const record = {
      value,
      createTime: from.createTime(i),
      contentType: from.contentType(i),
      scheduledFor: from.scheduledFor(i),
      partOf: from.partOf(i),
    }
    if (this.#count >= LIMITS.recordsPerSetMax || !this.acceptsTime(record.createTime)) return false
    if (!isContentType(record.contentType)) return false
    const mark = this.#headers.length
    const headerCount = from.copyHeaders(i, this.#headers)
    // The first id and the first header each need a placeholder for every earlier record.
    const bytes = this.#headers.length - mark + (value?.length ?? 0) + (id?.length ?? 0) + 2 * this.#count
    if (this.byteLength + this.#growth(record, key, bytes) > this.#bytesMax) {
      this.#headers.length = mark
      return false
    }
    this.#appendIdLength(id?.length ?? 0)
    if (id !== undefined) this.#ids.append(id)
    this.#finish(record, key, this.#appendValue(value), headerCount)
    return true
  }

  /** Whether `createTime` is close enough to the previous record's to be delta-encoded. */
  acceptsTime(createTime: number): boolean {
    return this.#count === 0 || Math.abs(createTime - this.#lastTime) <= this.#timeStepMax
  }

  /**
   * Adds a scheduled record that is being released; otherwise like {@link add}.
   * @param number its sequence number among the partition's scheduled records
   */
  release(record: RecordInput, number: number): boolean {
    if (!this.add(record)) return false
    this.#released.varint(number)
    this.#byteLength = this.#measure()
    return true
  }

  /**
   * Adds a stream record. A record set has only stream records, or none. The caller must ensure that the record fits.
   *
   * @param state an encoded `StreamState`
   * @throws RECORD_TOO_LARGE, INVALID_ARGUMENT
   */
  addToStream(record: RecordInput, state: Uint8Array): void {
    if (!this.add(record)) throw fullSetError(this, record)
    this.#streamStates.varint(state.length)
    this.#streamStates.append(state)
    this.#byteLength = this.#measure()
  }

  /**
   * Finishes the record set and empties the builder.
   *
   * @throws INVALID_ARGUMENT if no record was added
   */
  build(codec: Compression = this.#codec): EncodedRecordSet {
    const count = this.#count
    if (count === 0) throw new MillraceError('INVALID_ARGUMENT', 'a record set needs at least one record')
    const blockLength = this.#blockLength()
    const packed = codec === 'zstd' ? this.#compress(blockLength) : null
    const bytes = new Uint8Array(this.byteLength - (packed === null ? 0 : blockLength - packed.length))
    let at = this.#writeIndex(bytes, blockLength, packed !== null)
    at = writeTag(bytes, at, 15, packed?.length ?? blockLength)
    if (packed === null) at = this.#writeBlock(bytes, at)
    else {
      bytes.set(packed, at)
      at += packed.length
    }
    at = writeBytes(bytes, at, 17, this.#streamStates.view())
    if (this.#flows.size > 0) {
      at = writeBytes(bytes, at, 18, this.#flowNames.view())
      at = writeBytes(bytes, at, 19, this.#flowIndexes.view())
    }
    this.clear()
    return { bytes: bytes.subarray(0, at), count, codec: packed === null ? FrameCodec.none : FrameCodec.zstd }
  }

  /** Empties the builder, but keeps its buffers for reuse. */
  clear(): void {
    this.#count = 0
    this.#byteLength = FIXED_BYTES_MAX
    this.#idWindowMs = 0
    this.#contentTypes.clear()
    if (this.#flows.size > 0) this.#flows.clear()
    for (const column of this.#columns) column.clear()
  }

  #measure(): number {
    let bytes = FIXED_BYTES_MAX + this.#contentType.length
    for (const column of this.#columns) bytes += column.length
    return bytes
  }

  #appendValue(value: Uint8Array | string | null): number {
    if (value === null) return 0
    if (typeof value === 'string') return this.#values.text(value)
    this.#values.append(value)
    return value.length
  }

  /** Writes the other columns of a record whose value, id and headers are written. */
  #finish(record: RecordInput, key: Uint8Array | null, valueBytes: number, headerCount: number): void {
    this.#appendTime(record.createTime)
    this.#appendKey(key, record.value === null)
    this.#appendDueTime(record.scheduledFor)
    this.#appendFlow(record.partOf)
    this.#valueLengths.varint(valueBytes)
    if (headerCount > 0 && this.#headerCounts.length === 0) this.#headerCounts.zeros(this.#count)
    if (headerCount > 0 || this.#headerCounts.length > 0) this.#headerCounts.varint(headerCount)
    this.#appendContentType(record.contentType ?? '')
    this.#count++
    this.#byteLength = this.#measure()
  }

  /** Whether a record fits in the record set. An empty set takes a record that exceeds `bytesMax`. */
  #fits(record: RecordInput, key: Uint8Array | null, contentBytes: number): boolean {
    const bytes = this.byteLength + this.#growth(record, key, contentBytes)
    if (bytes <= this.#bytesMax) return true
    if (this.#count > 0) return false
    if (bytes <= LIMITS.recordSetBytesMax) return true
    throw tooLarge('record set bytes', bytes, 'recordSetBytesMax')
  }

  /**
   * Upper bound on the bytes that a record adds. If it is the first to use an optional field, such as a key, the
   * placeholders for earlier records count too.
   */
  #growth(record: RecordInput, key: Uint8Array | null, contentBytes: number): number {
    const count = this.#count
    let growth = COLUMN_BYTES_MAX + contentBytes + (key?.length ?? 0) + (record.contentType?.length ?? 0) * 3
    if (record.headers !== undefined) growth += record.headers.length * 12
    if ((key !== null || record.value === null) && this.#flags.length === 0) growth += count
    if (key !== null && this.#keyHashes.length === 0) growth += count * 5
    if (record.createTime !== this.#lastTime && this.#deltas.length === 0) growth += count
    if (record.headers !== undefined && this.#headerCounts.length === 0) growth += count
    if (record.contentType !== this.#contentType && this.#typeIndexes.length === 0) growth += count
    if (record.id !== undefined) growth += record.id.length * 3 + (this.#ids.length === 0 ? count : 0)
    if (record.scheduledFor !== undefined && this.#dueTimes.length === 0) growth += count
    if (record.partOf !== undefined) growth += this.#flowBytesMax(record.partOf)
    return growth
  }

  #appendTime(time: number): void {
    const delta = this.#count === 0 ? 0 : time - this.#lastTime
    if (this.#count === 0) this.#firstTime = time
    this.#lastTime = time
    if (delta !== 0 && this.#deltas.length === 0) this.#deltas.zeros(this.#count)
    if (this.#deltas.length > 0 || delta !== 0) this.#deltas.varint(zigzag(delta))
  }

  #appendKey(key: Uint8Array | null, tombstone: boolean): void {
    const flags = (key === null ? 0 : RecordFlag.hasKey) | (tombstone ? RecordFlag.tombstone : 0)
    if (flags !== 0 && this.#flags.length === 0) this.#flags.zeros(this.#count)
    if (flags !== 0 || this.#flags.length > 0) this.#flags.varint(flags)
    if (key !== null) {
      if (this.#keyHashes.length === 0) {
        this.#keyHashes.zeros(this.#count * 4)
        this.#keyLengths.zeros(this.#count)
      }
      this.#keyHashes.fixed32(keyHash(key))
      this.#keyLengths.varint(key.length)
      this.#keys.append(key)
    } else if (this.#keyHashes.length > 0) {
      this.#keyHashes.fixed32(0)
      this.#keyLengths.varint(0)
    }
  }

  #appendId({ id, idWindowMs = 0 }: RecordInput): void {
    this.#appendIdLength(id === undefined ? 0 : utf8Length(id))
    if (id === undefined) return
    this.#idWindowMs = Math.max(this.#idWindowMs, idWindowMs)
    this.#ids.text(id)
  }

  #appendIdLength(bytes: number): void {
    if (bytes === 0 && this.#ids.length === 0) return
    if (this.#ids.length === 0) this.#ids.zeros(this.#count)
    this.#ids.varint(bytes)
  }

  #appendDueTime(time: number | undefined): void {
    if (time === undefined && this.#dueTimes.length === 0) return
    if (this.#dueTimes.length === 0) this.#dueTimes.zeros(this.#count)
    this.#dueTimes.varint(time ?? 0)
  }

  #flowBytesMax({ topic, id }: FlowName): number {
    return topic.length + id.length * 3 + 8 + (this.#flows.size === 0 ? this.#count : 0)
  }

  #appendFlow(flow: FlowName | undefined): void {
    if (flow === undefined) {
      if (this.#flowIndexes.length > 0) this.#flowIndexes.varint(0)
      return
    }
    if (this.#flows.size === 0) this.#flowIndexes.zeros(this.#count)
    const key = `${flow.topic} ${flow.id}`
    if (!this.#flows.has(key)) {
      this.#flows.set(key, this.#flows.size + 1)
      for (const text of [utf8.encode(flow.topic), utf8.encode(flow.id)]) {
        this.#flowNames.varint(text.length)
        this.#flowNames.append(text)
      }
    }
    this.#flowIndexes.varint(this.#flows.get(key)!)
  }

  /** The first record's content type is the record set's default. Other content types are dictionary-encoded. */
  #appendContentType(contentType: string): void {
    if (this.#count === 0) this.#contentType = contentType
    if (contentType === this.#contentType) {
      if (this.#typeIndexes.length > 0) this.#typeIndexes.varint(0)
      return
    }
    let index = this.#contentTypes.get(contentType)
    if (index === undefined) {
      index = this.#contentTypes.size + 1
      this.#contentTypes.set(contentType, index)
      const text = utf8.encode(contentType)
      this.#typeNames.varint((5 << 3) | WireType.bytes)
      this.#typeNames.varint(text.length)
      this.#typeNames.append(text)
    }
    if (this.#typeIndexes.length === 0) this.#typeIndexes.zeros(this.#count)
    this.#typeIndexes.varint(index)
  }

  #blockLength(): number {
    return (
      fieldBytes(this.#valueLengths.length) +
      fieldBytes(this.#headerCounts.length) +
      this.#headers.length +
      fieldBytes(this.#typeIndexes.length) +
      this.#typeNames.length +
      fieldBytes(this.#values.length)
    )
  }

  #compress(blockLength: number): Uint8Array | null {
    const block = new Uint8Array(blockLength)
    this.#writeBlock(block, 0)
    const packed = zstdCompress(block)
    return packed.length < blockLength ? packed : null
  }

  #writeIndex(bytes: Uint8Array, blockLength: number, compressed: boolean): number {
    let at = writeScalar(bytes, 0, 1, this.#count)
    at = writeScalar(bytes, at, 2, compressed ? FrameCodec.zstd : FrameCodec.none)
    at = writeScalar(bytes, at, 3, blockLength)
    at = writeBytes(bytes, at, 4, utf8.encode(this.#contentType))
    at = writeScalar(bytes, at, 5, this.#firstTime)
    at = writeBytes(bytes, at, 6, this.#deltas.view())
    at = writeBytes(bytes, at, 7, this.#flags.view())
    at = writeBytes(bytes, at, 8, this.#keyHashes.view())
    at = writeBytes(bytes, at, 9, this.#keyLengths.view())
    at = writeBytes(bytes, at, 10, this.#keys.view())
    if (this.#ids.length > 0) {
      at = writeBytes(bytes, at, 11, this.#ids.view())
      at = writeScalar(bytes, at, 12, this.#idWindowMs)
    }
    at = writeBytes(bytes, at, 13, this.#released.view())
    return writeBytes(bytes, at, 14, this.#dueTimes.view())
  }

  #writeBlock(bytes: Uint8Array, start: number): number {
    let at = writeBytes(bytes, start, 1, this.#valueLengths.view())
    at = writeBytes(bytes, at, 2, this.#headerCounts.view())
    bytes.set(this.#headers.view(), at)
    at += this.#headers.length
    at = writeBytes(bytes, at, 4, this.#typeIndexes.view())
    bytes.set(this.#typeNames.view(), at)
    at += this.#typeNames.length
    return writeBytes(bytes, at, 15, this.#values.view())
  }
}

/**
 * Encodes records as one record set.
 *
 * @throws RECORD_TOO_LARGE if they do not fit, INVALID_ARGUMENT if there are none
 */
export function encodeRecordSet(
  records: readonly RecordInput[],
  options: Omit<RecordSetBuilderOptions, 'bytesMax'> = {},
): EncodedRecordSet {
  if (records.length > LIMITS.recordsPerSetMax) throw tooLarge('records', records.length, 'recordsPerSetMax')
  const builder = new RecordSetBuilder(options)
  for (const record of records) if (!builder.add(record)) throw fullSetError(builder, record)
  return builder.build()
}

/**
 * Builds the error for records that do not fit into one record set.
 * @param refused the record that the builder rejected
 */
export function fullSetError(builder: RecordSetBuilder, refused?: RecordInput): MillraceError {
  const { count, byteLength } = builder
  if (refused !== undefined && !builder.acceptsTime(refused.createTime)) {
    const message = `record ${count}: its createTime is more than 24 days from that of the record before it; append separately`
    return new MillraceError('INVALID_ARGUMENT', message)
  }
  return tooLarge(`record set bytes at record ${count}`, byteLength, 'recordSetBytesMax')
}

const utf8 = new TextEncoder()

/** Encodes one entry of `ValueBlock.headers` (field 3): a message with name (1), value (2) and is_null (3). */
function appendHeader(sink: ByteSink, { name, value, isNull }: RecordHeader): void {
  const nameBytes = utf8Length(name)
  const length = fieldBytes(nameBytes) + fieldBytes(value.length) + (isNull === true ? 2 : 0)
  sink.varint((3 << 3) | WireType.bytes)
  sink.varint(length)
  if (nameBytes > 0) {
    sink.varint((1 << 3) | WireType.bytes)
    sink.varint(nameBytes)
    sink.text(name)
  }
  appendBytes(sink, 2, value)
  if (isNull !== true) return
  sink.varint((3 << 3) | WireType.varint)
  sink.varint(1)
}

function appendBytes(sink: ByteSink, field: number, bytes: Uint8Array): void {
  if (bytes.length === 0) return
  sink.varint((field << 3) | WireType.bytes)
  sink.varint(bytes.length)
  sink.append(bytes)
}

/** Size of a length-delimited field with a one-byte tag; 0 if it is empty and therefore omitted. */
function fieldBytes(length: number): number {
  return length === 0 ? 0 : 1 + varintBytes(length) + length
}

function writeTag(bytes: Uint8Array, at: number, field: number, length: number): number {
  return writeVarint(bytes, writeVarint(bytes, at, (field << 3) | WireType.bytes), length)
}

function writeScalar(bytes: Uint8Array, at: number, field: number, value: number): number {
  if (value === 0) return at
  bytes[at] = field << 3
  return writeVarint(bytes, at + 1, value)
}

function writeBytes(bytes: Uint8Array, at: number, field: number, content: Uint8Array): number {
  if (content.length === 0) return at
  const start = writeTag(bytes, at, field, content.length)
  bytes.set(content, start)
  return start + content.length
}
