/**
 * Computes the next occurrence of a recurring schedule. Only the leader does this, because time zone data differs
 * between Node versions.
 *
 * Daylight saving time is handled as in cron(8). A fixed time that the change skips fires right after the change, and
 * one that the change repeats fires once. An expression with `*` in its seconds, minutes or hours follows elapsed time.
 */
import type { Schedule } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { Cron } from 'croner'

export type Repetition = Pick<Schedule, 'cron' | 'timeZone' | 'everyMs'>

/** A parsed cron expression and its first occurrence after `fromMs`; 0 if there is none. */
interface Known {
  readonly cron: Cron
  fromMs: number
  nextMs: number
}

/** Size of the cron expression cache. Parsing takes up to 0.4 ms, and many records may share an expression. */
const KNOWN_MAX = 1_000
const known = new Map<string, Known>()

/**
 * The first occurrence after both `lastMs` and `nowMs`.
 *
 * @param lastMs time of the previous occurrence
 * @returns 0 if there is none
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
    // An unknown time zone is detected only by computing the next run.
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

/**
 * Expands stepped ranges in seconds, minutes and hours (`2-14/12` to `2,14`), because croner treats every step as `*`.
 */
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
