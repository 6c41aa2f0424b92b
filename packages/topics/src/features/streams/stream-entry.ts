/** Gathers the records of many streams into the record set of one entry. */
import { type EncodedRecordSet, LIMITS, RecordSetBuilder } from '@millrace/record'
import { headersOf, type StreamRecord } from './stream-change.ts'
import { encodeStreamState } from './stream-state.ts'

/** Maximum overhead of a record beyond its key, value and stream state. */
const RECORD_BYTES = 96 + 3 * LIMITS.contentTypeBytesMax
/** Stream operations share an entry only up to this size. A single operation may fill a whole record set. */
const SHARED_BYTES_MAX = 524_288

/** Entries are built synchronously, so all partitions share one builder. */
const builder = new RecordSetBuilder()

export class StreamEntry {
  readonly #first: number
  readonly #nowMs: number

  /** @param first the offset of the entry's first record */
  constructor(first: number, nowMs: number) {
    this.#first = first
    this.#nowMs = nowMs
    builder.clear()
  }

  get nextOffset(): number {
    return this.#first + builder.count
  }

  /**
   * Adds all records or none.
   * @returns false if they do not fit, which never happens in an empty entry
   */
  add(key: Uint8Array, records: readonly StreamRecord[]): boolean {
    const first = this.nextOffset
    const hasOthers = builder.count > 0
    const contentBytes = records.reduce((sum, { value }) => sum + (value?.length ?? 0) + key.length + RECORD_BYTES, 0)
    // The size estimate omits each record's stream metadata, which fits into the margin between this limit and the
    // maximum size of a record set.
    if (hasOthers && records.length > 0 && builder.byteLength + contentBytes > SHARED_BYTES_MAX) return false
    for (const [at, record] of records.entries()) {
      const { value, contentType, note } = record
      const input = { key, value, contentType, headers: headersOf(record), createTime: this.#nowMs }
      builder.addToStream(input, encodeStreamState(note, first + at))
    }
    return true
  }

  /** Undefined if the entry has no records. */
  build(): EncodedRecordSet | undefined {
    return builder.count === 0 ? undefined : builder.build()
  }
}
