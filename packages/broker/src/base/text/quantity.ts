/**
 * Parses and formats integers, sizes such as `128MiB` and durations such as `7d`, for settings, CLI options and
 * queries. The default units are bytes and milliseconds; fractions of those are rounded.
 */
import type { NumberField } from '@millrace/record'

export interface QuantityRange {
  readonly kind: NumberField['kind']
  /** Smallest allowed value, default 0. `min` and `max` are both inclusive. */
  readonly min?: number
  readonly max?: number | undefined
  readonly fractions?: true | undefined
}

const SIZE_UNITS: Readonly<Record<string, number>> = {
  B: 1,
  KB: 1_000,
  MB: 1_000_000,
  GB: 1_000_000_000,
  TB: 1_000_000_000_000,
  KiB: 1_024,
  MiB: 1_048_576,
  GiB: 1_073_741_824,
  TiB: 1_099_511_627_776,
}

const DURATION_UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
}

const UNITS = { number: {}, size: SIZE_UNITS, duration: DURATION_UNITS } as const
const RULES = {
  size: `a size such as 512KiB, 128MiB or 2GiB (units ${Object.keys(SIZE_UNITS).join(', ')})`,
  duration: `a duration such as 150ms, 10s or 7d (units ${Object.keys(DURATION_UNITS).join(', ')})`,
} as const

/** Returns the parsed number or, if invalid, the requirement as text to follow "must be": `at least 1MiB`. */
export function readQuantity(
  text: string | number,
  { kind, min = 0, max = Number.MAX_SAFE_INTEGER, fractions }: QuantityRange,
): number | string {
  const value = fractions && /^\d+(\.\d+)?$/.test(String(text)) ? Number(text) : parse(text, kind)
  if (value !== undefined && value >= min && value <= max) return value
  const whole = fractions ? 'a' : 'a whole'
  if (kind === 'number') return `${whole} number from ${min} ${max === Number.MAX_SAFE_INTEGER ? 'up' : `to ${max}`}`
  if (value === undefined) return RULES[kind]
  const format = kind === 'size' ? formatSize : formatDuration
  return value < min ? `at least ${format(min)}` : `at most ${format(max)}`
}

/** Parses a size such as `128MiB` into bytes. Returns undefined if it is malformed. */
export function parseSize(text: string | number): number | undefined {
  return parse(text, 'size')
}

/** Parses a duration such as `7d` into milliseconds. Returns undefined if it is malformed. */
export function parseDuration(text: string | number): number | undefined {
  return parse(text, 'duration')
}

/** Formats a byte size in its shortest exact form: 134217728 is `128MiB`. */
export function formatSize(bytes: number): string {
  return format(bytes, ['TiB', 'GiB', 'MiB', 'KiB'], SIZE_UNITS, 'B')
}

/** Formats a duration in its shortest exact form: 604800000 is `7d`. */
export function formatDuration(ms: number): string {
  return format(ms, ['d', 'h', 'm', 's'], DURATION_UNITS, 'ms')
}

function parse(text: string | number, kind: NumberField['kind']): number | undefined {
  const units: Readonly<Record<string, number>> = UNITS[kind]
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?)\s*([A-Za-z]*)$/.exec(String(text).trim()) ?? []
  if (count === undefined || (unit !== '' && !Object.hasOwn(units, unit))) return undefined
  const exact = Number(count) * (unit === '' ? 1 : units[unit]!)
  const value = kind === 'number' ? exact : Math.round(exact)
  return Number.isSafeInteger(value) ? value : undefined
}

function format(
  value: number,
  order: readonly string[],
  units: Readonly<Record<string, number>>,
  rest: string,
): string {
  for (const unit of order) {
    if (value > 0 && value % units[unit]! === 0) return `${value / units[unit]!}${unit}`
  }
  return `${value}${rest}`
}
