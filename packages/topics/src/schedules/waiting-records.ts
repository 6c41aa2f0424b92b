/**
 * The records of a partition that wait until they are due: for each when that is, and where its content stands in the log.
 * Changed by committed entries only, so it is equal on all replicas.
 *
 * A change of a record gives it a new number, so what was decided about the old one has no effect. A record that repeats
 * is *past* once it has come, until the leader has said when it comes next.
 */
import { InvariantError } from '../base/invariant-error.ts'
import type { StateEntry } from '../checkpoints/state-store.ts'
import { HashIndex } from './hash-index.ts'
import { NumberedRows, type RowContent, RowState } from './numbered-rows.ts'
import { HASH_BYTES } from './record-hash.ts'

/** Where the content of a record stands. */
export interface LogPlace {
  readonly index: number
  /** In the record set of the entry. */
  readonly position: number
  /** What it takes there, roughly. */
  readonly bytes: number
}

export interface WaitingRecord extends LogPlace {
  /** Of its id and key. */
  readonly hash: Uint8Array
  /** Milliseconds since 1970. For one that is past: when it came last, or since when it repeats. */
  readonly dueMs: number
  /** A checksum of how it repeats; 0: it does not. */
  readonly repetition: number
}

/** Hears what the leader has to do something about. */
export interface WaitingObserver {
  /** It comes when it is due. */
  waits(number: number, dueMs: number): void
  /** Somebody has to say when it comes next. */
  isPast(number: number): void
  /** The leader has to say which records wait. */
  interrupted(): void
}

/** The first byte of the keys in a checkpoint. */
export const WAITING_KIND = 0x57 // W
const CONTENT_BYTES = HASH_BYTES + 26

export class WaitingRecords {
  observer: WaitingObserver | undefined
  /** What the waiting records take in the log. */
  bytes = 0
  readonly #rows: NumberedRows
  readonly #byHash = new HashIndex(number => this.#rows.content(number).subarray(0, HASH_BYTES))

