/** Where reading begins, as `--from` says it. */
import { parseTime } from '@millrace/broker/text'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseDuration } from '../terminal/quantities.ts'

/** What `--from` says; an offset needs a partition beside it. */
export type From = 'earliest' | 'latest' | { readonly offset: number } | { readonly time: Date }

const DAY_MS = 86_400_000

/**
 * `earliest`, `latest`, an offset such as 1200, a time such as 2026-11-21T08:00:00Z (UTC where it names no zone), or an age such as 90m.
 * Also as the console writes them: 07:40, the last time that it was so late in UTC or in the zone behind it, and 10 min.
 *
 * @param now for ages
 * @param option for errors
 * @throws CliError with the forms that are allowed
 */
export function parseFrom(text: string, now: Date = new Date(), option = '--from'): From {
  if (text === 'earliest' || text === 'latest') return text
  if (/^\d+$/.test(text)) {
    const offset = Number(text)
    if (Number.isSafeInteger(offset)) return { offset }
  } else {
    const timeMs = timeOf(text, now)
    if (timeMs !== undefined) return { time: new Date(timeMs) }
  }
  const forms = 'earliest, latest, an offset, a time such as 2026-11-21T08:00:00Z or an age such as 90m'
  throw new CliError(`${option}: "${text}" is none of ${forms}`, EXIT.usage)
}

/** A time or an age, as in {@link parseFrom}. @throws CliError */
export function parseUntil(text: string, now: Date = new Date(), option = '--until'): Date {
  const timeMs = timeOf(text, now)
  if (timeMs !== undefined) return new Date(timeMs)
  const forms = 'a time such as 2026-11-21T08:00:00Z or 07:40 nor an age such as 90m'
  throw new CliError(`${option}: "${text}" is neither ${forms}`, EXIT.usage)
}

function timeOf(text: string, now: Date): number | undefined {
  const [, count, unit] = /^(\d+(?:\.\d+)?) ?(ms|s|m|h|d|w|min|days?)(?: ago)?$/.exec(text) ?? []
  if (unit !== undefined) return now.getTime() - parseDuration(`${count}${unit === 'ms' ? unit : unit.charAt(0)}`)
  if (!/^\d\d?:/.test(text)) return parseTime(text)
  const someDayMs = parseTime(`1970-01-01T${text.replace(/^\d:/, '0$&')}`)
  return someDayMs === undefined ? undefined : now.getTime() - ((now.getTime() - someDayMs) % DAY_MS)
}
