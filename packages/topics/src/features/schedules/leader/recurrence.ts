/**
 * When a repeated record comes next. Only the leader works that out, since time zones differ between versions of Node.
 *
 * Summer time is handled as by cron(8). If an expression names its times of day, one that the change leaves out comes when
 * the clocks have changed, and one that the change back repeats comes once. An expression with `*` in its seconds, minutes
 * or hours follows the time that passes.
 */
import type { Schedule } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { Cron } from 'croner'

export type Repetition = Pick<Schedule, 'cron' | 'timeZone' | 'everyMs'>

/** An expression, and the first time that is after another one. 0: there is none. */
interface Known {
  readonly cron: Cron
  fromMs: number
  nextMs: number
}

/** Expressions that are kept: one takes up to 0.4 ms, and many records may have the same. */
const KNOWN_MAX = 1_000
const known = new Map<string, Known>()

/**
 * The first time that is after both.
 *
 * @param lastMs when it came last
 * @returns 0: it never comes again
 * @throws INVALID_ARGUMENT naming what is wrong with the expression
 */
export function nextOccurrence(repetition: Repetition, lastMs: number, nowMs: number): number {
  const everyMs = Number(repetition.everyMs)
  if (everyMs > 0) return lastMs + Math.max(1, Math.floor((nowMs - lastMs) / everyMs) + 1) * everyMs
  const known = cronOf(repetition)
  const fromMs = Math.max(lastMs, nowMs)
  if (fromMs < known.fromMs || fromMs >= known.nextMs) {
    known.nextMs = known.cron.nextRun(new Date(fromMs))?.getTime() ?? 0
    known.fromMs = fromMs
  }
  return known.nextMs
}

function cronOf({ cron, timeZone }: Repetition): Known {
  const key = `${timeZone} ${cron}`
  const parsed = known.get(key) ?? { cron: parse(cron, timeZone || 'UTC'), fromMs: 0, nextMs: 0 }
  if (known.size >= KNOWN_MAX) known.clear()
  known.set(key, parsed)
  return parsed
}

function parse(cron: string, timeZone: string): Cron {
  try {
    // Only a look at the next time finds out that a zone does not exist.
    const options = { timezone: timeZone, fixedTimeRule: 'no-wildcard' } as const
    const parsed = new Cron(cron, options)
    parsed.nextRun()
    const listed = withListedTimes(cron)
    return listed === cron ? parsed : new Cron(listed, options)
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause)
    throw new MillraceError('INVALID_ARGUMENT', `cron ${JSON.stringify(cron)} in ${timeZone}: ${why}`, { cause })
  }
}

/** Writes the hours `2-14/12` as `2,14`, and so minutes and seconds: croner takes every step for a `*`. */
function withListedTimes(valid: string): string {
  if (!/\d\//.test(valid)) return valid
  const fields = valid.trim().split(/\s+/)
  const times = fields.splice(0, fields.length === 5 ? 2 : 3).join(' ')
  const listed = times.replace(/(\d+)-(\d+)\/(\d+)/g, (_, first: string, last: string, step: string) => {
    const length = Math.floor((Number(last) - Number(first)) / Number(step)) + 1
    return Array.from({ length }, (_, i) => Number(first) + i * Number(step)).join()
  })
  return [listed, ...fields].join(' ')
}
