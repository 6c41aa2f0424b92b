/**
 * Stores scheduled records or record ids as fixed-size rows with ascending numbers. Holds a million rows with little
 * memory and small checkpoints.
 *
 * 256 numbers share a page, which is stored verbatim as one checkpoint entry. Rows are immutable. Their two-bit states
 * are stored separately, 8,192 per entry, so that a state change writes little. A page is compacted when half of its
 * rows are removed.
 *
 * Invariant: the content depends only on the calls of `add` and `setState`, so replicas with equal logs write equal
 * entries.
 */
import { InvariantError } from '../base/invariant-error.ts'
import { WORK_SIZES } from '../base/work-sizes.ts'
import type { StateEntry } from './state-store.ts'

export const RowState = { gone: 0, waiting: 1, past: 2, leaving: 3 } as const
export type RowState = (typeof RowState)[keyof typeof RowState]

const PAGE = 0x70 // ASCII 'p'
const STATES = 0x73 // ASCII 's'
const KEY_BYTES = 10

/** A page of the schedule table in the form that a resync replicates. */
export interface RowPage {
  readonly page: number
  readonly rows: Uint8Array
  readonly states: Uint8Array
}

/**
 * The subset of `Buffer` needed to read stored scheduled records and record ids. Published types must not refer to
 * Node's types.
 */
export interface RowContent extends Uint8Array {
  readDoubleLE(offset: number): number
  readUInt32LE(offset: number): number
  readUInt16LE(offset: number): number
}

interface Page {
  bytes: Buffer
  /** Number of scheduled records or record ids in this page, including removed ones. */
  rows: number
  live: number
}

interface Block {
  /** The two-bit state of each scheduled record or record id in this block. */
  readonly bits: Uint8Array
  live: number
}

export class NumberedRows {
  /** Number of scheduled records or record ids that are not removed. */
  size = 0
  readonly #kind: number
  /** Bytes per stored scheduled record or record id, including a prefix with the low byte of its row number. */
  readonly #rowBytes: number
  readonly #pages = new Map<number, Page>()
  readonly #blocks = new Map<number, Block>()
  #lastNumber: number
  /** Keys of entries that have changed since the last checkpoint. */
  #changed = new Set<number>()

  /**
   * @param kind the first byte of the checkpoint keys
   * @param entries from a checkpoint, together with `lastNumber`
   */
  constructor(kind: number, contentBytes: number, entries: readonly StateEntry[] = [], lastNumber = 0) {
    this.#kind = kind
    this.#rowBytes = contentBytes + 1
    this.#lastNumber = lastNumber
    for (const { key, value } of entries) {
      const id = Number(Buffer.from(key.buffer, key.byteOffset, key.length).readBigUInt64BE(2))
      if (key[1] === STATES) this.#blocks.set(id, { bits: Uint8Array.from(value), live: 0 })
      else this.#pages.set(id, { bytes: Buffer.from(value), rows: value.length / this.#rowBytes, live: 0 })
    }
    this.each(number => {
      this.#pages.get(pageOf(number))!.live++
      this.#blocks.get(blockOf(number))!.live++
      this.size++
    })
  }

  /** The last row number assigned to a scheduled record or record id, or 0. */
  get lastNumber(): number {
    return this.#lastNumber
  }

  skipNumber(): void {
    this.#lastNumber++
  }

