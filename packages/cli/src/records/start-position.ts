/** Parses the read positions of `--from` and `--until`. */
import { parseTime } from '@millrace/broker/text'
import { CliError } from '../terminal/cli-error.ts'
import { EXIT } from '../terminal/exit-code.ts'
import { parseDuration } from '../terminal/quantities.ts'

/** A parsed `--from` value. An offset also needs `--partition`. */
export type From = 'earliest' | 'latest' | { readonly offset: number } | { readonly time: Date }

const DAY_MS = 86_400_000

/**
 * Parses `earliest`, `latest`, an offset, a time such as 2026-11-21T08:00:00Z, or an age such as 90m. Also accepts the
 * console's forms: `10 min`, and `07:40` for the latest occurrence of that time of day. Times without a zone are UTC.
 *
 * @param now reference time for ages
 * @param option name of the option, for error messages
 * @throws CliError listing the valid forms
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

/** Parses a time or an age, in the syntax of {@link parseFrom}. */
export function parseUntil(text: string, now: Date = new Date(), option = '--until'): Date {
  const timeMs = timeOf(text, now)
  if (timeMs !== undefined) return new Date(timeMs)
  const forms = 'a time such as 2026-11-21T08:00:00Z or 07:40 nor an age such as 90m'
  throw new CliError(`${option}: "${text}" is neither ${forms}`, EXIT.usage)
}

function timeOf(text: string, now: Date): number | undefined {
  const [, count, unit] = /^(\d+(?:\.\d+)?) ?(ms|s|m|h|d|w|min|days?)(?: ago)?$/.exec(text) ?? []
  if (unit !== undefined) {
    const time = new Date(now.getTime() - parseDuration(`${count}${unit === 'ms' ? unit : unit.charAt(0)}`))
    return Number.isNaN(time.getTime()) ? undefined : time.getTime()
  }
  if (!/^\d\d?:/.test(text)) return parseTime(text)
  const someDayMs = parseTime(`1970-01-01T${text.replace(/^\d:/, '0$&')}`)
  return someDayMs === undefined ? undefined : now.getTime() - ((now.getTime() - someDayMs) % DAY_MS)
}
