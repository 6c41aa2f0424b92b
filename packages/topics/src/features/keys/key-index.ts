/**
 * Maps key hashes to candidate offsets in one partition. It is not replicated, and can be rebuilt from the log. The
 * newest records are indexed in memory, and older ones in tables. Hashes may collide, so callers compare keys.
 *
 * Invariants:
 * - Each record with a key below `next` has an entry: in memory from `memoryFirst` on, in a table before that.
 * - Tables hold committed records only.
 */
import { type Frame, framePayload, invariants, MillraceError, nextOffsetAfter, recordSetIndex } from '@millrace/record'
import { type HashSeed, keyHashOf } from './key-hash.ts'
import { KeyMemtable } from './key-memtable.ts'
import type { KeyTable } from './key-table.ts'
import type { KeyTables } from './key-tables.ts'

/** The memtable is flushed after at most this many log bytes, because they must be reread after a crash. */
const MEMTABLE_LOG_BYTES_MAX = 16 * 1_048_576
const WRITE_RETRY_MS = 5_000

export interface KeyIndexOptions {
  readonly seed: HashSeed
  /** Entry count at which the key index flushes its memtable. */
  readonly memtableEntriesMax: () => number
  readonly nowMs: () => number
  /** Called when a key index table could not be written. Its entries stay in memory, and the write is retried. */
  readonly onProblem: (error: unknown) => void
}

/** An immutable memtable. It stays in memory after its flush, because most conditions refer to recent records. */
interface Sealed {
  readonly keys: KeyMemtable
  readonly end: number
  readonly chain: number
  isWritten: boolean
}

export class KeyIndex {
  /** Number of memtables that were filled since the key index was opened. */
  filledTables = 0
  readonly #tables: KeyTables
  readonly #options: KeyIndexOptions
  #sealed: Sealed | undefined
  #memtable: KeyMemtable
  #next: number
  #committed: number
  /** The chain value of the last committed frame. */
  #chain = 0
  #writing: Promise<void> | undefined
  #writeNotBeforeMs = Number.NEGATIVE_INFINITY

  /** @param logFirst the offset at which the key index begins if it has no tables yet */
  constructor(tables: KeyTables, logFirst: number, options: KeyIndexOptions) {
    this.#tables = tables
    this.#options = options
    this.#next = tables.all.at(-1)?.end ?? logFirst
    this.#committed = this.#next
    this.#memtable = new KeyMemtable(this.#next)
  }

  /** The first offset that is not indexed. */
  get next(): number {
    return this.#next
  }

  /** Records below this offset are committed. Those from here up to `next` are this leader's in-flight appends. */
  get committed(): number {
    return this.#committed
  }

  get memoryBytes(): number {
    const entries = this.#memtable.memoryBytes + (this.#sealed?.keys.memoryBytes ?? 0)
    return this.#tables.all.reduce((sum, { memoryBytes }) => sum + memoryBytes, entries)
  }

  /** Indexes the record set that begins at `next`, before it is committed. */
  accept(payload: Uint8Array, count: number): void {
    const memtable = this.#memtable
    const first = this.#next
    const { seed } = this.#options
    try {
      const set = recordSetIndex(payload)
      if (set.count === count)
        set.eachKey((i, from, to) => memtable.add(keyHashOf(set.keys, from, to, seed), first + i))
    } catch (error) {
      // An undecodable record set has no keys to index. It must not stop the replica.
      if (!(error instanceof MillraceError)) throw error
    }
    this.#next += count
  }

