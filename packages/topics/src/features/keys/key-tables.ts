/**
 * The key index tables of one partition: loads them at startup, adds and merges them, and removes those below the log's
 * first offset.
 *
 * Invariant: the tables are contiguous, and the first one starts no later than the log.
 */
import type { KeyStore } from './key-store.ts'
import { DamagedTable, KeyTable } from './key-table.ts'
import { type EntryRun, encodeTable, type NewTable, rangeOf, tableName, tableTag } from './table-format.ts'
import { mergeable, mergedRuns } from './table-merge.ts'

export interface KeyTablesOptions {
  readonly store: KeyStore
  readonly group: number
  /** The first offset that the log has on this node. It never goes back, not even with a restart. */
  readonly logFirst: () => number
  /** Called when a key index table could not be written, merged or removed. The operation is retried later. */
  readonly onProblem: (error: unknown) => void
}

export class KeyTables {
  readonly #options: KeyTablesOptions
  #all: readonly KeyTable[]
  #tidying: Promise<void> | undefined
  #isClosed = false

  private constructor(options: KeyTablesOptions, all: readonly KeyTable[]) {
    this.#options = options
    this.#all = all
  }

  /**
   * Loads the contiguous key index tables and deletes all other files.
   *
   * @param isOfLog whether the log has the table's last frame, whose chain value covers all earlier frames
   */
  static async open(options: KeyTablesOptions, isOfLog: (table: KeyTable) => Promise<boolean>): Promise<KeyTables> {
    const { store, group, logFirst } = options
    const files = await store.list(group)
    const ranges = [...files.keys()].flatMap(name => rangeOf(name) ?? [])
    // If key index tables have the same start, prefer the longest: a crash may have left both a merged table and its
    // inputs.
    ranges.sort((a, b) => a.first - b.first || b.end - a.end)
    const tables: KeyTable[] = []
    for (const range of ranges) {
      const last = tables.at(-1)
      const joins = last === undefined ? range.first <= logFirst() && range.end > logFirst() : range.first === last.end
      if (!joins) continue
      try {
        tables.push(await KeyTable.open({ store, group, ...range }, files.get(tableName(range))!))
      } catch (error) {
        if (!(error instanceof DamagedTable)) throw error
      }
    }
    while (tables.length > 0 && !(await isOfLog(tables.at(-1)!))) tables.pop()
    const kept = new Set(tables.map(tableName))
    for (const name of files.keys()) if (!kept.has(name)) await store.remove(group, name)
    return new KeyTables(options, tables)
  }

  /** The key index tables, oldest first. The array is replaced, never mutated. */
  get all(): readonly KeyTable[] {
    return this.#all
  }

  /** Writes the next key index table. Calls must not overlap. */
  async add(table: NewTable, entries: EntryRun): Promise<void> {
    const added = await this.#write(table, [entries])
    this.#all = [...this.#all, added]
    this.tidy()
  }

  /** Starts any due removals and merges of key index tables. New tables may be added meanwhile. */
  tidy(): void {
    if (this.#isClosed) return
    this.#tidying ??= this.#tidy()
      .catch((error: unknown) => {
        if (!this.#isClosed) this.#options.onProblem(error)
      })
      .finally(() => {
        this.#tidying = undefined
      })
  }

  /** Aborts a running merge of key index tables and prevents new ones. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#tidying
  }

  async #tidy(): Promise<void> {
    while (!this.#isClosed) {
      const start = this.#options.logFirst()
      const old = this.#all.filter(({ end }) => end <= start)
      const parts = mergeable(this.#all)
      if (old.length > 0) await this.#replace(old, [])
      else if (parts.length > 0) await this.#replace(parts, [await this.#merge(parts, start)])
      else return
    }
  }

  #merge(parts: readonly KeyTable[], start: number): Promise<KeyTable> {
    const { end, trailer } = parts.at(-1)!
    const hashesMax = parts.reduce((sum, part) => sum + part.trailer.hashes, 0)
    const table = { first: parts[0]!.first, end, chain: trailer.chain, level: trailer.level + 1, hashesMax }
    return this.#write(table, this.#untilClosed(mergedRuns(parts, start)))
  }

  async *#untilClosed(runs: AsyncIterable<EntryRun>): AsyncGenerator<EntryRun> {
    for await (const run of runs) {
      if (this.#isClosed) throw new Error('the index is closed')
      yield run
    }
  }

  async #write(table: NewTable, runs: AsyncIterable<EntryRun> | Iterable<EntryRun>): Promise<KeyTable> {
    const { store, group } = this.#options
    const parts = encodeTable(table, tableTag(store.seed, group, table), runs)
    const bytes = await store.write(group, tableName(table), parts)
    return await KeyTable.open({ store, group, first: table.first, end: table.end }, bytes).catch((cause: Error) => {
      // The table just written is unreadable. Throw a plain error so as not to trigger a rebuild: the key index is
      // complete without this table, and a rebuild would fail the same way.
      throw new Error(`${cause.message}, just after it was written`, { cause })
    })
  }

  async #replace(old: readonly KeyTable[], added: readonly KeyTable[]): Promise<void> {
    const { store, group } = this.#options
    this.#all = this.#all.toSpliced(this.#all.indexOf(old[0]!), old.length, ...added)
    for (const table of old) await store.remove(group, tableName(table))
  }
}
