/** Tracks the cluster's clock, and formats times. */

let aheadMs = 0

/** Records the offset of the cluster's clock, so that ages are correct even if the browser's clock is wrong. */
export function setClock(clusterMs: number): void {
  aheadMs = clusterMs - Date.now()
}

export function nowMs(): number {
  return Date.now() + aheadMs
}

const KEY = 'millrace-utc'

export function showsUtc(): boolean {
  return localStorage.getItem(KEY) === 'yes'
}

export function showUtc(utc: boolean): void {
  localStorage.setItem(KEY, utc ? 'yes' : 'no')
}

type Precision = 'minutes' | 'seconds' | 'ms'

export const MONTHS: readonly string[] = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ')

/** Formats a time such as `14:20:55.008`, with the date unless it is today. */
export function clock(ms: number | string, precision: Precision = 'seconds', utc: boolean = showsUtc()): string {
  const shift = (time: number): Date => new Date(utc ? time : time - new Date(time).getTimezoneOffset() * 60_000)
  const time = shift(Number(ms))
  const iso = time.toISOString()
  const today = shift(nowMs())
  const text = iso.slice(11, { minutes: 16, seconds: 19, ms: 23 }[precision])
  if (iso.slice(0, 10) === today.toISOString().slice(0, 10)) return text
  const year = time.getUTCFullYear() === today.getUTCFullYear() ? '' : ` ${time.getUTCFullYear()}`
  return `${time.getUTCDate()} ${MONTHS[time.getUTCMonth()]}${year} ${text}`
}

/** Formats an ISO timestamp in UTC, regardless of the display time zone. */
export function iso(ms: number | string): string {
  return new Date(Number(ms)).toISOString()
}
