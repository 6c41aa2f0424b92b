/**
 * Maps the records of a frame to offsets and timestamps. A frame of the log has one record for each of its offsets. A *sparse* frame
 * holds the records that compaction has kept of a range, possibly none. Of clients, only the members of consumer groups get
 * sparse frames, which the leader packs for them.
 *
 * Layout: docs/internals/compaction.md.
 */
import { firstWhere } from '../base/sorted-lists.ts'
import { type Frame, FrameCodec, FrameKind, framePayload, NO_PRODUCER, sealFrame } from './frame.ts'
import type { EncodedRecordSet } from './record-set-builder.ts'
import { RecordSetReader } from './record-set-reader.ts'
import { ByteSink, readSigned, WireReader, zigzag } from './wire.ts'

/**
 * Recognizes a frame that compaction or a hand-out has packed. No log entry has index 0, and no record set begins with a
 * zero byte.
 */
export function isSparse(frame: Frame): boolean {
  return frame.header.index === 0 && framePayload(frame)[0] === 0
}

export interface SparseRecords {
  readonly group: number
  /** The frame covers the offsets [first, end). */
  readonly first: number
  readonly end: number
  /**
   * Timestamp in the frame's header. It stands in for that of any compacted offsets at the frame's end, and is the base
   * of the records' timestamp deltas.
   */
  readonly timestamp: number
  readonly offsets: readonly number[]
  readonly timestamps: readonly number[]
  /** The records that compaction kept. Undefined if the range has none. */
  readonly set: EncodedRecordSet | undefined
}

export function sealSparseFrame({ group, first, end, timestamp, offsets, timestamps, set }: SparseRecords): Frame {
  const payload = new ByteSink()
  payload.zeros(1)
  payload.varint(offsets.length)
  writeDeltas(payload, first, offsets)
  writeDeltas(payload, timestamp, timestamps)
  if (set !== undefined) payload.append(set.bytes)
  const frame = sealFrame(
    {
      kind: FrameKind.records,
      codec: set?.codec ?? FrameCodec.none,
      recordCount: end - first,
      producerId: NO_PRODUCER,
      producerEpoch: 0,
      sequence: 0,
      payload: payload.view(),
    },
    { group, index: 0, term: 0, baseOffset: first, timestamp, previousChain: 0 },
  )
  // The frame has copied the payload, so the next frame can reuse its buffer.
  payload.clear()
  return frame
}

/**
 * A frame's records with their offsets and timestamps. In all methods, `i` is a record's index in the frame's record
 * set.
 */
export class FrameRecords {
  readonly count: number
  /** The frame covers the offsets [first, end). */
  readonly first: number
  readonly end: number
  /** The encoded record set. Empty if `count` is 0. */
  readonly setBytes: Uint8Array
  readonly #timestamp: number
  readonly #offsets: Float64Array | undefined
  readonly #timestamps: Float64Array | undefined
  #set: RecordSetReader | undefined

  constructor(frame: Frame) {
    const { baseOffset, recordCount, timestamp } = frame.header
    this.first = baseOffset
    this.end = baseOffset + recordCount
    this.count = recordCount
    this.setBytes = framePayload(frame)
    this.#timestamp = timestamp
    if (!isSparse(frame)) return
    const reader = new WireReader(this.setBytes, 1)
    this.count = reader.uint32('count')
    this.#offsets = readDeltas(reader, baseOffset, this.count)
    this.#timestamps = readDeltas(reader, timestamp, this.count)
    this.setBytes = this.setBytes.subarray(reader.at)
  }

  /** @throws MillraceError CORRUPT_BATCH if the record set is malformed or the frame has no records */
  get set(): RecordSetReader {
    this.#set ??= new RecordSetReader(this.setBytes)
    return this.#set
  }

  offset(i: number): number {
    return this.#offsets === undefined ? this.first + i : this.#offsets[i]!
  }

  /** When the leader appended the record. */
  timestamp(i: number): number {
    return this.#timestamps?.[i] ?? this.#timestamp
  }

  /** Index of the first record at or after `offset`, or `count` if there is none. */
  indexFrom(offset: number): number {
    const offsets = this.#offsets
    if (offsets === undefined) return Math.min(this.count, Math.max(0, offset - this.first))
    return firstWhere(0, this.count, i => offsets[i]! >= offset)
  }

  /** Index of the record at `offset`, or −1. */
  indexOf(offset: number): number {
    const i = this.indexFrom(offset)
    return i < this.count && this.offset(i) === offset ? i : -1
  }
}

/** When the record at `offset` was appended. An offset in a gap has the time of the next record. */
export function timestampAt(frame: Frame, offset: number): number {
  const records = new FrameRecords(frame)
  return records.timestamp(records.indexFrom(offset))
}

function writeDeltas(sink: ByteSink, origin: number, values: readonly number[]): void {
  const deltas = new ByteSink()
  for (let i = 0; i < values.length; i++) deltas.varint(zigzag(values[i]! - (i === 0 ? origin : values[i - 1]!)))
  sink.varint(deltas.length)
  sink.append(deltas.view())
}

function readDeltas(reader: WireReader, origin: number, count: number): Float64Array {
  const values = readSigned(reader.lengthDelimited('deltas'), count, 'deltas')
  for (let i = 0; i < count; i++) values[i]! += i === 0 ? origin : values[i - 1]!
  return values
}
