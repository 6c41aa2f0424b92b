/**
 * The records that a consumer group's window has passed although they are neither settled nor listed, with their key hashes.
 * Part of the replicated state. The table grows only at its end.
 */
import type { OffsetSpan } from '@millrace/proto'
import { firstWhere } from '@millrace/record'
import { MEMORY_SIZES } from '../../../memory/memory-sizes.ts'
import { CONSUMER_LIMITS } from './consumer-limits.ts'

/** Records in ascending order, and the key hash of each. */
export interface KeyedOffsets {
  readonly offsets: readonly number[]
  readonly keys: readonly number[]
}

/** The records among {@link CONSUMER_LIMITS.deferredRowOffsets} consecutive offsets. It is one checkpoint entry, and never empty. */
interface Row {
  /** The row's lowest possible offset. */
  readonly base: number
  /** `(offset - base) * KEYS + key` of each record, ascending. One array of doubles takes 8 bytes a record. */
  readonly items: number[]
}

const KEYS = 2 ** 32

export class DeferredRecords {
  readonly #rows: Row[] = []
  #size = 0
  /** The bases of the rows that have changed since the last checkpoint. Undefined if none has, as in most groups. */
  #changed: Set<number> | undefined

  /** @param rows from a checkpoint, in any order */
  constructor(rows: readonly KeyedOffsets[] = []) {
    for (const { offsets, keys } of rows.toSorted((a, b) => a.offsets[0]! - b.offsets[0]!))
      for (const [i, offset] of offsets.entries()) this.push(offset, keys[i]!)
    this.#changed = undefined
  }

  get size(): number {
    return this.#size
  }

  /** Memory used by the table, and by a leader's queues for its records. */
  get bytes(): number {
    return this.#size * MEMORY_SIZES.deferredRecord + this.#rows.length * MEMORY_SIZES.deferredRow
  }

  get first(): number | undefined {
    return this.#size === 0 ? undefined : offsetAt(this.#rows[0]!, 0)
  }

  /** The bases of all rows. */
  bases(): readonly number[] {
    return this.#rows.map(({ base }) => base)
  }

  /** Undefined if the row has no records. */
  row(base: number): KeyedOffsets | undefined {
    const row = this.#rows[this.#rowFrom(base)]
    return row?.base === base ? slice(row, 0, row.items.length) : undefined
  }

  has(offset: number): boolean {
    return this.firstFrom(offset) === offset
  }

  /** The first record at or after the offset. */
  firstFrom(offset: number): number | undefined {
    const [row, at] = this.#find(offset)
    return row && offsetAt(row, at)
  }

  /** At most `countMax` records from the offset on. They belong to one row, so there may be more after fewer. */
  from(offset: number, countMax: number): KeyedOffsets {
    const [row, at] = this.#find(offset)
    return row === undefined ? { offsets: [], keys: [] } : slice(row, at, Math.min(row.items.length, at + countMax))
  }

  /** The first offset at or after this one that is not in the table. */
  firstMissing(from: number): number {
    for (let offset = from; ; ) {
      const [row, at] = this.#find(offset)
      if (row === undefined || offsetAt(row, at) !== offset) return offset
      const first = offset
      offset += firstWhere(at, row.items.length, i => offsetAt(row, i) > first + i - at) - at
    }
  }

  countBelow(offset: number): number {
    let count = this.#size
    for (let at = this.#rows.length - 1, last = this.#rowFrom(offset); at >= last; at--) {
      const row = this.#rows[at]!
      count -= row.items.length - (at === last ? indexFrom(row, offset) : 0)
    }
    return count
  }

  /** The highest `countMax` runs of consecutive records below `end`, ascending. */
  lastRuns(end: number, countMax: number): readonly OffsetSpan[] {
    const runs: [from: number, to: number][] = []
    for (let at = Math.min(this.#rowFrom(end), this.#rows.length - 1); at >= 0; at--) {
      const row = this.#rows[at]!
      for (let i = indexFrom(row, end) - 1; i >= 0; i--) {
        const offset = offsetAt(row, i)
        const run = runs.at(-1)
        if (run?.[0] === offset + 1) run[0] = offset
        else if (runs.length < countMax) runs.push([offset, offset + 1])
        else return runs.reverse()
      }
    }
    return runs.reverse()
  }

  /** @param offset above all records of the table */
  push(offset: number, key: number): void {
    const base = offset - (offset % CONSUMER_LIMITS.deferredRowOffsets)
    const item = (offset - base) * KEYS + key
    const last = this.#rows.at(-1)
    if (last?.base === base) last.items.push(item)
    else this.#rows.push({ base, items: [item] })
    this.#size++
    this.#markChanged(base)
  }

  /** Removes the records in [from, to). */
  delete(from: number, to: number): void {
    const rows = this.#rows
    const first = this.#rowFrom(from)
    let end = first
    for (; end < rows.length && rows[end]!.base < to; end++) {
      const row = rows[end]!
      const at = indexFrom(row, from)
      const count = indexFrom(row, to) - at
      if (count === 0) continue
      if (count === row.items.length) row.items.length = 0
      else row.items.splice(at, count)
      this.#size -= count
      this.#markChanged(row.base)
    }
    // Only the first and the last of these rows can have records left.
    const left = rows.slice(first, end).filter(({ items }) => items.length > 0)
    if (left.length < end - first) rows.splice(first, end - first, ...left)
  }

  /** The bases of the rows that were changed or removed since the last call. */
  takeChanged(): ReadonlySet<number> {
    const changed = this.#changed ?? new Set<number>()
    this.#changed = undefined
    return changed
  }

  /** The row and index of the first record at or after the offset. */
  #find(offset: number): readonly [Row | undefined, number] {
    const at = this.#rowFrom(offset)
    const row = this.#rows[at]
    const index = row === undefined ? 0 : indexFrom(row, offset)
    return row === undefined || index < row.items.length ? [row, index] : [this.#rows[at + 1], 0]
  }

  /** The index of the first row that can have this offset or later ones. */
  #rowFrom(offset: number): number {
    const rows = this.#rows
    return firstWhere(0, rows.length, at => rows[at]!.base + CONSUMER_LIMITS.deferredRowOffsets > offset)
  }

  #markChanged(base: number): void {
    this.#changed ??= new Set()
    this.#changed.add(base)
  }
}

function offsetAt({ base, items }: Row, index: number): number {
  return base + Math.floor(items[index]! / KEYS)
}

function indexFrom({ base, items }: Row, offset: number): number {
  const lowest = (offset - base) * KEYS
  return firstWhere(0, items.length, i => items[i]! >= lowest)
}

function slice({ base, items }: Row, from: number, to: number): KeyedOffsets {
  const some = items.slice(from, to)
  return { offsets: some.map(item => base + Math.floor(item / KEYS)), keys: some.map(item => item % KEYS) }
}
