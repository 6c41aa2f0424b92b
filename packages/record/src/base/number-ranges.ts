/**
 * The range of every number that a call or an option takes, by its name. The SDK, the HTTP routes, the services and the
 * command check by this table before they use a number; a test compares it with docs/reference/limits.md. The settings of
 * a node have their ranges in the table of settings.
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
  | 'handlerTimeoutMs'
  | 'member'
  | 'pageMax'
  | 'releaseMax'
  | 'takeMax'
  | 'waitMs'
  | 'leaseMs'

/** Both ends belong to it. */
export interface NumberRange {
  readonly min: number
  readonly max: number
  /** Fractions are accepted, and rounded where a whole number is needed. */
  readonly fractions?: boolean
}

/** What messages and the log hold of most numbers. As milliseconds 49.7 days. */
const UINT32_MAX = 0xffff_ffff
/** Above it numbers are not exact any more. */
const EXACT_MAX = Number.MAX_SAFE_INTEGER

/** Times and sizes that only this program counts: `Infinity` is one, too. */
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
  // Positions.
  partition: { min: 0, max: UINT32_MAX },
  offset: { min: 0, max: EXACT_MAX },
  time: { min: 0, max: EXACT_MAX },
  last: { min: 1, max: EXACT_MAX },
  streamLast: { min: 1, max: LIMITS.streamLastMax },
  // Reading.
  readBatchBytesMax: { min: 0, max: UINT32_MAX },
  windowCount: { min: 1, max: Number.POSITIVE_INFINITY, fractions: true },
  windowBytes: { min: 0, max: Number.POSITIVE_INFINITY, fractions: true },
  keysMax: { min: 1, max: Number.POSITIVE_INFINITY, fractions: true },
  concurrency: { min: 1, max: EXACT_MAX },
  timeoutMs: { min: 0, max: Number.POSITIVE_INFINITY, fractions: true },
  ...numbersOf(TOPIC_FIELDS),
  // Records with ids, and for later.
  idWindowMs: { min: 1, max: LIMITS.idWindowMsMax },
  scheduleDelayMs: { min: 0, max: LIMITS.scheduleMsMax, fractions: true },
  everyMs: { min: LIMITS.everyMsMin, max: LIMITS.scheduleMsMax },
  times: { min: 1, max: UINT32_MAX },
  until: { min: 0, max: NEVER_DUE_MS },
  // Consumer groups.
  ...numbersOf(GROUP_FIELDS),
  delayMs: { min: 0, max: UINT32_MAX, fractions: true },
  window: { min: 1, max: UINT32_MAX },
  weight: { min: 1, max: 1_000 },
  percent: { min: 0, max: 100, fractions: true },
  stopGraceMs: { min: 0, max: Number.POSITIVE_INFINITY, fractions: true },
  handlerTimeoutMs: ABOVE_ZERO,
  member: { min: 0, max: EXACT_MAX },
  pageMax: { min: 0, max: 1_000 },
  releaseMax: { min: 1, max: UINT32_MAX },
  takeMax: { min: 1, max: 1_000 },
  waitMs: { min: 0, max: 60_000 },
  leaseMs: { min: 1_000, max: UINT32_MAX },
}

/** Whether a value is a number in the range of this name. */
export function isInRange(name: NumberName, value: unknown): value is number {
  const { min, max, fractions = false } = NUMBER_RANGES[name]
  return typeof value === 'number' && value >= min && value <= max && (fractions || Number.isSafeInteger(value))
}

/** The range in words: `whole number from 0 to 4294967295 (49.7 days)`. */
export function rangeText(name: NumberName): string {
  const { min, max, fractions = false } = NUMBER_RANGES[name]
  const whole = fractions ? '' : 'whole '
  if (min === Number.MIN_VALUE) return `number above 0${max < EXACT_MAX ? ` and up to ${max}` : ''}`
  const days = name.endsWith('Ms') && max === UINT32_MAX ? ` (${(max / 86_400_000).toFixed(1)} days)` : ''
  return `${whole}number from ${min} ${max < EXACT_MAX ? `to ${max}${days}` : 'on'}`
}

/** The error INVALID_ARGUMENT that names the number and its range. @param shown how the caller knows the number */
export function outOfRange(name: NumberName, value: unknown, shown: string = name): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', `${shown}: ${String(value)} is no ${rangeText(name)}`)
}

/** @throws MillraceError, as {@link outOfRange} */
export function checkNumber(name: NumberName, value: unknown, shown?: string): number {
  if (isInRange(name, value)) return value
  throw outOfRange(name, value, shown)
}

/** Checks the value of a field. @throws MillraceError INVALID_ARGUMENT that names the field, and what it may be */
export function checkField(name: string, field: Field, value: unknown): void {
  if ('max' in field) checkNumber(name as NumberName, value)
  else if ('choices' in field && !field.choices.includes(value as never)) {
    const choices = field.choices.join(', ')
    throw new MillraceError('INVALID_ARGUMENT', `${name}: ${JSON.stringify(value)} is none of ${choices}`)
  }
}
