/** The records of a group that wait for another attempt or are parked, by offset, with a count for each key. */
import { NO_LOCK } from './consumer-limits.ts'

export class ListedRecords<R extends { readonly lock: number; readonly key?: number | undefined }> {
  readonly #records = new Map<number, R>()
  readonly #countOfKey = new Map<number, number>()

  get all(): ReadonlyMap<number, R> {
    return this.#records
  }

  countOf(key: number): number {
    return this.#countOfKey.get(key) ?? 0
  }

  set(offset: number, record: R): void {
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

  #count(record: R | undefined, step: 1 | -1): void {
    const key = record?.key ?? record?.lock ?? NO_LOCK
    if (key === NO_LOCK) return
    const count = this.countOf(key) + step
    if (count === 0) this.#countOfKey.delete(key)
    else this.#countOfKey.set(key, count)
  }
}
