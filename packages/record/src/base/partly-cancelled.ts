/** The error of a call that fails partway through cancelling scheduled records in batches. */
import { MillraceError } from './errors.ts'

/** @param records the number of records cancelled before the failure */
export function partlyCancelled(error: MillraceError, records: number): MillraceError {
  if (records === 0) return error
  const message = `${error.message} (cancelled so far: ${records}; call again for the others)`
  return new MillraceError(error.code, message, { cause: error, outcome: 'unknown', details: error.details })
}
