/**
 * Retries a write whose outcome is unknown after a leader change. HTTP callers cannot query the new leader themselves,
 * and every graceful shutdown changes leaders.
 */
import { ERRORS, MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { retry } from '../../base/support/retry.ts'
import { ANSWER_MS, type HandledCall } from '../cluster/node-call.ts'
import { LEADER_BACKOFF } from '../cluster/not-leader.ts'

/**
 * @param attempt must be idempotent. It receives the milliseconds since the first attempt, which are 0 only for the
 * first
 * @throws the first error with an unknown outcome, unless a later attempt succeeds
 */
export async function retryUnknownOutcome<T>(
  { forwarded, signal, deadline }: Pick<HandledCall, 'forwarded' | 'signal' | 'deadline'>,
  attempt: (afterMs: number) => Promise<T> | T,
): Promise<T> {
  const firstMs = performance.now()
  let unknownOutcome: MillraceError | undefined
  const mayRetry = (error: unknown, delayMs: number): boolean => {
    if (!(error instanceof MillraceError && ERRORS[error.code].otherNodeMayHelp)) return false
    if (error.outcome === 'unknown') unknownOutcome ??= error
    return (
      unknownOutcome !== undefined &&
      !forwarded &&
      !signal.aborted &&
      performance.now() + delayMs < deadline - ANSWER_MS
    )
  }
  const next = () => attempt(unknownOutcome === undefined ? 0 : Math.ceil(performance.now() - firstMs))
  try {
    return await retry(next, { ...LEADER_BACKOFF, signal, mayRetry })
  } catch (error) {
    throw unknownOutcome ?? error
  }
}
