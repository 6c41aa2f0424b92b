/** Gives asynchronous errors a stack trace that shows the application's call instead of only SDK internals. */
import { MillraceError } from '@millrace/record'

/**
 * Maximum number of callers that get their own stack trace for one error. Bounds the cost when all appends fail
 * together.
 */
const OWN_MAX = 100

const waiting = new WeakMap<MillraceError, number>()

/**
 * Rejects with the error, or a copy, whose stack trace shows the awaiting functions. Resolve the caller's pending
 * promise with the result: V8 finds the awaiting functions as long as that promise has no other listener. Successful
 * calls pay nothing.
 */
export async function toCaller(reason: unknown): Promise<never> {
  if (!(reason instanceof MillraceError)) throw reason
  const count = (waiting.get(reason) ?? 0) + 1
  waiting.set(reason, count)
  if (count > OWN_MAX) throw reason
  // Wait two microtasks, until the promise that the application awaits has adopted this one. Only then does V8's async
  // stack trace reach the application's code.
  await undefined
  await undefined
  const error = count === 1 ? reason : copyOf(reason)
  Error.captureStackTrace?.(error, toCaller)
  throw error
}

/**
 * Captures the current stack trace for observables and workers, which fail later and have no single awaiting caller.
 *
 * @returns a function that copies an error and gives the copy the captured stack trace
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
