/** Parses and formats numbers, sizes and durations. */

const NUMBERS = new Intl.NumberFormat('en')

export function count(value: number | string): string {
  return NUMBERS.format(Math.round(Number(value)))
}

/** Formats a count with its noun: `1 record`, `2,000 records`. */
export function counted(value: number | string, noun: string): string {
  return `${count(value)} ${noun}${Number(value) === 1 ? '' : 's'}`
}

/** Formats a count, rounding large ones: `48.2 million`. */
export function about(value: number | string): string {
  const number = Number(value)
  if (number < 1e6) return count(number)
  const [unit, size] = number < 1e9 ? ['million', 1e6] : ['billion', 1e9]
  return `${(number / Number(size)).toFixed(1)} ${unit}`
}

/** Formats a rounded number of records: `1 record`, `48.2 million records`. */
export function aboutRecords(value: number | string): string {
  return `${about(value)} ${Number(value) === 1 ? 'record' : 'records'}`
}

/** Formats a rate: `420/s`, `0.3/s`, `12k/s`. */
export function rate(perSecond: number | undefined): string {
  if (perSecond === undefined) return '–'
  if (perSecond >= 10_000) return `${count(perSecond / 1_000)}k/s`
  return `${perSecond > 0 && perSecond < 9.95 ? perSecond.toFixed(1) : count(perSecond)}/s`
}

const SIZES = ['B', 'KiB', 'MiB', 'GiB', 'TiB'] as const

export function size(bytes: number | string): string {
  let value = Number(bytes)
  let unit = 0
  while (value >= 1_024 && unit < SIZES.length - 1) {
    value /= 1_024
    unit++
  }
  return `${value < 10 && unit > 0 ? value.toFixed(1) : Math.round(value)} ${SIZES[unit]}`
}

const UNITS = [
  ['day', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const

/** Formats a duration in a single unit: `0.2 s`, `11 min`, `3 days`. */
export function duration(ms: number): string {
  const time = Math.max(0, ms)
  for (const [unit, length] of UNITS) {
    if (time < length * (unit === 'day' ? 2 : 1)) continue
    const value = Math.round(time / length)
    return `${value} ${unit === 'day' ? 'days' : unit}`
  }
  return time < 9_950 ? `${(time / 1_000).toFixed(1)} s` : `${Math.round(time / 1_000)} s`
}

const MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000, w: 604_800_000 }
const BYTES: Readonly<Record<string, number>> = { kib: 2 ** 10, mib: 2 ** 20, gib: 2 ** 30, tib: 2 ** 40 }

const LONG_UNIT = /(?<![a-z])(?:(s)ec(?:ond)?|(m)in(?:ute)?|(h)our|(d)ay|(w)eek)s?$/i

/** Parses a duration such as `90m`, `10 min` or `3 days`. A bare number is milliseconds. */
export function parseDuration(text: string): number | undefined {
  return parse(text.trim().replace(LONG_UNIT, '$1$2$3$4$5'), MS)
}

/** Parses a size such as `10GiB`. A bare number is bytes. */
export function parseSize(text: string): number | undefined {
  return parse(text, BYTES)
}

function parse(text: string, units: Readonly<Record<string, number>>): number | undefined {
  const [, digits, unit = ''] = /^(\d+(?:\.\d+)?) *([a-z]*)$/.exec(text.trim().toLowerCase()) ?? []
  const factor = unit === '' ? 1 : Object.hasOwn(units, unit) ? units[unit] : undefined
  return digits === undefined || factor === undefined ? undefined : Math.round(Number(digits) * factor)
}

const NAMED_MAX = 8

/** Formats a list such as `partition 2` or `nodes 2, 3`. Long lists are truncated. */
export function named(noun: string, numbers: readonly number[]): string {
  const rest = numbers.length > NAMED_MAX ? ` and ${count(numbers.length - NAMED_MAX)} more` : ''
  return `${noun}${numbers.length === 1 ? '' : 's'} ${numbers.slice(0, NAMED_MAX).join(', ')}${rest}`
}

/** Formats a duration exactly, for input fields: `7d`. */
export function shortDuration(ms: number): string {
  const [unit] = Object.entries(MS).findLast(([name, length]) => name !== 'w' && ms > 0 && ms % length === 0) ?? ['ms']
  return `${ms / MS[unit]!}${unit}`
}

/** Converts a duration to the CLI's syntax: `10 min` becomes `10m`. */
export function durationWord(text: string): string {
  const ms = parseDuration(text)
  return ms === undefined ? text : shortDuration(ms)
}
