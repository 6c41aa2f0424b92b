/** Parses times in the console's own formats and in common log formats. */
import { parseDuration } from './quantities.ts'
import { MONTHS } from './time.ts'

export interface Present {
  readonly nowMs: number
  /** Whether a time without a zone is UTC. Otherwise it is local. */
  readonly utc: boolean
}

/** The half-open interval that a time text denotes: `07:40` covers a whole minute. */
export interface Span {
  readonly fromMs: number
  readonly endMs: number
}

export const TIME_FORMS = '07:40, 24 Dec 07:40, 10 min or 2026-01-31T12:00'

const DAY = /(?:(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)|(?<day2>\d\d?) (?<name>[a-z]{3})(?: (?<year2>\d{4}))?)?/
const TIME = /(?:(?:^|[t ])(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?)?/
const ZONE = /(?: ?(?<zone>z|utc|[+-]\d\d:?\d\d))?/
const MOMENT = new RegExp(`^(?=\\d)${DAY.source}${TIME.source}${ZONE.source}$`)

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000

/**
 * Parses a time. A missing day or year defaults to the current one, or to the previous one if the time would be in the
 * future.
 *
 * @param afterMs when parsing the end of a range, its start; the previous day or year is only chosen if it lies after
 * this
 * @returns undefined if the text is not a time
 */
export function parseTime(text: string, present: Present, afterMs = 0): Span | undefined {
  const plain = text.trim().toLowerCase().replaceAll(/\s+/g, ' ')
  if (/^\d{11,15}$/.test(plain)) return instant(Number(plain))
  const ago = plain === 'now' ? 0 : parseDuration(plain.replace(/ ago$/, ''))
  if (ago !== undefined) return instant(Math.max(0, present.nowMs - ago))
  const parts = MOMENT.exec(plain)?.groups
  // Fall back to Date.parse only if there is a year; otherwise it finds a date in almost any text.
  if (parts === undefined) return /\b\d{4}\b/.test(plain) ? instant(Date.parse(text)) : undefined
  const span = spanOf(parts, present, 0)
  if (span === undefined || span.fromMs <= present.nowMs) return span
  const before = spanOf(parts, present, 1)
  return before !== undefined && before.endMs > afterMs ? before : span
}

function instant(timeMs: number): Span | undefined {
  return Number.isNaN(timeMs) ? undefined : { fromMs: timeMs, endMs: timeMs + 1 }
}

type Parts = Readonly<Record<string, string | undefined>>

/**
 * Converts a parsed date or time to a time span.
 * @param back number of days to go back if it has no date, or of years if it has no year
 */
function spanOf(parts: Parts, { nowMs, utc }: Present, back: number): Span | undefined {
  const { zone = utc ? 'z' : undefined, hour, minute = 0, second, fraction } = parts
  const zoneMs = zone === undefined ? undefined : offsetOf(zone)
  const today = new Date(nowMs + (zoneMs ?? -new Date(nowMs).getTimezoneOffset() * MINUTE_MS))
  const dayMs = dayOf(parts, today, back)
  if (dayMs === undefined || Number(hour) > 23 || Number(minute) > 59 || Number(second) > 59) return undefined
  const real = (wallMs: number): number => (zoneMs === undefined ? localTime(wallMs) : wallMs - zoneMs)
  if (hour === undefined) return { fromMs: real(dayMs), endMs: real(dayMs + DAY_MS) }
  const seconds = (Number(hour) * 60 + Number(minute)) * 60 + Number(second ?? 0)
  const fromMs = real(dayMs + seconds * 1_000 + Number((fraction ?? '').padEnd(3, '0').slice(0, 3)))
  return { fromMs, endMs: fromMs + (fraction !== undefined ? 1 : second !== undefined ? 1_000 : MINUTE_MS) }
}

/** Returns the date's midnight in UTC, or undefined if the date is invalid. */
function dayOf(parts: Parts, today: Date, back: number): number | undefined {
  const day = parts.day ?? parts.day2
  if (day === undefined) return (Math.floor(today.getTime() / DAY_MS) - back) * DAY_MS
  const month =
    parts.month === undefined ? MONTHS.findIndex(name => name.toLowerCase() === parts.name) : Number(parts.month) - 1
  const dayMs = Date.UTC(Number(parts.year ?? parts.year2 ?? today.getUTCFullYear() - back), month, Number(day))
  return new Date(dayMs).getUTCMonth() === month ? dayMs : undefined
}

function offsetOf(zone: string): number {
  if (!/^[+-]/.test(zone)) return 0
  return (zone.startsWith('-') ? -1 : 1) * (Number(zone.slice(1, 3)) * 60 + Number(zone.slice(-2))) * MINUTE_MS
}

/** Converts a wall-clock time in the browser's time zone to Unix time. */
function localTime(wallMs: number): number {
  return Date.parse(new Date(wallMs).toISOString().slice(0, -1))
}
