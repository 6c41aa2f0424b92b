/** Waits for work until a cutoff. The work itself goes on, so the errors of cutoffs have the outcome `unknown`. */
import { MillraceError } from '@millrace/record'
import { clearTimeout, performance, setTimeout } from '@millrace/record/real-timers'
import type { HandledCall } from '../cluster/node-call.ts'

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

/** @returns a function that disarms the cutoff */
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

/** The answer has to reach a node that has passed the call on before its own time is over. */
const ANSWER_MS = 100

/** The cutoffs of a call that changes something: APPEND_TIMEOUT when its time is over, CANCELLED when its caller has gone. */
export function cutoffsOf({ deadline, signal }: Pick<HandledCall, 'deadline' | 'signal'>): readonly Cutoff[] {
  return [
    {
      deadline: deadline - ANSWER_MS,
      error: () => new MillraceError('APPEND_TIMEOUT', 'no answer within the time limit: the call may still count'),
    },
    {
      signal,
      error: () => new MillraceError('CANCELLED', 'the call has ended, and may still count', { outcome: 'unknown' }),
    },
  ]
}
