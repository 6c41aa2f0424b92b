/** The deadlines that callers set. */
import { Code, ConnectError } from '@connectrpc/connect'
import { MillraceError } from '@millrace/record'
import { TIMER_MS_MAX } from '@millrace/record/real-timers'

/** Milliseconds per unit of `grpc-timeout`. Connect's header has no unit and means milliseconds. */
const UNITS_MS: Readonly<Record<string, number>> = {
  '': 1,
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}

/**
 * Removes timeout headers above 24.8 days, which would overflow a timer of connect-es. The client then enforces its own
 * deadline.
 */
export function dropLongLimits(headers: Headers): void {
  for (const name of ['connect-timeout-ms', 'grpc-timeout']) {
    const [, count, unit = ''] = /^(\d+)([HMSmun]?)$/.exec(headers.get(name) ?? '') ?? []
    if (Number(count) * UNITS_MS[unit]! > TIMER_MS_MAX) headers.delete(name)
  }
}

/**
 * The error of a call whose deadline has passed, or undefined if it has not.
 *
 * @param signal the call's signal, which also fires when the caller leaves
 */
export function deadlineError(
  { reason }: AbortSignal,
  outcome: MillraceError['outcome'] = 'unknown',
): MillraceError | undefined {
  if (!(reason instanceof ConnectError && reason.code === Code.DeadlineExceeded)) return undefined
  return new MillraceError('APPEND_TIMEOUT', 'the call took longer than its deadline', { outcome })
}
