/** Gathers the records of many streams into the record set of one entry. */
import { type EncodedRecordSet, LIMITS, RecordSetBuilder } from '@millrace/record'
import { headersOf, type StreamRecord } from './stream-change.ts'
import { encodeStreamState } from './stream-state.ts'

/** What a record takes beside its key, value and state, at most. */
const RECORD_BYTES = 96 + 3 * LIMITS.contentTypeBytesMax
/** Others share an entry only up to this size. One change alone may fill a record set. */
const SHARED_BYTES_MAX = 524_288

/** Entries are built in one go, so all partitions share the memory. */
const builder = new RecordSetBuilder()

export class StreamEntry {
  readonly #first: number
  readonly #nowMs: number

  /** @param first the offset that its first record gets */
  constructor(first: number, nowMs: number) {
    this.#first = first
    this.#nowMs = nowMs
    builder.clear()
  }

  get nextOffset(): number {
    return this.#first + builder.count
  }

  /** @returns false if they do not fit, which is never so in an empty entry. Then none of them is added */
  add(key: Uint8Array, records: readonly StreamRecord[]): boolean {
    const first = this.nextOffset
    const hasOthers = builder.count > 0
    const contentBytes = records.reduce((sum, { value }) => sum + (value?.length ?? 0) + key.length + RECORD_BYTES, 0)
    // States take less than the room that is left in a set above this size.
    if (hasOthers && records.length > 0 && builder.byteLength + contentBytes > SHARED_BYTES_MAX) return false
    for (const [at, record] of records.entries()) {
      const { value, contentType, note } = record
      const input = { key, value, contentType, headers: headersOf(record), createTime: this.#nowMs }
      builder.addToStream(input, encodeStreamState(note, first + at))
    }
    return true
  }

  /** Undefined without records. */
  build(): EncodedRecordSet | undefined {
    return builder.count === 0 ? undefined : builder.build()
  }
}