  /**
   * Marks the frame at `committed` as committed, and indexes it unless `accept` already has.
   *
   * @param visit called with each of the frame's key hashes
   */
  commit(frame: Frame, visit?: (hash: number) => void): void {
    const { header } = frame
    if (this.#next === this.#committed) this.accept(framePayload(frame), header.recordCount)
    this.#committed = nextOffsetAfter(header)
    this.#chain = header.chain
    if (visit !== undefined) this.#memtable.each(header.baseOffset, this.#committed, visit)
    this.#memtable.logBytes += frame.bytes.length
    const { count, logBytes } = this.#memtable
    const entriesMax = invariants?.sometimes('tables of keys are tiny') ? 8 : this.#options.memtableEntriesMax()
    if (count >= entriesMax || logBytes >= MEMTABLE_LOG_BYTES_MAX) this.#startWriting()
  }

  /** Forgets the records that are not committed. */
  takeBack(): void {
    this.#memtable.truncate(this.#committed)
    this.#next = this.#committed
  }

  /** Skips committed records that cannot be read. */
  skipTo(offset: number): void {
    this.#committed = offset
    this.#next = offset
  }

  /** Returns false only if no record from `from` on has the hash. Does no I/O. */
  mayHave(hash: number, from: number): boolean {
    const below = Number.POSITIVE_INFINITY
    return this.#newestInMemory(hash, from, below) >= 0 || this.#tablesWith(hash, from, below).length > 0
  }

  /** Whether the in-memory key index has the record at `offset` under this hash. */
  hasInMemory(hash: number, offset: number): boolean {
    return this.#newestInMemory(hash, offset, offset + 1) >= 0
  }

  /**
   * @returns the newest offset in [from, below) with this key hash, or −1
   * @throws DamagedTable
   */
  newest(hash: number, from: number, below: number): Promise<number> {
    return this.#search(async () => {
      const memtable = this.#newestInMemory(hash, from, below)
      if (memtable >= 0) return memtable
      for (const table of this.#tablesWith(hash, from, below).toReversed()) {
        const offset = await table.newest(hash, from, below)
        if (offset >= 0) return offset
      }
      return -1
    })
  }

  /**
   * @returns the first `max` offsets in [from, below) with this key hash, ascending
   * @throws DamagedTable
   */
  oldest(hash: number, from: number, below: number, max: number): Promise<readonly number[]> {
    return this.#search(async () => {
      // Search the memtables before the first await, because they may be flushed meanwhile.
      const memtable = [this.#sealed?.keys, this.#memtable].flatMap(keys => keys?.oldest(hash, from, below, max) ?? [])
      const found: number[] = []
      // A merged key index table may overlap the offsets that the memtables cover.
      const end = Math.min(below, this.#memoryFirst)
      for (const table of this.#tablesWith(hash, from, end)) {
        if (found.length < max) found.push(...(await table.oldest(hash, from, end, max - found.length)))
      }
      return [...found, ...memtable].slice(0, max)
    })
  }

  /** Removes obsolete key index tables. Must be called when the log was trimmed. */
  tidy(): void {
    this.#tables.tidy()
  }

  /** @param isKept whether to flush the memtable, so that the next start need not read the log */
  async close(isKept: boolean): Promise<void> {
    await this.#tables.close()
    await this.#writing
    const isWritten = this.#sealed?.isWritten ?? true
    if (isKept && isWritten && this.#committed > this.#memtable.first) await this.#write(this.#seal())
  }

  get #memoryFirst(): number {
    return (this.#sealed?.keys ?? this.#memtable).first
  }

  #newestInMemory(hash: number, from: number, below: number): number {
    const memtable = this.#memtable.newest(hash, from, below)
    return memtable >= 0 ? memtable : (this.#sealed?.keys.newest(hash, from, below) ?? -1)
  }

  /**
   * The key index tables that may have the hash in an offset range and that the memtables do not cover, oldest first.
   */
  #tablesWith(hash: number, from: number, below: number): readonly KeyTable[] {
    const end = Math.min(below, this.#memoryFirst)
    if (from >= end) return []
    return this.#tables.all.filter(table => table.end > from && table.first < end && table.mayHave(hash))
  }

  /** Retries a search that failed because a merge removed a key index table meanwhile. */
  async #search<T>(search: () => Promise<T>): Promise<T> {
    for (;;) {
      const tables = this.#tables.all
      try {
        return await search()
      } catch (error) {
        if (tables === this.#tables.all) throw error
      }
    }
  }

  #startWriting(): void {
    if (this.#writing !== undefined || this.#options.nowMs() < this.#writeNotBeforeMs) return
    this.#writing = this.#write(this.#sealed?.isWritten === false ? this.#sealed : this.#seal()).finally(() => {
      this.#writing = undefined
    })
  }

  /** Seals the memtable. Uncommitted entries move to the new one. */
  #seal(): Sealed {
    this.filledTables++
    const keys = this.#memtable
    const end = this.#committed
    // Size the new memtable like the old one, assuming a similar load.
    this.#memtable = new KeyMemtable(end, 2 ** Math.floor(Math.log2(Math.max(64, keys.count))))
    keys.each(end, Number.POSITIVE_INFINITY, (hash, offset) => this.#memtable.add(hash, offset))
    keys.truncate(end)
    this.#sealed = { keys, end, chain: this.#chain, isWritten: false }
    return this.#sealed
  }

  async #write(sealed: Sealed): Promise<void> {
    const { keys, end, chain } = sealed
    try {
      const table = { first: keys.first, end, chain, level: 0, hashesMax: keys.count }
      await this.#tables.add(table, { ...keys.sorted(), count: keys.count })
      sealed.isWritten = true
    } catch (error) {
      this.#writeNotBeforeMs = this.#options.nowMs() + WRITE_RETRY_MS
      this.#options.onProblem(error)
    }
  }
}
