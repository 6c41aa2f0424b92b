/**
 * A record set's index: its keys and metadata, which brokers may read. It is never compressed, and reading it decodes
 * no value.
 *
 * All lengths and counts are compared with each other before the index is created, so its accessors cannot go out of
 * bounds. Key hashes come from the producer and may be wrong, so code that decides by them must also compare the keys.
 */

import { LIMITS } from '../base/limits.ts'
import { FrameCodec } from './frame.ts'
import { CREATE_TIME_MAX, RecordFlag } from './record-data.ts'
import { corruptBatch, readPacked, readSigned, readText, readVarints, WireReader, WireType } from './wire.ts'

/** Names of the fields in record.proto, by number. */
const FIELDS: Readonly<Record<number, { readonly name: string; readonly wire: number }>> = {
  1: { name: 'count', wire: WireType.varint },
  2: { name: 'codec', wire: WireType.varint },
  3: { name: 'block_length', wire: WireType.varint },
  4: { name: 'content_type', wire: WireType.bytes },
  5: { name: 'create_time', wire: WireType.varint },
  6: { name: 'create_time_deltas', wire: WireType.bytes },
  7: { name: 'flags', wire: WireType.bytes },
  8: { name: 'key_hashes', wire: WireType.bytes },
  9: { name: 'key_lengths', wire: WireType.bytes },
  10: { name: 'keys', wire: WireType.bytes },
  14: { name: 'due_times', wire: WireType.bytes },
  15: { name: 'block', wire: WireType.bytes },
  17: { name: 'stream_states', wire: WireType.bytes },
}

const EMPTY = new Uint8Array(0)

/**
 * A record set's metadata and keys, without its decoded values. All byte fields share memory with the encoded record
 * set.
 */
export class RecordSetIndex {
  readonly count: number
  readonly codec: FrameCodec
  /** Size of the value block before compression. */
  readonly blockLength: number
  /** The content type of records that do not specify their own. */
  readonly contentType: string
  /** The block with the records' values and headers as it was received, still compressed with `codec`. */
  readonly block: Uint8Array
  /** The concatenated keys of all records. */
  readonly keys: Uint8Array
  /** The hash of each record's key, or null if no record has a key. */
  readonly keyHashes: Uint32Array | null
  readonly #flags: Uint32Array | null
  /** The byte position of each key in the concatenated record keys, and the end of the last one. */
  readonly #keyStarts: Uint32Array | null
  readonly #createTimes: Float64Array | null
  readonly #createTime: number
  readonly #dueTimes: readonly number[] | null
  readonly #streamStates: readonly Uint8Array[] | null
  /** Whether the record set has deduplication ids or releases scheduled records: see `recordSetNotes`. */
  readonly hasNotes: boolean
  /** Whether any record belongs to a flow: see `recordSetFlows`. */
  readonly hasFlows: boolean

  /** Call {@link recordSetIndex} instead. */
  constructor(fields: RawFields) {
    const { count } = fields
    this.count = count
    this.codec = fields.codec
    this.blockLength = fields.blockLength
    this.contentType = readText(fields.contentType, 'content_type')
    this.block = fields.block
    this.keys = fields.keys
    this.#flags = fields.flags.length === 0 ? null : readPacked(fields.flags, count, 'flags')
    this.keyHashes = readKeyHashes(fields.keyHashes, count)
    this.#keyStarts = readKeyStarts(fields, this.#flags)
    this.#createTime = fields.createTime
    this.#createTimes = readCreateTimes(fields)
    this.hasNotes = fields.hasNotes
    this.hasFlows = fields.hasFlows
    this.#dueTimes = fields.dueTimes.length === 0 ? null : readVarints(fields.dueTimes, count, 'due_times')
    this.#streamStates = readStreamStates(fields.streamStates, count)
  }

  hasKey(i: number): boolean {
    return this.#flags !== null && (this.#flags[i]! & RecordFlag.hasKey) !== 0
  }

  isTombstone(i: number): boolean {
    return this.#flags !== null && (this.#flags[i]! & RecordFlag.tombstone) !== 0
  }

