/** Builds one kept file in memory: frames, a key table, and a directory of blocks. Layout: docs/internals/compaction.md. */

import { createHash } from 'node:crypto'
import { crc32, type Frame, FrameRecords } from '@millrace/record'
import { isErasure } from '../../../partition/frame-marks.ts'
import { type HashSeed, keyHashOf } from '../../keys/key-hash.ts'
import { KeyMemtable } from '../../keys/key-memtable.ts'
import { encodeTable, tableTag } from '../../keys/table-format.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import type { KeptFile } from './manifest.ts'
import { readableIndex } from './readable-index.ts'

export interface BuiltFile {
  readonly file: KeptFile
  readonly bytes: Uint8Array
}

/** A directory entry has three doubles: the block's end offset, its end position, and its newest timestamp. */
export const DIRECTORY_ENTRY_BYTES = 24
/** The time span of a kept file is divided into this many steps, which retention expires one by one. */
const AGE_STEPS = 16
/** The memory that a record takes while a kept file is built, beside its frame. */
const RECORD_BYTES = 32

export class FileBuilder {
  tombstones = 0
  readonly #group: number
  readonly #seed: HashSeed
  readonly #first: number
  readonly #parts: Uint8Array[] = []
  readonly #keys: KeyMemtable
  readonly #directory: number[] = []
  /** The records whose timestamp is higher than that of all earlier records. */
  readonly #newer: { readonly offset: number; readonly timestamp: number }[] = []
  #records = 0
  #end: number
  #position = 0
  #newestInBlock = 0
  /**
   * The last frame's timestamp, which dates a kept file without records. Retention assumes that no earlier record is
   * newer.
   */
  #lastTimestamp = 0
  #firstErasure: number | undefined

  constructor(group: number, seed: HashSeed, first: number) {
    this.#group = group
    this.#seed = seed
    this.#first = first
    this.#end = first
    this.#keys = new KeyMemtable(first)
  }

  get isFull(): boolean {
    const { fileBytes, frameOffsets } = COMPACTION_LIMITS
    return this.#position + RECORD_BYTES * this.#records >= fileBytes || this.#end - this.#first >= frameOffsets
  }

  /** Adds a frame to the kept file, without copying its bytes. The frame must begin where the previous one ends. */
  add(frame: Frame): void {
    const records = new FrameRecords(frame)
    const index = readableIndex(records)
    index?.eachKey((i, from, to) => this.#keys.add(keyHashOf(index.keys, from, to, this.#seed), records.offset(i)))
    for (let i = 0; i < records.count; i++) {
      const timestamp = records.timestamp(i)
      if (timestamp > (this.#newer.at(-1)?.timestamp ?? -1)) this.#newer.push({ offset: records.offset(i), timestamp })
      this.#newestInBlock = Math.max(this.#newestInBlock, timestamp)
    }
    this.#records += records.count
    this.#end = records.end
    if (isErasure(frame.header)) this.#firstErasure ??= records.first
    this.#lastTimestamp = frame.header.timestamp
    this.#append(frame.bytes)
    if (this.#blockBytes >= COMPACTION_LIMITS.frameBytes / 2) this.#endBlock()
  }

  async finish(): Promise<BuiltFile> {
    if (this.#blockBytes > 0) this.#endBlock()
    const range = { first: this.#first, end: this.#end }
    const tablePosition = this.#position
    const { count } = this.#keys
    const table = { ...range, chain: 0, level: 0, hashesMax: count }
    const tag = tableTag(this.#seed, this.#group, range)
    for await (const part of encodeTable(table, tag, [{ ...this.#keys.sorted(), count }]))
      this.#append(Buffer.from(part))
    const directoryPosition = this.#position
    const directory = Buffer.alloc(8 * this.#directory.length)
    for (const [i, value] of this.#directory.entries()) directory.writeDoubleLE(value, 8 * i)
    const bytes = Buffer.concat([...this.#parts, directory])
    const file: KeptFile = {
      ...range,
      records: this.#records,
      tombstones: this.tombstones,
      ...(this.#firstErasure !== undefined && { firstErasure: this.#firstErasure }),
      ages: this.#ages(),
      seed: this.#seed,
      tablePosition,
      directoryPosition,
      directoryCrc: crc32(directory),
      bytes: bytes.length,
      sha256: createHash('sha256').update(bytes).digest('hex'),
    }
    return { file, bytes }
  }

  get #blockBytes(): number {
    return this.#position - (this.#directory.at(-2) ?? 0)
  }

  #append(bytes: Uint8Array): void {
    this.#parts.push(bytes)
    this.#position += bytes.length
  }

  #endBlock(): void {
    this.#directory.push(this.#end, this.#position, this.#newestInBlock)
    this.#newestInBlock = 0
  }

  /**
   * Splits a kept file into offset ranges by age, for retention. Each fold adds records to the last file, so that file
   * would never expire as a whole.
   */
  #ages(): KeptFile['ages'] {
    let stepStart = this.#newer[0]?.timestamp ?? this.#lastTimestamp
    let newest = stepStart
    const stepMs = ((this.#newer.at(-1)?.timestamp ?? stepStart) - stepStart) / AGE_STEPS
    const ages: (readonly [number, number])[] = []
    for (const { offset, timestamp } of this.#newer) {
      if (timestamp > stepStart + stepMs) {
        ages.push([offset, newest])
        stepStart = timestamp
      }
      newest = timestamp
    }
    return [...ages, [this.#end, newest]]
  }
}
