/** The receiver of the outcome of each record in an append. */
import type { MillraceError } from '@millrace/record'
import type { Appended } from './append-input.ts'

/** Receives the outcome of appended records. `index` is the record's index within its call. */
export interface AppendWaiter {
  stored(index: number, place: StoredRecord): void
  failed(index: number, error: MillraceError): void
}

export interface StoredRecord extends Appended {
  /** When a scheduled record is due, milliseconds since 1970. */
  readonly due?: number
}