  /**
   * Stores a scheduled record or record id.
   * @returns its row number
   */
  add(content: Uint8Array, state: RowState): number {
    const number = ++this.#lastNumber
    const id = pageOf(number)
    let page = this.#pages.get(id)
    if (page === undefined) {
      page = { bytes: Buffer.alloc(8 * this.#rowBytes), rows: 0, live: 0 }
      this.#pages.set(id, page)
    }
    const at = page.rows * this.#rowBytes
    if (at === page.bytes.length) {
      const grown = Buffer.alloc(Math.min(WORK_SIZES.pageRows * this.#rowBytes, at * 2))
      page.bytes.copy(grown)
      page.bytes = grown
    }
    page.bytes[at] = number % WORK_SIZES.pageRows
    page.bytes.set(content, at + 1)
    page.rows++
    page.live++
    this.size++
    this.#changed.add(pageKey(id))
    this.#block(number).live++
    this.#write(number, state)
    return number
  }

  state(number: number): RowState {
    const bits = this.#blocks.get(blockOf(number))?.bits[(number % WORK_SIZES.blockRows) >>> 2] ?? 0
    return ((bits >>> ((number & 3) * 2)) & 3) as RowState
  }

  /** Changes the state of a scheduled record or record id, which must not have been removed. */
  setState(number: number, state: RowState): void {
    this.#write(number, state)
    if (state !== RowState.gone) return
    this.size--
    const block = blockOf(number)
    if (--this.#blocks.get(block)!.live === 0) this.#blocks.delete(block)
    const id = pageOf(number)
    const page = this.#pages.get(id)!
    page.live--
    const isFull = this.#lastNumber >= (id + 1) * WORK_SIZES.pageRows - 1
    if (page.live === 0) this.#pages.delete(id)
    else if (isFull && page.live * 2 <= page.rows) this.#pages.set(id, this.#compact(id, page))
    else return
    this.#changed.add(pageKey(id))
  }

  /**
   * The stored bytes of a scheduled record or record id, not copied.
   * @throws InvariantError if they are missing
   */
  content(number: number): RowContent {
    const page = this.#pages.get(pageOf(number))
    const at = page === undefined ? -1 : this.#find(page, number % WORK_SIZES.pageRows)
    if (page === undefined || at < 0) throw new InvariantError(`row ${number} is not there`)
    return page.bytes.subarray(at + 1, at + this.#rowBytes)
  }

  /**
   * Visits the remaining scheduled records or record ids in insertion order.
   * @param visit must not retain `content`
   */
  each(visit: (number: number, content: RowContent, state: RowState) => void): void {
    for (const id of [...this.#pages.keys()].sort((a, b) => a - b)) {
      const { bytes, rows } = this.#pages.get(id)!
      for (let at = 0; at < rows * this.#rowBytes; at += this.#rowBytes) {
        const number = id * WORK_SIZES.pageRows + bytes[at]!
        const state = this.state(number)
        if (state !== RowState.gone) visit(number, bytes.subarray(at + 1, at + this.#rowBytes), state)
      }
    }
  }

  /** The row numbers of up to `countMax` scheduled records or record ids that follow `number` and are not removed. */
  after(number: number, countMax: number): readonly number[] {
    const found: number[] = []
    for (let next = number + 1; next <= this.#lastNumber && found.length < countMax; next++) {
      if (!this.#blocks.has(blockOf(next))) next = (blockOf(next) + 1) * WORK_SIZES.blockRows - 1
      else if (this.state(next) !== RowState.gone) found.push(next)
    }
    return found
  }

  /** Up to `countMax` pages of the schedule table from `first` on, for a resync. */
  pagesFrom(first: number, countMax: number): readonly RowPage[] {
    const ids = [...this.#pages.keys()].filter(id => id >= first).sort((a, b) => a - b)
    return ids.slice(0, countMax).map(page => {
      const { bytes, rows } = this.#pages.get(page)!
      const at = ((page * WORK_SIZES.pageRows) % WORK_SIZES.blockRows) / 4
      const states = this.#blocks.get(blockOf(page * WORK_SIZES.pageRows))!.bits.slice(at, at + WORK_SIZES.pageRows / 4)
      return { page, rows: Uint8Array.from(bytes.subarray(0, rows * this.#rowBytes)), states }
    })
  }

  /** Replaces the schedule table's pages [first, end) by those from a resync. */
  replacePages(first: number, end: number, pages: readonly RowPage[]): void {
    for (const number of this.#numbersOf(first, end)) this.setState(number, RowState.gone)
    for (const { page, rows, states } of pages) {
      const live = rows.length / this.#rowBytes
      this.#pages.set(page, { bytes: Buffer.from(rows), rows: live, live: 0 })
      this.#changed.add(pageKey(page))
      for (let slot = 0; slot < WORK_SIZES.pageRows; slot++) {
        const state = ((states[slot >>> 2]! >>> ((slot & 3) * 2)) & 3) as RowState
        if (state === RowState.gone) continue
        const number = page * WORK_SIZES.pageRows + slot
        this.#write(number, state)
        this.#block(number).live++
        this.#pages.get(page)!.live++
        this.size++
      }
    }
  }

  #numbersOf(first: number, end: number): readonly number[] {
    const numbers: number[] = []
    for (const [id, { bytes, rows }] of this.#pages) {
      if (id < first || id >= end) continue
      for (let at = 0; at < rows * this.#rowBytes; at += this.#rowBytes) {
        const number = id * WORK_SIZES.pageRows + bytes[at]!
        if (this.state(number) !== RowState.gone) numbers.push(number)
      }
    }
    return numbers
  }

  /** Copies of all checkpoint entries. */
  entries(): readonly StateEntry[] {
    const keys = [...Array.from(this.#pages.keys(), pageKey), ...Array.from(this.#blocks.keys(), blockKey)]
    return keys.map(key => this.#entry(key)!)
  }

  /** How many entries the next checkpoint has to write. */
  get changes(): number {
    return this.#changed.size
  }

  takeChanges(): { readonly puts: StateEntry[]; readonly deletes: Uint8Array[]; retain(): void } {
    const changed = this.#changed
    this.#changed = new Set()
    const puts: StateEntry[] = []
    const deletes: Uint8Array[] = []
    for (const key of changed) {
      const entry = this.#entry(key)
      if (entry === undefined) deletes.push(this.#keyBytes(key))
      else puts.push(entry)
    }
    const retain = (): void => {
      for (const key of changed) this.#changed.add(key)
    }
    return { puts, deletes, retain }
  }

  #write(number: number, state: RowState): void {
    const { bits } = this.#block(number)
    const at = (number % WORK_SIZES.blockRows) >>> 2
    const shift = (number & 3) * 2
    bits[at] = (bits[at]! & ~(3 << shift)) | (state << shift)
    this.#changed.add(blockKey(blockOf(number)))
  }

  #block(number: number): Block {
    const id = blockOf(number)
    let block = this.#blocks.get(id)
    if (block === undefined) {
      block = { bits: new Uint8Array(WORK_SIZES.blockRows / 4), live: 0 }
      this.#blocks.set(id, block)
    }
    return block
  }

  /**
   * Finds a scheduled record or record id in a page of at most 256 rows, by its row number within the page.
   * @returns its byte position in the page, or −1
   */
  #find({ bytes, rows }: Page, slot: number): number {
    let low = 0
    let high = rows - 1
    while (low <= high) {
      const middle = (low + high) >>> 1
      const found = bytes[middle * this.#rowBytes]!
      if (found === slot) return middle * this.#rowBytes
      if (found < slot) low = middle + 1
      else high = middle - 1
    }
    return -1
  }

  #compact(id: number, { bytes, rows, live }: Page): Page {
    const kept = Buffer.alloc(live * this.#rowBytes)
    let end = 0
    for (let at = 0; at < rows * this.#rowBytes; at += this.#rowBytes) {
      if (this.state(id * WORK_SIZES.pageRows + bytes[at]!) === RowState.gone) continue
      end += bytes.copy(kept, end, at, at + this.#rowBytes)
    }
    return { bytes: kept, rows: live, live }
  }

  #entry(key: number): StateEntry | undefined {
    const id = Math.floor(key / 2)
    if (key % 2 === 1) {
      const block = this.#blocks.get(id)
      return block && { key: this.#keyBytes(key), value: Uint8Array.from(block.bits) }
    }
    const page = this.#pages.get(id)
    return (
      page && { key: this.#keyBytes(key), value: Uint8Array.from(page.bytes.subarray(0, page.rows * this.#rowBytes)) }
    )
  }

  #keyBytes(key: number): Uint8Array {
    const bytes = Buffer.alloc(KEY_BYTES)
    bytes[0] = this.#kind
    bytes[1] = key % 2 === 1 ? STATES : PAGE
    bytes.writeBigUInt64BE(BigInt(Math.floor(key / 2)), 2)
    return bytes
  }
}

function pageOf(number: number): number {
  return Math.floor(number / WORK_SIZES.pageRows)
}

function blockOf(number: number): number {
  return Math.floor(number / WORK_SIZES.blockRows)
}

/**
 * A table of scheduled records or record ids has two kinds of checkpoint entries: row data and row status. One set
 * tracks the changes of both, under even and odd numbers.
 */
function pageKey(id: number): number {
  return id * 2
}

function blockKey(id: number): number {
  return id * 2 + 1
}