  /** Key of record `i` (0 to count − 1) as a view; null if it has none. */
  key(i: number): Uint8Array | null {
    if (!this.hasKey(i) || this.#keyStarts === null) return null
    return this.keys.subarray(this.#keyStarts[i]!, this.#keyStarts[i + 1]!)
  }

  /** Calls `visit` for each keyed record with its key's byte range in `keys`. Allocates nothing. */
  eachKey(visit: (i: number, from: number, to: number) => void): void {
    const starts = this.#keyStarts
    if (starts === null) return
    for (let i = 0; i < this.count; i++) if (this.hasKey(i)) visit(i, starts[i]!, starts[i + 1]!)
  }

  /** The producer's timestamp of record `i`, in milliseconds since 1970. */
  createTime(i: number): number {
    return this.#createTimes === null ? this.#createTime : this.#createTimes[i]!
  }

  /** Whether any record in the record set was scheduled. */
  get wasScheduled(): boolean {
    return this.#dueTimes !== null
  }

  /** The due time of record `i`, or undefined if it was not scheduled. */
  scheduledFor(i: number): number | undefined {
    return this.#dueTimes?.[i] || undefined
  }

  /** Whether the record set's records belong to streams. Either all do, or none. */
  get hasStreams(): boolean {
    return this.#streamStates !== null
  }

  /** A view of the encoded `StreamState` of record `i`, or undefined if it is not a stream record. */
  streamState(i: number): Uint8Array | undefined {
    return this.#streamStates?.[i]
  }

  /** Whether record `i` is a stream's lifecycle event rather than data. */
  isControl(i: number): boolean {
    return this.#streamStates !== null && this.isTombstone(i)
  }
}

/**
 * Decodes a record set's metadata and keys, without its values.
 *
 * @param bytes an encoded `RecordSet`, such as a frame's payload
 * @throws CORRUPT_BATCH naming the field, also for an unknown codec
 */
export function recordSetIndex(bytes: Uint8Array): RecordSetIndex {
  if (bytes.length > LIMITS.recordSetBytesMax) {
    throw corruptBatch('bytes', `${bytes.length} is above the limit of ${LIMITS.recordSetBytesMax} (recordSetBytesMax)`)
  }
  return new RecordSetIndex(readFields(bytes))
}

interface RawFields {
  count: number
  codec: FrameCodec
  blockLength: number
  contentType: Uint8Array
  createTime: number
  deltas: Uint8Array
  flags: Uint8Array
  keyHashes: Uint8Array
  keyLengths: Uint8Array
  keys: Uint8Array
  dueTimes: Uint8Array
  streamStates: Uint8Array
  hasNotes: boolean
  hasFlows: boolean
  block: Uint8Array
}

/** Protobuf field numbers of `append_ids` and `released`. */
const NOTES = new Set([11, 13])
/** Protobuf field numbers of `flow_names` and `flow_indexes`. */
const FLOWS = new Set([18, 19])

const STREAM_STATES = (17 << 3) | WireType.bytes

/**
 * Whether a record set holds stream records, without decoding its other fields.
 * @throws CORRUPT_BATCH
 */
export function recordSetHasStreams(bytes: Uint8Array): boolean {
  for (const reader = new WireReader(bytes); reader.at < reader.end; ) {
    const tag = reader.uint32('tag')
    if (tag === STREAM_STATES) return reader.lengthDelimited('stream_states').length > 0
    reader.skip(tag & 7)
  }
  return false
}

/**
 * Splits a record set into its top-level protobuf fields, without decoding them. A field that occurs twice is corrupt.
 */
function readFields(bytes: Uint8Array): RawFields {
  const scalars = new Float64Array(6)
  const slices: Uint8Array[] = []
  let seen = 0
  let hasNotes = false
  let hasFlows = false
  const reader = new WireReader(bytes)
  while (reader.at < reader.end) {
    const tag = reader.uint32('tag')
    const field = tag >>> 3
    const known = FIELDS[field]
    if (known === undefined) {
      if (field === 0) throw corruptBatch('tag', 'field number 0')
      hasNotes ||= NOTES.has(field)
      hasFlows ||= FLOWS.has(field)
      reader.skip(tag & 7)
      continue
    }
    if (seen & (1 << field)) throw corruptBatch(known.name, 'is repeated')
    seen |= 1 << field
    if ((tag & 7) !== known.wire) throw corruptBatch(known.name, `wire type ${tag & 7} instead of ${known.wire}`)
    if (known.wire === WireType.varint) scalars[field] = reader.varint(known.name)
    else slices[field] = reader.lengthDelimited(known.name)
  }
  return checkFields({
    count: scalars[1]!,
    codec: scalars[2]! as FrameCodec,
    blockLength: scalars[3]!,
    contentType: slices[4] ?? EMPTY,
    createTime: scalars[5]!,
    deltas: slices[6] ?? EMPTY,
    flags: slices[7] ?? EMPTY,
    keyHashes: slices[8] ?? EMPTY,
    keyLengths: slices[9] ?? EMPTY,
    keys: slices[10] ?? EMPTY,
    dueTimes: slices[14] ?? EMPTY,
    streamStates: slices[17] ?? EMPTY,
    hasNotes,
    hasFlows,
    block: slices[15] ?? EMPTY,
  })
}

function checkFields(fields: RawFields): RawFields {
  const { count, codec, blockLength, block, contentType } = fields
  if (count < 1 || count > LIMITS.recordsPerSetMax) {
    throw corruptBatch('count', `${count} is not in 1 to ${LIMITS.recordsPerSetMax} (recordsPerSetMax)`)
  }
  if (codec !== FrameCodec.none && codec !== FrameCodec.zstd) throw corruptBatch('codec', `${codec} is not known`)
  if (blockLength > LIMITS.recordSetBytesMax) {
    throw corruptBatch('block_length', `${blockLength} is above ${LIMITS.recordSetBytesMax} (recordSetBytesMax)`)
  }
  // Each record takes at least one byte of the value block, for the length of its value.
  if (blockLength < count) throw corruptBatch('block_length', `${blockLength} is too short for ${count} records`)
  if (codec === FrameCodec.none && block.length !== blockLength) {
    throw corruptBatch('block_length', `${blockLength} announced, ${block.length} bytes there`)
  }
  if (contentType.length > LIMITS.contentTypeBytesMax) {
    throw corruptBatch('content_type', `above ${LIMITS.contentTypeBytesMax} bytes (contentTypeBytesMax)`)
  }
  return fields
}

function readKeyHashes(bytes: Uint8Array, count: number): Uint32Array | null {
  if (bytes.length === 0) return null
  if (bytes.length !== count * 4) throw corruptBatch('key_hashes', `${bytes.length} bytes for ${count} records`)
  const hashes = new Uint32Array(count)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let i = 0; i < count; i++) hashes[i] = view.getUint32(i * 4, true)
  return hashes
}

/** Finds where each key of a record set starts, and checks that key flags, hashes, lengths and bytes are consistent. */
function readKeyStarts(fields: RawFields, flags: Uint32Array | null): Uint32Array | null {
  const { count, keyLengths, keyHashes, keys } = fields
  const anyKey = flags?.some(flag => (flag & RecordFlag.hasKey) !== 0) ?? false
  const present = keyLengths.length > 0
  if (present !== anyKey) throw corruptBatch('key_lengths', anyKey ? 'missing' : 'there, but no record has a key')
  if (keyHashes.length > 0 !== anyKey) throw corruptBatch('key_hashes', anyKey ? 'missing' : 'there without a key')
  if (!present) {
    if (keys.length > 0) throw corruptBatch('keys', 'there, but no record has a key')
    return null
  }
  const lengths = readPacked(keyLengths, count, 'key_lengths')
  const starts = new Uint32Array(count + 1)
  let at = 0
  for (let i = 0; i < count; i++) {
    const length = lengths[i]!
    if (length > LIMITS.keyBytesMax) throw corruptBatch('key_lengths', `${length} is above ${LIMITS.keyBytesMax}`)
    if (length > 0 && (flags![i]! & RecordFlag.hasKey) === 0) throw corruptBatch('flags', `record ${i} has a key`)
    at += length
    starts[i + 1] = at
  }
  if (at !== keys.length) throw corruptBatch('keys', `${keys.length} bytes, the lengths add up to ${at}`)
  return starts
}

function readStreamStates(bytes: Uint8Array, count: number): readonly Uint8Array[] | null {
  if (bytes.length === 0) return null
  const reader = new WireReader(bytes)
  const states = Array.from({ length: count }, () => reader.lengthDelimited('stream_states'))
  if (reader.at !== reader.end) throw corruptBatch('stream_states', `has more than ${count} items`)
  return states
}

function readCreateTimes(fields: RawFields): Float64Array | null {
  checkTime(fields.createTime, 'create_time')
  if (fields.deltas.length === 0) return null
  const times = readSigned(fields.deltas, fields.count, 'create_time_deltas')
  let time = fields.createTime
  for (let i = 0; i < fields.count; i++) {
    time += times[i]!
    checkTime(time, 'create_time_deltas')
    times[i] = time
  }
  return times
}

function checkTime(time: number, field: string): void {
  if (!(time >= 0 && time <= CREATE_TIME_MAX)) throw corruptBatch(field, `${time} is no time since 1970`)
}
