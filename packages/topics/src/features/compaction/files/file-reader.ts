/** Reads and verifies one kept file. The directory and the key filter are loaded on first use. */

import { crc32, decodeFrame, type Frame, FrameRecords, firstWhere, nextOffsetAfter } from '@millrace/record'
import { keyHashOf } from '../../keys/key-hash.ts'
import { DamagedTable, KeyTable } from '../../keys/key-table.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'
import { DIRECTORY_ENTRY_BYTES } from './file-builder.ts'
import type { KeptStore } from './kept-store.ts'
import { fileName, KeptDamage, type KeptFile } from './manifest.ts'

/** The offsets [first, end) of a kept file cannot be read. */
export class DamagedRange extends KeptDamage {
  readonly file: KeptFile
  readonly first: number
  readonly end: number

  constructor(message: string, file: KeptFile, first: number = file.first, end: number = file.end) {
    super(message)
    this.file = file
    this.first = first
    this.end = end
  }
}

const FIELD = { endOffset: 0, endPosition: 8, newestTimestamp: 16 } as const

/** Reads one kept file. Every asynchronous method may throw {@link DamagedRange}. */
export class FileReader {
  readonly file: KeptFile
  readonly #store: Pick<KeptStore, 'read'>
  readonly #group: number
  #directory: Buffer | undefined
  #table: KeyTable | undefined

  constructor(store: Pick<KeptStore, 'read'>, group: number, file: KeptFile) {
    this.file = file
    this.#store = store
    this.#group = group
  }

  get memoryBytes(): number {
    return (this.#directory?.length ?? 0) + (this.#table?.memoryBytes ?? 0)
  }

  /** The frames from the one that covers `offset`: at least one, and about `bytesMax` bytes. They end before damage. */
  async frames(offset: number, bytesMax: number): Promise<readonly Frame[]> {
    const blocks = await this.#loadDirectory()
    const first = firstWhere(0, blocks, block => this.#field(block, 'endOffset') > offset)
    const position = first === 0 ? 0 : this.#field(first - 1, 'endPosition')
    const last = firstWhere(first, blocks - 1, block => this.#field(block + 1, 'endPosition') - position > bytesMax)
    const bytes = await this.#read(position, this.#field(last, 'endPosition') - position)
    const frames: Frame[] = []
    let next = first === 0 ? this.file.first : this.#field(first - 1, 'endOffset')
    for (let at = 0; at < bytes.length; ) {
      const frame = decodeFrame(bytes, at)
      if (typeof frame === 'string' || frame.header.baseOffset !== next || frame.header.group !== this.#group) break
      at += frame.bytes.length
      next = nextOffsetAfter(frame.header)
      if (next > offset) frames.push(frame)
    }
    if (frames.length > 0) return frames
    const message = `${fileName(this.file)} has a damaged frame`
    throw new DamagedRange(message, this.file, next, this.#field(first, 'endOffset'))
  }

  /** Number of records in the kept file from offset `from` on. */
  async countFrom(from: number): Promise<number> {
    const { first, end, records } = this.file
    if (records === end - first) return end - from
    let count = 0
    for (let offset = from; offset < end; ) {
      for (const frame of await this.frames(offset, COMPACTION_LIMITS.readBytes)) {
        const stored = new FrameRecords(frame)
        count += stored.count - stored.indexFrom(offset)
        offset = stored.end
      }
    }
    return count
  }

  /** The first record that was appended at or after `timeMs`, or the end of the file. */
  async offsetAtTime(timeMs: number): Promise<number> {
    const blocks = await this.#loadDirectory()
    let offset = this.file.first
    for (let block = 0; block < blocks && this.#field(block, 'newestTimestamp') < timeMs; block++)
      offset = this.#field(block, 'endOffset')
    while (offset < this.file.end) {
      for (const frame of await this.frames(offset, 1)) {
        const records = new FrameRecords(frame)
        for (let i = 0; i < records.count; i++) if (records.timestamp(i) >= timeMs) return records.offset(i)
        offset = records.end
      }
    }
    return offset
  }

  /**
   * Searches a kept file's key index.
   * @returns undefined if the file certainly has no record of the key
   */
  async search<T>(key: Uint8Array, search: (table: KeyTable, hash: number) => Promise<T>): Promise<T | undefined> {
    try {
      this.#table ??= await this.#openTable()
      const hash = keyHashOf(key, 0, key.length, this.file.seed)
      return this.#table.mayHave(hash) ? await search(this.#table, hash) : undefined
    } catch (error) {
      if (!(error instanceof DamagedTable)) throw error
      throw new DamagedRange(`the key table of ${fileName(this.file)} is damaged`, this.file)
    }
  }

  #openTable(): Promise<KeyTable> {
    const { first, end, seed, tablePosition, directoryPosition } = this.file
    const read = (_group: number, _name: string, at: number, length: number): Promise<Uint8Array> =>
      this.#read(tablePosition + at, length)
    return KeyTable.open({ first, end, group: this.#group, store: { seed, read } }, directoryPosition - tablePosition)
  }

  /**
   * Loads the kept file's directory of blocks.
   * @returns the number of blocks
   */
  async #loadDirectory(): Promise<number> {
    if (this.#directory === undefined) {
      const { directoryPosition, directoryCrc, bytes } = this.file
      const directory = Buffer.from(await this.#read(directoryPosition, bytes - directoryPosition))
      if (crc32(directory) !== directoryCrc || !coversFrames(directory, this.file))
        throw new DamagedRange(`the directory of ${fileName(this.file)} is damaged`, this.file)
      this.#directory = directory
    }
    return this.#directory.length / DIRECTORY_ENTRY_BYTES
  }

  #field(block: number, field: keyof typeof FIELD): number {
    return this.#directory!.readDoubleLE(block * DIRECTORY_ENTRY_BYTES + FIELD[field])
  }

  async #read(position: number, length: number): Promise<Uint8Array> {
    try {
      return await this.#store.read(this.#group, fileName(this.file), position, length)
    } catch (error) {
      throw error instanceof KeptDamage ? new DamagedRange(error.message, this.file) : error
    }
  }
}

/** Whether the blocks of a directory ascend, and end where the file's offsets and frames end. */
function coversFrames(directory: Buffer, { first, end, tablePosition }: KeptFile): boolean {
  if (directory.length % DIRECTORY_ENTRY_BYTES !== 0) return false
  let [offset, position] = [first, 0]
  for (let at = 0; at < directory.length; at += DIRECTORY_ENTRY_BYTES) {
    const endOffset = directory.readDoubleLE(at + FIELD.endOffset)
    const endPosition = directory.readDoubleLE(at + FIELD.endPosition)
    if (!Number.isInteger(endOffset) || !Number.isInteger(endPosition)) return false
    if (endOffset < offset || endPosition <= position) return false
    offset = endOffset
    position = endPosition
  }
  return offset === end && position === tablePosition
}
