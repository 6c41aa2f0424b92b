/** Errors of calls that fail while nothing of the caller runs: their stack would only name this library. */
import { MillraceError } from '@millrace/record'

/** So many callers of one error get one of their own. When all appends fail at once, the rest must not take long. */
const OWN_MAX = 100

const waiting = new WeakMap<MillraceError, number>()

/**
 * Rejects with the error, or with one like it whose stack names who waits. To be given to `resolve` of the promise that
 * the caller has, unless that is settled: V8 finds the functions that await it, as long as nothing else hangs on it. Calls
 * that succeed pay nothing for it.
 */
export async function toCaller(reason: unknown): Promise<never> {
  if (!(reason instanceof MillraceError)) throw reason
  const count = (waiting.get(reason) ?? 0) + 1
  waiting.set(reason, count)
  if (count > OWN_MAX) throw reason
  // Until the promise of the caller hangs on this one.
  await undefined
  await undefined
  const error = count === 1 ? reason : copyOf(reason)
  Error.captureStackTrace?.(error, toCaller)
  throw error
}

/**
 * Remembers who calls now, for what fails long after and is not awaited by one caller: observables and workers.
 *
 * @returns what makes an error like the given one, with the stack of this moment
 */
export function callSite(): (reason: unknown) => unknown {
  const { stack = '' } = new Error()
  return reason => {
    if (!(reason instanceof MillraceError)) return reason
    const error = copyOf(reason)
    error.stack = stack.replace(/^.*/, () => String(error))
    return error
  }
}

function copyOf({ code, message, cause, ...options }: MillraceError): MillraceError {
  return new MillraceError(code, message, { ...options, cause })
}
