/**
 * Searches one key index table. Its fence pointers and Bloom filter are in memory; pages are read on demand and
 * verified each time.
 */
import { firstWhere } from '@millrace/record'
import { WORK_SIZES } from '../../base/work-sizes.ts'
import { HashFilter } from './hash-filter.ts'
import type { KeyStore } from './key-store.ts'
import {
  checksum,
  decodeTrailer,
  type EntryRun,
  entriesIn,
  isIntact,
  pageWords,
  RUN_PAGES,
  type TableRange,
  TRAILER_WORDS,
  type Trailer,
  tableName,
  tableTag,
} from './table-format.ts'

/** A key index table is corrupt, and must be rebuilt from the log. */
export class DamagedTable extends Error {}

/** Transient resource errors, which do not indicate a damaged file. */
const TRANSIENT_ERRORS: ReadonlySet<unknown> = new Set(['EMFILE', 'ENFILE', 'ENOMEM', 'EAGAIN'])

export interface TableFile extends TableRange {
  readonly store: Pick<KeyStore, 'seed' | 'read'>
  readonly group: number
}

/** The position of an entry in a key index table. `at` may be the end of the page. */
interface EntryPosition {
  readonly page: number
  readonly words: Uint32Array
  readonly at: number
}

export class KeyTable implements TableRange {
  readonly first: number
  readonly end: number
  readonly trailer: Trailer
  readonly #file: TableFile
  readonly #tag: number
  /** Hash of the first entry in each page of the key index table. */
  readonly #fences: Uint32Array
  readonly #filter: HashFilter

  private constructor(file: TableFile, tag: number, trailer: Trailer, lists: Uint32Array) {
    this.first = file.first
    this.end = file.end
    this.trailer = trailer
    this.#file = file
    this.#tag = tag
    this.#fences = lists.slice(0, trailer.pages)
    this.#filter = HashFilter.of(lists.slice(trailer.pages))
  }

  /** @throws DamagedTable if the key index table is corrupt or was written with another hash seed */
  static async open(file: TableFile, bytes: number): Promise<KeyTable> {
    const tag = tableTag(file.store.seed, file.group, file)
    const listsEnd = bytes / 4 - TRAILER_WORDS
    if (!Number.isInteger(listsEnd) || listsEnd < 0) throw damaged(file, 'is cut')
    const trailer = decodeTrailer(await readWords(file, listsEnd, TRAILER_WORDS), tag)
    if (trailer === undefined) throw damaged(file, 'has no valid trailer')
    const { pages, filterWords, listsChecksum } = trailer
    if (pages * pageWords() + pages + filterWords !== listsEnd)
      throw damaged(file, 'has another size than its trailer says')
    const lists = await readWords(file, pages * pageWords(), pages + filterWords)
    if (checksum(lists, tag, pages) !== listsChecksum) throw damaged(file, 'has a damaged filter')
    return new KeyTable(file, tag, trailer, lists)
  }

  get memoryBytes(): number {
    return this.#fences.byteLength + this.#filter.words.byteLength
  }

  /** Returns false only if no record in the key index table has the hash. */
  mayHave(hash: number): boolean {
    return this.trailer.pages > 0 && this.#filter.has(hash)
  }

  /** @returns the newest offset in [from, below) with this key hash, or −1 */
  async newest(hash: number, from: number, below: number): Promise<number> {
    // If a key index entry precedes the searched position, it is on the page that `#seek` returns, so no earlier page
    // is read.
    const { words, at } = await this.#seek(hash, Math.min(below, this.end) - this.first)
    if (at === 0 || words[at * 2 - 2] !== hash) return -1
    const offset = this.first + words[at * 2 - 1]!
    return offset >= from ? offset : -1
  }

  /** @returns the first `max` offsets in [from, below) with this key hash, ascending */
  async oldest(hash: number, from: number, below: number, max: number): Promise<readonly number[]> {
    const found: number[] = []
    let { page, words, at } = await this.#seek(hash, from - this.first)
    for (; ; at = 0) {
      for (const count = entriesIn(words); at < count; at++) {
        const offset = this.first + words[at * 2 + 1]!
        if (words[at * 2] !== hash || offset >= below || found.length === max) return found
        found.push(offset)
      }
      if (this.#fences[++page] !== hash) return found
      words = await this.#pages(page, 1)
    }
  }

  /**
   * Yields the key index table's entries in order, except those below offset `start`. No chunk is empty, and each is
   * valid until the next one is requested.
   */
  async *runs(start: number): AsyncGenerator<EntryRun, undefined> {
    const size = pageWords()
    const hashes = new Uint32Array((RUN_PAGES * size) / 2)
    const offsets = new Uint32Array(hashes.length)
    for (let page = 0; page < this.#fences.length; page += RUN_PAGES) {
      const words = await this.#pages(page, Math.min(RUN_PAGES, this.#fences.length - page))
      let count = 0
      for (let begin = 0; begin < words.length; begin += size) {
        const end = begin + entriesIn(words.subarray(begin, begin + size)) * 2
        for (let i = begin; i < end; i += 2) {
          if (this.first + words[i + 1]! < start) continue
          hashes[count] = words[i]!
          offsets[count++] = words[i + 1]!
        }
      }
      if (count > 0) yield { hashes, offsets, count }
    }
  }

  /**
   * Binary search for the first key index entry at or after (hash, offset). If that entry begins a page, the result may
   * point just past the end of the previous page.
   */
  async #seek(hash: number, offset: number): Promise<EntryPosition> {
    const isBefore = (words: Uint32Array, at: number): boolean =>
      words[at * 2]! < hash || (words[at * 2] === hash && words[at * 2 + 1]! < offset)
    // The key index page before the first one that starts with the hash may contain the hash too.
    let low = Math.max(0, firstWhere(0, this.#fences.length, page => this.#fences[page]! >= hash) - 1)
    let high = firstWhere(0, this.#fences.length, page => this.#fences[page]! > hash)
    while (high - low > 1) {
      const middle = (low + high) >>> 1
      if (isBefore(await this.#pages(middle, 1), 0)) low = middle
      else high = middle
    }
    const words = await this.#pages(low, 1)
    return { page: low, words, at: firstWhere(0, entriesIn(words), at => !isBefore(words, at)) }
  }

  /** @throws DamagedTable if a page of the key index table fails its checksum, or has an impossible count */
  async #pages(first: number, count: number): Promise<Uint32Array> {
    const size = pageWords()
    const words = await readWords(this.#file, first * size, count * size)
    for (let page = 0; page < count; page++) {
      const content = words.subarray(page * size, (page + 1) * size)
      if (!isIntact(content, this.#tag, first + page) || entriesIn(content) > WORK_SIZES.keyPageEntries)
        throw damaged(this.#file, `has a damaged page, ${first + page}`)
    }
    return words
  }
}

/**
 * Reads from a key index table.
 * @throws DamagedTable, unless the error is transient
 */
async function readWords(file: TableFile, at: number, count: number): Promise<Uint32Array> {
  try {
    const bytes = await file.store.read(file.group, tableName(file), at * 4, count * 4)
    const aligned = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes)
    return new Uint32Array(aligned.buffer, aligned.byteOffset, count)
  } catch (error) {
    if (TRANSIENT_ERRORS.has((error as NodeJS.ErrnoException).code)) throw error
    throw damaged(file, `cannot be read: ${String(error)}`)
  }
}

function damaged(range: TableRange, what: string): DamagedTable {
  return new DamagedTable(`table ${tableName(range)} ${what}`)
}
