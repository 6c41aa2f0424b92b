/**
 * The valid range of every numeric argument and option, by name. The SDK, HTTP routes, services and CLI validate
 * against this table; a test compares it with docs/reference/limits.md. Node settings have their ranges in the broker's
 * settings table.
 */
import { MillraceError } from './errors.ts'
import { type Field, type NumbersOf, numbersOf } from './fields.ts'
import { GROUP_FIELDS } from './group-fields.ts'
import { LIMITS, NEVER_DUE_MS } from './limits.ts'
import { TOPIC_FIELDS } from './topic-fields.ts'

export type NumberName =
  | 'appendTimeoutMs'
  | 'bufferBytesMax'
  | 'batchBytesMax'
  | 'connectTimeoutMs'
  | 'attemptTimeoutMs'
  | 'topicAgeMaxMs'
  | 'closeTimeoutMs'
  | 'stallMs'
  | 'partition'
  | 'offset'
  | 'time'
  | 'last'
  | 'streamLast'
  | 'readBatchBytesMax'
  | 'windowCount'
  | 'windowBytes'
  | 'keysMax'
  | 'concurrency'
  | 'timeoutMs'
  | 'idWindowMs'
  | 'scheduleDelayMs'
  | 'everyMs'
  | 'times'
  | 'until'
  | keyof NumbersOf<typeof TOPIC_FIELDS>
  | keyof NumbersOf<typeof GROUP_FIELDS>
  | 'delayMs'
  | 'window'
  | 'weight'
  | 'percent'
  | 'stopGraceMs'
  | 'silenceMs'
  | 'requestBytesMax'
  | 'handlerTimeoutMs'
  | 'member'
  | 'pageMax'
  | 'releaseMax'
  | 'takeMax'
  | 'waitMs'
  | 'leaseMs'

/** An inclusive range of valid values. */
export interface NumberRange {
  readonly min: number
  readonly max: number
  /** Fractions are accepted, and rounded where a whole number is needed. */
  readonly fractions?: boolean
}

/** The largest value of most numeric fields in messages and the log. In milliseconds, 49.7 days. */
const UINT32_MAX = 0xffff_ffff
const EXACT_MAX = Number.MAX_SAFE_INTEGER

/** The range of durations and sizes that never leave this process, and so may be `Infinity`. */
const ABOVE_ZERO: NumberRange = { min: Number.MIN_VALUE, max: Number.POSITIVE_INFINITY, fractions: true }

export const NUMBER_RANGES: Readonly<Record<NumberName, NumberRange>> = {
  // Options of `connect`.
  appendTimeoutMs: ABOVE_ZERO,
  bufferBytesMax: ABOVE_ZERO,
  batchBytesMax: { min: Number.MIN_VALUE, max: LIMITS.recordSetBytesMax, fractions: true },
  connectTimeoutMs: ABOVE_ZERO,
  attemptTimeoutMs: ABOVE_ZERO,
  topicAgeMaxMs: ABOVE_ZERO,
  closeTimeoutMs: ABOVE_ZERO,
  stallMs: ABOVE_ZERO,
  // Positions in a topic or stream.
  partition: { min: 0, max: UINT32_MAX },
  offset: { min: 0, max: EXACT_MAX },
  time: { min: 0, max: EXACT_MAX },
  last: { min: 1, max: EXACT_MAX },
  streamLast: { min: 1, max: LIMITS.streamLastMax },
  // Options of reads.
  readBatchBytesMax: { min: 0, max: UINT32_MAX },
  windowCount: { min: 1, max: Number.POSITIVE_INFINITY, fractions: true },
  windowBytes: { min: 0, max: Number.POSITIVE_INFINITY, fractions: true },
  keysMax: { min: 1, max: Number.POSITIVE_INFINITY, fractions: true },
  concurrency: { min: 1, max: EXACT_MAX },
  timeoutMs: { min: 0, max: Number.POSITIVE_INFINITY, fractions: true },
  ...numbersOf(TOPIC_FIELDS),
  // Record deduplication and scheduling.
  idWindowMs: { min: 1, max: LIMITS.idWindowMsMax },
  scheduleDelayMs: { min: 0, max: LIMITS.scheduleMsMax, fractions: true },
  everyMs: { min: LIMITS.everyMsMin, max: LIMITS.scheduleMsMax },
  times: { min: 1, max: UINT32_MAX },
  until: { min: 0, max: NEVER_DUE_MS },
  // Options of consumer groups.
  ...numbersOf(GROUP_FIELDS),
  delayMs: { min: 0, max: UINT32_MAX, fractions: true },
  window: { min: 1, max: UINT32_MAX },
  weight: { min: 1, max: 1_000 },
  percent: { min: 0, max: 100, fractions: true },
  stopGraceMs: { min: 0, max: Number.POSITIVE_INFINITY, fractions: true },
  handlerTimeoutMs: ABOVE_ZERO,
  silenceMs: ABOVE_ZERO,
  requestBytesMax: ABOVE_ZERO,
  member: { min: 0, max: EXACT_MAX },
  pageMax: { min: 0, max: 1_000 },
  releaseMax: { min: 1, max: UINT32_MAX },
  takeMax: { min: 1, max: 1_000 },
  waitMs: { min: 0, max: 60_000 },
  leaseMs: { min: 1_000, max: UINT32_MAX },
}

/** Whether `value` is a number in the valid range for `name`. */
export function isInRange(name: NumberName, value: unknown): value is number {
  const { min, max, fractions = false } = NUMBER_RANGES[name]
  return typeof value === 'number' && value >= min && value <= max && (fractions || Number.isSafeInteger(value))
}

/** Describes an option's valid range: `whole number from 0 to 4294967295 (49.7 days)`. */
export function rangeText(name: NumberName): string {
  const { min, max, fractions = false } = NUMBER_RANGES[name]
  const whole = fractions ? '' : 'whole '
  if (min === Number.MIN_VALUE) return `number above 0${max < EXACT_MAX ? ` and up to ${max}` : ''}`
  const days = name.endsWith('Ms') && max === UINT32_MAX ? ` (${(max / 86_400_000).toFixed(1)} days)` : ''
  return `${whole}number from ${min} ${max < EXACT_MAX ? `to ${max}${days}` : 'on'}`
}

/** Formats a value that was given as a number. A string is quoted, so that `"2"` is not taken for 2. */
export function shownNumber(value: unknown): string {
  return typeof value === 'string' ? JSON.stringify(value) : `${String(value)}${typeof value === 'bigint' ? 'n' : ''}`
}

/**
 * Builds an INVALID_ARGUMENT error that names an option and its range.
 * @param shown the option's name as the user wrote it
 */
export function outOfRange(name: NumberName, value: unknown, shown: string = name): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `${shown}: ${shownNumber(value)} is no ${rangeText(name)}`)
}

/** @throws MillraceError INVALID_ARGUMENT if the value is out of range */
export function checkNumber(name: NumberName, value: unknown, shown?: string): number {
  if (isInRange(name, value)) return value
  throw outOfRange(name, value, shown)
}

/**
 * Validates a setting.
 * @throws MillraceError INVALID_ARGUMENT naming the setting and its allowed values
 */
export function checkField(name: string, field: Field, value: unknown): void {
  if ('max' in field) checkNumber(name as NumberName, value)
  else if ('choices' in field && !field.choices.includes(value as never)) {
    const choices = field.choices.join(', ')
    throw new MillraceError('INVALID_ARGUMENT', `${name}: ${JSON.stringify(value)} is none of ${choices}`)
  }
}
