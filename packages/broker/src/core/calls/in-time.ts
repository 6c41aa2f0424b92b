import { MillraceError } from '@millrace/record'
import { clearTimeout, performance, setTimeout } from '@millrace/record/real-timers'
import type { HandledCall } from '../cluster/node-call.ts'

/** The answer has to reach a node that has passed the call on before its own time is over. */
const ANSWER_MS = 100

/**
 * Stops waiting for a change when the time of its call is over, or its caller has gone. The change goes on.
 *
 * @throws MillraceError APPEND_TIMEOUT, CANCELLED, with the outcome `unknown`
 */
export async function inTime<T>(
  change: Promise<T>,
  { deadline, signal }: Pick<HandledCall, 'deadline' | 'signal'>,
): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>()
  const late = (): void =>
    reject(new MillraceError('APPEND_TIMEOUT', 'no answer within the time limit: the call may still count'))
  const gone = (): void =>
    reject(new MillraceError('CANCELLED', 'the call has ended, and may still count', { outcome: 'unknown' }))
  const timer = setTimeout(late, Math.max(1, deadline - performance.now() - ANSWER_MS))
  if (signal.aborted) gone()
  else signal.addEventListener('abort', gone, { once: true })
  try {
    return await Promise.race([change, promise])
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', gone)
  }
}
