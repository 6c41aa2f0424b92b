/** Handles call timeouts that are too long for connect-es, whose timers fire immediately above 24.8 days. */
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

/** Removes timeout headers that would overflow a timer. The client then enforces its own deadline. */
export function dropLongLimits(headers: Headers): void {
  for (const name of ['connect-timeout-ms', 'grpc-timeout']) {
    const [, count, unit = ''] = /^(\d+)([HMSmun]?)$/.exec(headers.get(name) ?? '') ?? []
    if (Number(count) * UNITS_MS[unit]! > TIMER_MS_MAX) headers.delete(name)
  }
}
