/**
 * The recently stored record ids of a partition, for deduplication. Changed by committed entries only, so it is equal
 * on all replicas.
 */

import { DueQueue } from '../../base/due-queue.ts'
import { HashIndex } from '../../base/hash-index.ts'
import { HASH_BYTES } from '../../base/record-hash.ts'
import { NumberedRows, RowState } from '../../checkpoints/numbered-rows.ts'
import type { StateEntry } from '../../checkpoints/state-store.ts'

/** The position of the first record with a given id. */
export interface KnownId {
  readonly offset: number
  /** Leader's time of the append, milliseconds since 1970. */
  readonly timestamp: number
}

/** The first byte of the checkpoint keys of record ids. */
export const IDS_KIND = 0x49 // ASCII 'I'
const CONTENT_BYTES = HASH_BYTES + 24
/** From this feature level on, record ids expire individually instead of in insertion order. */
const OWN_END_LEVEL = 8
const RECOUNT_MS = 2_000

export class KnownIds {
  readonly #rows: NumberedRows
  readonly #byHash = new HashIndex(number => this.#rows.content(number).subarray(0, HASH_BYTES))
  /** All record ids with a lower row number are removed. */
  #first = 1
  /** The record ids by expiry time. Built on first use. */
  #ends: DueQueue | undefined
  #counted: { readonly atMs: number; readonly needed: number } | undefined

  /** @param entries from a checkpoint */
  constructor(entries: readonly StateEntry[] = [], lastNumber = 0) {
    this.#rows = new NumberedRows(IDS_KIND, CONTENT_BYTES, entries, lastNumber)
    this.#first = lastNumber + 1
    this.#rows.each((number, content) => {
      this.#byHash.set(content.subarray(0, HASH_BYTES), number)
      this.#first = Math.min(this.#first, number)
    })
  }

  get size(): number {
    return this.#rows.size
  }

  /** The record ids in their stored form, for checkpoints. */
  get rows(): NumberedRows {
    return this.#rows
  }

  /** @returns undefined if the record id is unknown or has expired */
  get(hash: Uint8Array, nowMs: number): KnownId | undefined {
    const number = this.#byHash.get(hash)
    if (number === undefined) return undefined
    if (this.#endMs(number) <= nowMs) return undefined
    const content = this.#rows.content(number)
    return { offset: content.readDoubleLE(HASH_BYTES), timestamp: content.readDoubleLE(HASH_BYTES + 8) }
  }

  /**
   * Counts the record ids that would remain after expiry, which runs when the next id is added.
   *
   * @param level feature level of the entry that adds it
   */
  needed(nowMs: number, level: number): number {
    let { size } = this
    if (level >= OWN_END_LEVEL) return size - this.#endsOfAll().count(nowMs, number => this.#isLeft(number))
    for (let number = this.#first; number <= this.#rows.lastNumber; number++) {
      if (!this.#isLeft(number)) continue
      if (this.#endMs(number) > nowMs) break
      size--
    }
    return size
  }

  /**
   * The number of unexpired record ids, cached because counting visits every expired one. May be two seconds old unless
   * an id was added since.
   */
  recentlyNeeded(nowMs: number, level: number): number {
    if (this.#counted === undefined || Math.abs(nowMs - this.#counted.atMs) > RECOUNT_MS)
      this.#counted = { atMs: nowMs, needed: this.needed(nowMs, level) }
    return this.#counted.needed
  }

  /**
   * Adds a record id and removes expired ones.
   *
   * @param level feature level of the entry; below 8, ids expire in insertion order, as in older versions
   */
  add(hash: Uint8Array, { offset, timestamp }: KnownId, windowMs: number, level: number): void {
    this.#counted = undefined
    if (level >= OWN_END_LEVEL) this.#forgetEnded(timestamp)
    else this.#forgetOldest(timestamp)
    const before = this.#byHash.get(hash)
    if (before !== undefined) this.#forget(before)
    const content = Buffer.allocUnsafe(CONTENT_BYTES)
    content.set(hash, 0)
    content.writeDoubleLE(offset, HASH_BYTES)
    content.writeDoubleLE(timestamp, HASH_BYTES + 8)
    content.writeDoubleLE(timestamp + windowMs, HASH_BYTES + 16)
    const number = this.#rows.add(content, RowState.waiting)
    this.#byHash.set(hash, number)
    this.#ends?.push(timestamp + windowMs, number)
  }

  #isLeft(number: number): boolean {
    return this.#rows.state(number) !== RowState.gone
  }

  /** When the record id expires. */
  #endMs(number: number): number {
    return this.#rows.content(number).readDoubleLE(HASH_BYTES + 16)
  }

  #forgetEnded(timeMs: number): void {
    const ends = this.#endsOfAll()
    while (ends.firstMs <= timeMs) {
      const number = ends.shift()!
      if (this.#isLeft(number)) this.#forget(number)
    }
  }

  #endsOfAll(): DueQueue {
    if (this.#ends !== undefined) return this.#ends
    const ends = new DueQueue()
    this.#rows.each(number => ends.push(this.#endMs(number), number))
    this.#ends = ends
    return ends
  }

  #forgetOldest(timeMs: number): void {
    for (; this.#first <= this.#rows.lastNumber; this.#first++) {
      if (!this.#isLeft(this.#first)) continue
      if (this.#endMs(this.#first) > timeMs) return
      this.#forget(this.#first)
    }
  }

  /** Forgets a record id. Deletes it from the hash index first, because that index reads the id's stored hash. */
  #forget(number: number): void {
    this.#byHash.delete(this.#rows.content(number).subarray(0, HASH_BYTES))
    this.#rows.setState(number, RowState.gone)
  }
}
