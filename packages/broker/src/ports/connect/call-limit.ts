/** Time limits of calls that are too long for connect-es: its timers end at once above 24.8 days. */
import { TIMER_MS_MAX } from '@millrace/record/real-timers'

/** The units of `grpc-timeout`; the Connect protocol counts milliseconds and names none. */
const UNITS_MS: Readonly<Record<string, number>> = {
  '': 1,
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}

/** Such a call has no time limit but that of its caller, who ends it. */
export function dropLongLimits(headers: Headers): void {
  for (const name of ['connect-timeout-ms', 'grpc-timeout']) {
    const [, count, unit = ''] = /^(\d+)([HMSmun]?)$/.exec(headers.get(name) ?? '') ?? []
    if (Number(count) * UNITS_MS[unit]! > TIMER_MS_MAX) headers.delete(name)
  }
}
