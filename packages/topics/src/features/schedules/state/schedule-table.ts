/**
 * The scheduled records of a partition, each with its due time and the log position of its content. Changed by
 * committed entries only, so it is equal on all replicas.
 *
 * A changed record gets a new row number, so commands about the old row have no effect. A recurring schedule is *past*
 * from a release until the leader has set its next occurrence.
 */

import { invariants } from '@millrace/record'
import { HashIndex } from '../../../base/hash-index.ts'
import { InvariantError } from '../../../base/invariant-error.ts'
import { HASH_BYTES } from '../../../base/record-hash.ts'
import { NumberedRows, type RowContent, type RowPage, RowState } from '../../../checkpoints/numbered-rows.ts'
import type { StateEntry } from '../../../checkpoints/state-store.ts'
import {
  afterRelease,
  afterSkip,
  isExhausted,
  type RecordPosition,
  type RuleState,
  RuleStates,
  type Scheduling,
  scheduledState,
} from './rule-states.ts'

/** The log position of a scheduled record's content. */
export interface ContentPosition {
  readonly index: number
  /** Index within the entry's record set. */
  readonly position: number
  /** The scheduled record's approximate size in the log. */
  readonly bytes: number
}

export interface ScheduleRow extends ContentPosition {
  /** The hash of the record's id and key. */
  readonly hash: Uint8Array
  /**
   * Milliseconds since 1970. While a recurring schedule awaits its next occurrence, this is its last occurrence or its
   * start.
   */
  readonly dueMs: number
  /** A checksum of the cron expression, time zone and interval; 0 if the record does not recur. */
  readonly repetition: number
  /** Present only for scheduled records with `until`, `times`, `overlap` or `atLatest`. */
  readonly ruleState?: RuleState | undefined
}

/** A page of the schedule table, with the state of its records' options, such as `times`. */
export interface SchedulePage extends RowPage {
  readonly ruleStates?: RowPage | undefined
}

/** Notifies the leader of state changes that it must act on. */
export interface ScheduleObserver {
  /** A record must be released at `dueMs`. */
  waits(number: number, dueMs: number): void
  /** A recurring schedule needs its next occurrence set. */
  isPast(number: number): void
  /** The leader must resync the scheduled records. */
  interrupted(): void
}

/** The first byte of the checkpoint keys of scheduled records. */
export const SCHEDULED_KIND = 0x57 // ASCII 'W'
const CONTENT_BYTES = HASH_BYTES + 26

export class ScheduleTable {
  observer: ScheduleObserver | undefined
  /** Total size of the scheduled records in the log. */
  bytes = 0
  readonly #rows: NumberedRows
  readonly #ruleStates: RuleStates
  readonly #byHash = new HashIndex(number => this.#rows.content(number).subarray(0, HASH_BYTES))

