/** Awaits work until a deadline or abort. The work is not cancelled, so the resulting errors have outcome `unknown`. */
import { MillraceError } from '@millrace/record'
import { clearTimeout, performance, setTimeout } from '@millrace/record/real-timers'
import { ANSWER_MS, type HandledCall } from '../cluster/node-call.ts'

/** Ends a wait with `error`: at a deadline in terms of `performance.now()`, or when a signal fires. */
export type Cutoff = { readonly error: () => MillraceError } & (
  | { readonly deadline: number }
  | { readonly signal: AbortSignal }
)

/** Settles as `work` does, unless a cutoff comes first. Leaves no timer and no listener behind. */
export async function inTime<T>(work: Promise<T>, cutoffs: readonly Cutoff[]): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>()
  const disarms = cutoffs.map(cutoff => arm(cutoff, () => reject(cutoff.error())))
  try {
    return await Promise.race([work, promise])
  } finally {
    for (const disarm of disarms) disarm()
  }
}

/**
 * Calls `fire` at the deadline or on abort.
 * @returns a function that removes the timer or listener
 */
function arm(cutoff: Cutoff, fire: () => void): () => void {
  if ('deadline' in cutoff) {
    const timer = setTimeout(fire, Math.max(1, cutoff.deadline - performance.now()))
    return () => clearTimeout(timer)
  }
  const { signal } = cutoff
  if (signal.aborted) fire()
  else signal.addEventListener('abort', fire, { once: true })
  return () => signal.removeEventListener('abort', fire)
}

/** The part of the time left that is kept for the answer. The work gets at least half, or a short limit could never be met. */
export function reserveOf(leftMs: number, wantedMs: number): number {
  return Math.min(wantedMs, Math.floor(leftMs / 2))
}

/**
 * The errors that end the wait for a mutating call: APPEND_TIMEOUT at its deadline, CANCELLED when its caller
 * disconnects.
 */
export function cutoffsOf({ deadline, signal }: Pick<HandledCall, 'deadline' | 'signal'>): readonly Cutoff[] {
  return [
    {
      deadline: deadline - reserveOf(deadline - performance.now(), ANSWER_MS),
      error: () =>
        new MillraceError('APPEND_TIMEOUT', 'no answer within the time limit: the call may still take effect'),
    },
    {
      signal,
      error: () =>
        new MillraceError('CANCELLED', 'the call has ended, and may still take effect', { outcome: 'unknown' }),
    },
  ]
}
