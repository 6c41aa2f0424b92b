/** Handling of undecodable records in pipelines. */
import { MillraceError } from '@millrace/record'
import type { ReceivedRecord } from '../reader/received-record.ts'

/** Handles a record that cannot be decoded. Its raw data is in `keyBytes` and `valueBytes`. */
export type UndecodableHandler<T, K> = (record: ReceivedRecord<T, K>, error: MillraceError) => unknown

/**
 * Returns the error from decoding a record's key or value, or undefined on success. The record caches its decoded
 * value.
 */
export function decodingError(record: ReceivedRecord<unknown, unknown>): MillraceError | undefined {
  try {
    void record.key
    void record.value
    return undefined
  } catch (error) {
    if (isUndecodable(error)) return error
    throw error
  }
}

/**
 * Whether the error is caused by a record's data. UNSUPPORTED is not: it is a runtime limitation that affects every
 * record.
 */
export function isUndecodable(error: unknown): error is MillraceError {
  return error instanceof MillraceError && (error.code === 'UNDECODABLE' || error.code === 'CORRUPT_BATCH')
}
