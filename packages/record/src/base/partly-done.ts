/** The errors of calls that work in steps, and fail after some steps may have taken effect. */
import { MillraceError } from './errors.ts'

/** Copies the error of a step, with the outcome `unknown` and advice for the caller. */
export function partlyDone(error: MillraceError, advice: string): MillraceError {
  const { code, message, details } = error
  return new MillraceError(code, `${message} (${advice})`, { cause: error, outcome: 'unknown', details })
}

/** @param records the number of records cancelled before the failure */
export function partlyCancelled(error: MillraceError, records: number): MillraceError {
  return records === 0 ? error : partlyDone(error, `cancelled so far: ${records}; call again for the others`)
}
