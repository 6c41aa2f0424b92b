/** The error of a call that cancels waiting records in portions. */
import { MillraceError } from './errors.ts'

/** @param records that were cancelled before the portion that has failed */
export function partlyCancelled(error: MillraceError, records: number): MillraceError {
  if (records === 0) return error
  const message = `${error.message} (cancelled until then: ${records}; call again for the others)`
  return new MillraceError(error.code, message, { cause: error, outcome: 'unknown', details: error.details })
}
