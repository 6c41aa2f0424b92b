/** The records of a group that wait for another attempt or are parked, by offset, with a count for each key. */
import { NO_LOCK } from '../tables/consumer-limits.ts'
import { BlockingRecords } from './blocking-records.ts'
import type { OpenRecord } from './hand-out-records.ts'
import type { KeyMarks } from './key-marks.ts'

export interface ListedRecord extends OpenRecord, KeyMarks {
  /** When the record may be redelivered; undefined if it is parked. */
  readonly dueMs: number | undefined
  readonly waitMs: number
  readonly error: string
  /** When the record was parked. Absent if it is not parked or the time was not stored. */
  readonly parkedMs?: number | undefined
  /** Whether this parking needs no further dead letter. The next parking lists the record again, without it. */
  readonly hasLetter?: boolean
  /** Whether the record is parked, and blocks the later records of its key. */
  readonly blocksKey?: boolean
}

/** Whether the record is parked, and that parking has no dead letter yet. */
export function lacksLetter({ dueMs, hasLetter }: ListedRecord): boolean {
  return dueMs === undefined && hasLetter !== true
}

/** In ascending order. */
export function parkedOffsets(listed: ReadonlyMap<number, ListedRecord> = new Map()): readonly number[] {
  return [...listed].flatMap(([offset, { dueMs }]) => (dueMs === undefined ? [offset] : [])).sort((a, b) => a - b)
}

export class ListedRecords {
  readonly blocking: BlockingRecords = new BlockingRecords()
  readonly #records = new Map<number, ListedRecord>()
  readonly #countOfKey = new Map<number, number>()

  get all(): ReadonlyMap<number, ListedRecord> {
    return this.#records
  }

  countOf(key: number): number {
    return this.#countOfKey.get(key) ?? 0
  }

  set(offset: number, record: ListedRecord): void {
    const before = this.#records.get(offset)
    this.#count(before, -1)
    this.#count(record, 1)
    const wasBlocking = before?.blocksKey === true
    const isBlocking = record.blocksKey === true
    if (isBlocking && !wasBlocking) this.blocking.add(offset, record.lock)
    if (wasBlocking && !isBlocking) this.blocking.delete(offset, before.lock)
    this.#records.set(offset, record)
  }

  delete(offset: number): boolean {
    const record = this.#records.get(offset)
    this.#count(record, -1)
    if (record?.blocksKey === true) this.blocking.delete(offset, record.lock)
    return this.#records.delete(offset)
  }

  #count(record: ListedRecord | undefined, step: 1 | -1): void {
    const key = record?.key ?? record?.lock ?? NO_LOCK
    if (key === NO_LOCK) return
    const count = this.countOf(key) + step
    if (count === 0) this.#countOfKey.delete(key)
    else this.#countOfKey.set(key, count)
  }
}