  /** @param entries from a checkpoint; those of other kinds are ignored */
  constructor(entries: readonly StateEntry[] = [], lastNumber = 0) {
    const own = entries.filter(({ key }) => key[0] === SCHEDULED_KIND)
    this.#rows = new NumberedRows(SCHEDULED_KIND, CONTENT_BYTES, own, lastNumber)
    this.#ruleStates = new RuleStates(entries, lastNumber)
    this.#rows.each((number, content, state) => {
      this.bytes += content.readUInt32LE(HASH_BYTES + 16)
      const hash = content.subarray(0, HASH_BYTES)
      // If a record that is being forwarded shares its id with a newer scheduled record, a lookup by id must find the
      // newer one.
      if (state !== RowState.leaving || this.#byHash.get(hash) === undefined) this.#byHash.set(hash, number)
    })
  }

  get size(): number {
    return this.#rows.size
  }

  get rows(): NumberedRows {
    return this.#rows
  }

  /** The extra state of the scheduled records with `until`, `times`, `overlap` or `atLatest`. */
  get ruleRows(): NumberedRows {
    return this.#ruleStates.rows
  }

  /** Copies of all checkpoint entries. */
  entries(): readonly StateEntry[] {
    return [...this.#rows.entries(), ...this.ruleRows.entries()]
  }

  /** Up to `countMax` pages of the schedule table from `first` on, for a resync. */
  pagesFrom(first: number, countMax: number): readonly SchedulePage[] {
    const ruleStates = new Map(this.ruleRows.pagesFrom(first, countMax).map(page => [page.page, page]))
    return this.#rows.pagesFrom(first, countMax).map(page => ({ ...page, ruleStates: ruleStates.get(page.page) }))
  }

  /**
   * Replaces the schedule table's pages [first, end) during a resync. This leaves derived state stale, so before
   * further use the table must be rebuilt from its `entries()`.
   */
  replacePages(first: number, end: number, pages: readonly SchedulePage[]): void {
    this.#rows.replacePages(first, end, pages)
    this.ruleRows.replacePages(
      first,
      end,
      pages.flatMap(({ ruleStates }) => ruleStates ?? []),
    )
  }

  state(number: number): RowState {
    return this.#rows.state(number)
  }

  /** Decodes the state of a scheduled record, which must not have been removed. */
  get(number: number): ScheduleRow {
    return decode(this.#rows.content(number), this.#ruleStates.get(number))
  }

  /** Reads a scheduled record's due time without decoding its other fields. */
  dueMs(number: number): number {
    return this.#rows.content(number).readDoubleLE(HASH_BYTES)
  }

  /** The row number of the scheduled record with this hash, if any. */
  find(hash: Uint8Array): number | undefined {
    return this.#byHash.get(hash)
  }

  /**
   * Schedules a record, replacing any with the same hash. An unchanged recurring schedule keeps its next occurrence and
   * its count, so that an application can schedule it at every start.
   *
   * @param isPast whether the leader has yet to compute the first occurrence
   */
  schedule(record: ScheduleRow, isPast: boolean, scheduling: Scheduling): void {
    const known = this.#byHash.get(record.hash)
    const replaced = known === undefined || this.state(known) === RowState.leaving ? undefined : known
    const before = replaced === undefined ? undefined : { ...this.get(replaced), state: this.state(replaced) }
    if (replaced !== undefined) this.#remove(replaced)
    const hasSameRecurrence = record.repetition !== 0 && before?.repetition === record.repetition
    const ruleState = scheduledState(scheduling, before?.ruleState, record.repetition !== 0, hasSameRecurrence)
    const state = hasSameRecurrence ? before.state : isPast ? RowState.past : RowState.waiting
    const dueMs = Math.min((hasSameRecurrence ? before : record).dueMs, ruleState?.latestMs ?? Number.POSITIVE_INFINITY)
    if (state === RowState.past) this.#add({ ...record, dueMs, ruleState }, state)
    // The schedule's maximum number of releases may have changed, so the leader must recompute the next occurrence.
    else if (hasSameRecurrence && (isExhausted(before.ruleState) || isExhausted(ruleState)))
      this.#add({ ...record, dueMs: scheduling.timeMs, ruleState }, RowState.past)
    else if (dueMs <= (scheduling.rules?.untilMs ?? dueMs)) this.#add({ ...record, dueMs, ruleState }, state)
  }

  /** @returns whether a scheduled record was cancelled */
  cancel(hash: Uint8Array): boolean {
    const known = this.#byHash.get(hash)
    if (known === undefined || this.state(known) === RowState.leaving) return false
    this.#remove(known)
    return true
  }

  /**
   * Updates a scheduled record's log position after its content was copied forward ahead of a trim. Does nothing if the
   * record has changed since.
   */
  move(number: number, place: ContentPosition): void {
    const state = this.state(number)
    if (state !== RowState.waiting && state !== RowState.past) return
    const record = this.get(number)
    this.#remove(number)
    this.#add({ ...record, ...place }, state)
  }

  /**
   * Marks the record as released.
   * @returns false if it was not scheduled, which means a duplicate release or one after a cancellation
   */
  release(number: number, offset: number): boolean {
    if (this.state(number) !== RowState.waiting) return false
    this.#markReleased(number, { offset })
    return true
  }

  /** Skips one occurrence of a recurring schedule. Does nothing if the record has changed since. */
  skip(number: number): void {
    if (this.state(number) === RowState.waiting) this.#pass(number, afterSkip(this.#ruleStates.get(number)))
  }

  /**
   * Starts forwarding the record to another partition.
   * @throws InvariantError if it is not scheduled
   */
  leave(number: number): void {
    if (this.state(number) !== RowState.waiting)
      throw new InvariantError(`record ${number} is forwarded but not scheduled`)
    this.#rows.setState(number, RowState.leaving)
  }

  /** Reverts a record that was being forwarded to the scheduled state. */
  stay(number: number): void {
    this.#rows.setState(number, RowState.waiting)
    this.observer?.waits(number, this.get(number).dueMs)
  }

  /**
   * Completes the forwarding of a record.
   * @param place its position in the target partition, if known
   */
  left(number: number, place: RecordPosition | undefined): void {
    if (this.state(number) === RowState.leaving) this.#markReleased(number, place)
  }

  /** @param dueMs 0 ends the recurring schedule */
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

  #markReleased(number: number, place: RecordPosition | undefined): void {
    if (this.#rows.content(number).readUInt32LE(HASH_BYTES + 20) === 0) {
      this.#remove(number)
      return
    }
    const ruleState = this.#ruleStates.get(number)
    if (ruleState !== undefined) {
      this.#pass(number, afterRelease(ruleState, place))
      return
    }
    this.#rows.setState(number, RowState.past)
    this.observer?.isPast(number)
  }

  /**
   * Makes a recurring schedule await its next occurrence, with updated counters. The schedule table's rows are
   * immutable, so it gets a new one.
   */
  #pass(number: number, ruleState: RuleState | undefined): void {
    const record = this.get(number)
    this.#remove(number)
    // Do not re-add the schedule if a newer one took its id while it was being forwarded to another partition.
    if (this.find(record.hash) === undefined) this.#add({ ...record, ruleState }, RowState.past)
  }

  #add(record: ScheduleRow, state: RowState): void {
    const number = this.#rows.add(encode(record), state)
    this.#ruleStates.add(record.ruleState)
    this.#byHash.set(record.hash, number)
    this.bytes += record.bytes
    if (state === RowState.past) this.observer?.isPast(number)
    else this.observer?.waits(number, record.dueMs)
  }

  #remove(number: number): void {
    const content = this.#rows.content(number)
    const hash = content.subarray(0, HASH_BYTES)
    const bytes = content.readUInt32LE(HASH_BYTES + 16)
    // Keep the id's lookup entry if it points to a newer record, scheduled under the same id while this one was being
    // forwarded.
    if (this.#byHash.get(hash) === number) this.#byHash.delete(hash)
    this.#rows.setState(number, RowState.gone)
    this.#ruleStates.remove(number)
    this.bytes -= bytes
    invariants?.check(this.bytes >= 0, 'a scheduled record is removed once', { number })
  }
}

function encode({ hash, dueMs, index, bytes, repetition, position }: ScheduleRow): Uint8Array {
  const content = Buffer.allocUnsafe(CONTENT_BYTES)
  content.set(hash, 0)
  content.writeDoubleLE(dueMs, HASH_BYTES)
  content.writeDoubleLE(index, HASH_BYTES + 8)
  content.writeUInt32LE(bytes, HASH_BYTES + 16)
  content.writeUInt32LE(repetition, HASH_BYTES + 20)
  content.writeUInt16LE(position, HASH_BYTES + 24)
  return content
}

function decode(content: RowContent, ruleState: RuleState | undefined): ScheduleRow {
  return {
    hash: Uint8Array.from(content.subarray(0, HASH_BYTES)),
    dueMs: content.readDoubleLE(HASH_BYTES),
    index: content.readDoubleLE(HASH_BYTES + 8),
    bytes: content.readUInt32LE(HASH_BYTES + 16),
    repetition: content.readUInt32LE(HASH_BYTES + 20),
    position: content.readUInt16LE(HASH_BYTES + 24),
    ruleState,
  }
}
