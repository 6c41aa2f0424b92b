/** Runs long computations in time slices. A computation is a generator that yields wherever other calls may run. */
import { MillraceError } from '@millrace/record'
import { resultInSlices } from '@millrace/topics'
import { yieldIfDue } from '../support/yield-if-due.ts'

export type Steps<T> = Generator<undefined, T, undefined>

/**
 * Runs a generator to completion in time slices. One that never yields costs no more than a function call.
 *
 * @param signal cancels the work
 * @throws MillraceError CANCELLED
 */
export function runSliced<T>(steps: Steps<T>, signal?: AbortSignal): Promise<T> {
  if (signal === undefined) return resultInSlices(steps, yieldIfDue)
  const checkSignal = (): undefined => {
    if (signal.aborted) throw new MillraceError('CANCELLED', 'the call was cancelled', { outcome: 'not_stored' })
  }
  return resultInSlices(steps, () => yieldIfDue()?.then(checkSignal) ?? checkSignal())
}

/** List items processed between two yields, assuming that each takes microseconds. */
const ITEMS_PER_STEP = 128

/** Whether a loop over a list should yield before this item. Short lists never do. */
export function isStepEnd(at: number): boolean {
  return at % ITEMS_PER_STEP === ITEMS_PER_STEP - 1
}

/** Maps an array, yielding periodically so that other work can run. */
export function* mapped<T, U>(items: readonly T[], convert: (item: T, at: number) => U): Steps<U[]> {
  const results: U[] = []
  for (let at = 0; at < items.length; at++) {
    if (isStepEnd(at)) yield
    results.push(convert(items[at]!, at))
  }
  return results
}
