/** Helpers for waits that an `AbortSignal` can cancel. */
import { abortable, MillraceError, type Outcome } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'

/** Returns the abort reason if it is a `MillraceError`, otherwise a CANCELLED error. */
export function cancelled(signal: AbortSignal, outcome: Outcome = 'not_stored'): MillraceError {
  if (signal.reason instanceof MillraceError) return signal.reason
  return new MillraceError('CANCELLED', 'the call was cancelled', { cause: signal.reason, outcome })
}

/** Waits for the promise, but rejects with CANCELLED as soon as the signal fires. */
export function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  return signal === undefined ? promise : abortable(promise, signal, cancelled)
}

/** Resolves after `ms`, or rejects with CANCELLED as soon as the signal fires. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined
  const over = new Promise<void>(resolve => {
    timer = setTimeout(resolve, ms)
  })
  try {
    await untilAborted(over, signal)
  } finally {
    clearTimeout(timer)
  }
}

/**
 * Aborts `controller` when one of the signals fires.
 * @returns a function that removes the listeners
 */
export function abortWith(controller: AbortController, signals: readonly (AbortSignal | undefined)[]): () => void {
  const abort = (): void => controller.abort(signals.find(signal => signal?.aborted)?.reason)
  for (const signal of signals) {
    if (signal?.aborted) abort()
    signal?.addEventListener('abort', abort)
  }
  return () => {
    for (const signal of signals) signal?.removeEventListener('abort', abort)
  }
}
