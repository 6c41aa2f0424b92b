/** Packs the records that a fold keeps into sparse frames, and the frames into files. Frames cover every offset exactly once. */

import {
  type Frame,
  nextOffsetAfter,
  type RecordInput,
  RecordSetBuilder,
  sealSparseFrame,
  withKafkaCompression,
} from '@millrace/record'
import type { HashSeed } from '../../keys/key-hash.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { type BuiltFile, FileBuilder } from '../files/file-builder.ts'

export interface KeptRecord {
  readonly offset: number
  readonly timestamp: number
  readonly data: RecordInput
  readonly streamState: Uint8Array | undefined
  /** Whether the record is a tombstone that a later fold may remove. */
  readonly expires: boolean
  /** A frame is compressed if one of its records was. */
  readonly wasCompressed: boolean
  /** The compression codec that a Kafka producer used for the record; 0 for none. */
  readonly kafkaCompression: number
}

class PendingFrame {
  readonly offsets: number[] = []
  readonly timestamps: number[] = []
  tombstones = 0
  isCompressed = false
  kafkaCompression = 0
}

export class FoldOutput {
  readonly #group: number
  readonly #seed: HashSeed
  readonly #set = new RecordSetBuilder({ bytesMax: COMPACTION_LIMITS.frameBytes, anyTimes: true })
  readonly #streamSet = new RecordSetBuilder()
  readonly #fullFiles: FileBuilder[] = []
  #file: FileBuilder | undefined
  #pending = new PendingFrame()
  /** The first offset that the fold's output frames do not cover yet. */
  #next: number

  constructor(group: number, seed: HashSeed, start: number) {
    this.#group = group
    this.#seed = seed
    this.#next = start
  }

  add({ offset, timestamp, data, expires, wasCompressed, kafkaCompression }: KeptRecord): void {
    if (offset - this.#next >= COMPACTION_LIMITS.frameOffsets) this.#coverUpTo(offset, timestamp)
    if (!this.#set.add(data)) {
      this.#seal(this.#pending.offsets.at(-1)! + 1, timestamp)
      this.#set.add(data)
    }
    const pending = this.#pending
    pending.offsets.push(offset)
    pending.timestamps.push(timestamp)
    pending.isCompressed ||= wasCompressed
    pending.kafkaCompression ||= kafkaCompression
    if (expires) pending.tombstones++
  }

  /**
   * Writes the surviving stream records of one frame as a frame of their own, because they cannot share a record set
   * with other records.
   */
  addStreams(records: readonly KeptRecord[], from: number, end: number): void {
    if (records.length === 0) return
    const { timestamp } = records[0]!
    this.#coverUpTo(from, timestamp)
    for (const { data, streamState } of records) this.#streamSet.addToStream(data, streamState!)
    const offsets = records.map(({ offset }) => offset)
    const timestamps = offsets.map(() => timestamp)
    const set = this.#streamSet.build()
    this.#addFrame(
      sealSparseFrame({ group: this.#group, first: this.#next, end, timestamp, offsets, timestamps, set }),
      0,
    )
  }

  /** Adds a frame to the kept file unchanged. */
  addWhole(frame: Frame, tombstones: number): void {
    this.#coverUpTo(frame.header.baseOffset, frame.header.timestamp)
    // Copy the bytes: a view would keep all frames of the same read in memory.
    this.#addFrame({ header: frame.header, bytes: new Uint8Array(frame.bytes) }, tombstones)
  }

  /**
   * Ends the last kept file at `end`.
   * @param timestamp used for the empty frames that cover the offsets after the last record
   */
  finish(end: number, timestamp: number): void {
    this.#coverUpTo(end, timestamp)
    this.#endFile()
  }

  /** The kept files that were completed since the last call. */
  takeFiles(): Promise<BuiltFile[]> {
    return Promise.all(this.#fullFiles.splice(0).map(file => file.finish()))
  }

  #coverUpTo(end: number, timestamp: number): void {
    while (this.#next < end) this.#seal(Math.min(end, this.#next + COMPACTION_LIMITS.frameOffsets), timestamp)
  }

  #seal(end: number, timestamp: number): void {
    const { offsets, timestamps, tombstones, isCompressed, kafkaCompression } = this.#pending
    let set = offsets.length === 0 ? undefined : this.#set.build(isCompressed ? 'zstd' : 'none')
    if (set !== undefined && kafkaCompression !== 0)
      set = { ...set, bytes: withKafkaCompression(set.bytes, kafkaCompression) }
    this.#pending = new PendingFrame()
    const frame = sealSparseFrame({ group: this.#group, first: this.#next, end, timestamp, offsets, timestamps, set })
    this.#addFrame(frame, tombstones)
  }

  #addFrame(frame: Frame, tombstones: number): void {
    this.#file ??= new FileBuilder(this.#group, this.#seed, frame.header.baseOffset)
    this.#file.add(frame)
    this.#file.tombstones += tombstones
    this.#next = nextOffsetAfter(frame.header)
    if (this.#file.isFull) this.#endFile()
  }

  #endFile(): void {
    if (this.#file !== undefined) this.#fullFiles.push(this.#file)
    this.#file = undefined
  }
}
