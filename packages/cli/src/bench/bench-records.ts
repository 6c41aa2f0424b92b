/** Records of `millrace bench`. Later runs recognise them, and so never write to or measure an application's topic. */
import { createHash } from 'node:crypto'
import { RECORD_BYTES_MIN, StampedRecords } from './stamped-records.ts'

/** Creates a generator of incompressible values that are identical in every run. */
export function benchRecords(recordBytes: number): StampedRecords {
  const template = createHash('shake256', { outputLength: recordBytes }).update('millrace bench').digest()
  return new StampedRecords(recordBytes, template)
}

/** Recognises record values written by `millrace bench`, whatever their size. */
export class BenchRecordCheck {
  readonly #bySize = new Map<number, StampedRecords>()

  isOwn(value: Uint8Array): boolean {
    if (value.length < RECORD_BYTES_MIN) return false
    let records = this.#bySize.get(value.length)
    if (records === undefined) {
      records = benchRecords(value.length)
      this.#bySize.set(value.length, records)
    }
    return records.sequenceOf(value) !== undefined
  }
}
