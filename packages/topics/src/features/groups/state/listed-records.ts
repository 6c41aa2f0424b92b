/** The records of a group that wait for another attempt or are parked, by offset, with a count for each key. */
import { NO_LOCK } from '../tables/consumer-limits.ts'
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
}

/** Whether the record is parked, and that parking has no dead letter yet. */
export function lacksLetter({ dueMs, hasLetter }: ListedRecord): boolean {
  return dueMs === undefined && hasLetter !== true
}

export class ListedRecords {
  readonly #records = new Map<number, ListedRecord>()
  readonly #countOfKey = new Map<number, number>()

  get all(): ReadonlyMap<number, ListedRecord> {
    return this.#records
  }

  countOf(key: number): number {
    return this.#countOfKey.get(key) ?? 0
  }

  set(offset: number, record: ListedRecord): void {
    this.#count(this.#records.get(offset), -1)
    this.#count(record, 1)
    this.#records.set(offset, record)
  }

  delete(offset: number): boolean {
    this.#count(this.#records.get(offset), -1)
    return this.#records.delete(offset)
  }

  clear(): void {
    this.#records.clear()
    this.#countOfKey.clear()
  }

  #count(record: ListedRecord | undefined, step: 1 | -1): void {
    const key = record?.key ?? record?.lock ?? NO_LOCK
    if (key === NO_LOCK) return
    const count = this.countOf(key) + step
    if (count === 0) this.#countOfKey.delete(key)
    else this.#countOfKey.set(key, count)
  }
}