  /** @param entries from a checkpoint */
  constructor(entries: readonly StateEntry[] = [], lastNumber = 0) {
    this.#rows = new NumberedRows(WAITING_KIND, CONTENT_BYTES, entries, lastNumber)
    this.#rows.each((number, content, state) => {
      this.bytes += content.readUInt32LE(HASH_BYTES + 16)
      const hash = content.subarray(0, HASH_BYTES)
      // Another one may wait under the id of a record that leaves.
      if (state !== RowState.leaving || this.#byHash.get(hash) === undefined) this.#byHash.set(hash, number)
    })
  }

  get size(): number {
    return this.#rows.size
  }

  /** For checkpoints. */
  get rows(): NumberedRows {
    return this.#rows
  }

  state(number: number): RowState {
    return this.#rows.state(number)
  }

  /** A record that is not gone. */
  get(number: number): WaitingRecord {
    return decode(this.#rows.content(number))
  }

  /** As in {@link get}, without the cost of the rest. */
  dueMs(number: number): number {
    return this.#rows.content(number).readDoubleLE(HASH_BYTES)
  }

  /** The number under which a record with this hash waits, is past, or leaves. */
  find(hash: Uint8Array): number | undefined {
    return this.#byHash.get(hash)
  }

  /**
   * Replaces what waits under the same hash. A record that repeats as before keeps its next time, so that a program can
   * schedule it at every start.
   *
   * @param isPast its first time is not known yet
   */
  schedule(record: WaitingRecord, isPast: boolean): number {
    const known = this.#byHash.get(record.hash)
    const before = known === undefined || this.state(known) === RowState.leaving ? undefined : known
    if (before === undefined) return this.#add(record, isPast ? RowState.past : RowState.waiting)
    const state = this.state(before)
    const { dueMs, repetition } = this.get(before)
    this.#remove(before)
    if (record.repetition === 0 || repetition !== record.repetition)
      return this.#add(record, isPast ? RowState.past : RowState.waiting)
    return this.#add({ ...record, dueMs }, state)
  }

  /** @returns whether one waited */
  cancel(hash: Uint8Array): boolean {
    const known = this.#byHash.get(hash)
    if (known === undefined || this.state(known) === RowState.leaving) return false
    this.#remove(known)
    return true
  }

  /** Its content stands elsewhere now. One that has changed since stays as it is. */
  move(number: number, place: LogPlace): void {
    const state = this.state(number)
    if (state !== RowState.waiting && state !== RowState.past) return
    const record = this.get(number)
    this.#remove(number)
    this.#add({ ...record, ...place }, state)
  }

  /** It has come. @returns false where it did not wait: then it has come twice, or after it was cancelled */
  release(number: number): boolean {
    if (this.state(number) !== RowState.waiting) return false
    this.#hasCome(number)
    return true
  }

  /** It begins to leave for another partition. @throws InvariantError */
  leave(number: number): void {
    if (this.state(number) !== RowState.waiting) throw new InvariantError(`record ${number} leaves and does not wait`)
    this.#rows.setState(number, RowState.leaving)
  }

  /** It does not leave after all. */
  stay(number: number): void {
    this.#rows.setState(number, RowState.waiting)
    this.observer?.waits(number, this.get(number).dueMs)
  }

  /** The other partition has it. */
  left(number: number): void {
    if (this.state(number) === RowState.leaving) this.#hasCome(number)
  }

  /** @param dueMs 0: never again */
  setNext(number: number, dueMs: number): void {
    if (this.state(number) !== RowState.past) return
    const record = this.get(number)
    this.#remove(number)
    if (dueMs > 0) this.#add({ ...record, dueMs }, RowState.waiting)
  }

  /** The first entry of the log that is still needed. */
  get firstIndex(): number {
    let first = Number.POSITIVE_INFINITY
    this.#rows.each((_, content) => {
      first = Math.min(first, content.readDoubleLE(HASH_BYTES + 8))
    })
    return first
  }

  #hasCome(number: number): void {
    if (this.#rows.content(number).readUInt32LE(HASH_BYTES + 20) === 0) {
      this.#remove(number)
      return
    }
    this.#rows.setState(number, RowState.past)
    this.observer?.isPast(number)
  }

  #add(record: WaitingRecord, state: RowState): number {
    const number = this.#rows.add(encode(record), state)
    this.#byHash.set(record.hash, number)
    this.bytes += record.bytes
    if (state === RowState.past) this.observer?.isPast(number)
    else this.observer?.waits(number, record.dueMs)
    return number
  }

  #remove(number: number): void {
    const content = this.#rows.content(number)
    const hash = content.subarray(0, HASH_BYTES)
    const bytes = content.readUInt32LE(HASH_BYTES + 16)
    // Another record may wait under the id of one that has left.
    if (this.#byHash.get(hash) === number) this.#byHash.delete(hash)
    this.#rows.setState(number, RowState.gone)
    this.bytes -= bytes
  }
}

function encode({ hash, dueMs, index, bytes, repetition, position }: WaitingRecord): Uint8Array {
  const content = Buffer.allocUnsafe(CONTENT_BYTES)
  content.set(hash, 0)
  content.writeDoubleLE(dueMs, HASH_BYTES)
  content.writeDoubleLE(index, HASH_BYTES + 8)
  content.writeUInt32LE(bytes, HASH_BYTES + 16)
  content.writeUInt32LE(repetition, HASH_BYTES + 20)
  content.writeUInt16LE(position, HASH_BYTES + 24)
  return content
}

function decode(content: RowContent): WaitingRecord {
  return {
    hash: Uint8Array.from(content.subarray(0, HASH_BYTES)),
    dueMs: content.readDoubleLE(HASH_BYTES),
    index: content.readDoubleLE(HASH_BYTES + 8),
    bytes: content.readUInt32LE(HASH_BYTES + 16),
    repetition: content.readUInt32LE(HASH_BYTES + 20),
    position: content.readUInt16LE(HASH_BYTES + 24),
  }
}
