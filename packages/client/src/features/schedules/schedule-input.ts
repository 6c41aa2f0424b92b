/** The input of `topic.schedule()` and its validation. */
import { checkNumber, checkOptions, checkRecordId, MillraceError, RECURRING_NEEDS_ID } from '@millrace/record'
import { type AppendInput, chosen, passedMembers } from '../../producer/append-input.ts'
import type { RecordSchedule } from '../../producer/route.ts'
import { rulesOf, type ScheduleRules } from './schedule-rules.ts'

/** A record to schedule. Set exactly one of `delayMs`, `at`, `cron` and `everyMs`. The last two need an `id`. */
export interface ScheduleInput<T, K = string>
  extends Pick<AppendInput<T, K>, 'key' | 'value' | 'headers' | 'contentType' | 'signal'>,
    ScheduleRules {
  /**
   * Identifies the schedule, and replaces any scheduled record with the same id and key. Required with `cron` and
   * `everyMs`, where it must be the same at every start of the program. Otherwise the default is a random UUID.
   */
  readonly id?: string | undefined
  /** Releases the record this many milliseconds after it is stored. */
  readonly delayMs?: number | undefined
  /** Releases the record at this time, given as a `Date` or in milliseconds since 1970. */
  readonly at?: Date | number | undefined
  /**
   * Releases the record repeatedly on a cron schedule such as `0 9 * * MON-FRI`. A leading seconds field is optional.
   */
  readonly cron?: string | undefined
  /** The time zone for `cron`, such as `Europe/Berlin`. Default UTC. */
  readonly timeZone?: string | undefined
  /** Releases the record repeatedly at this interval, starting after one interval. */
  readonly everyMs?: number | undefined
}

/** The result of `topic.schedule()`. */
export interface Scheduled {
  /** The given or generated id, with which the record can be replaced or cancelled. */
  readonly id: string
  /**
   * When the record is first due, in milliseconds since 1970. `Infinity` if `until` or `times` has ended the schedule.
   */
  readonly due: number
}

const MEMBERS = [
  'value',
  'key',
  'headers',
  'contentType',
  'id',
  'delayMs',
  'at',
  'cron',
  'timeZone',
  'everyMs',
  'until',
  'times',
  'overlap',
  'atLatest',
  'signal',
] as const

/**
 * Validates and encodes the scheduling options.
 * @throws INVALID_ARGUMENT, RECORD_TOO_LARGE
 */
export function scheduleOf(input: ScheduleInput<unknown, unknown>): RecordSchedule {
  if (chosen(input, 'partOf') !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'partOf: a record that is scheduled by time cannot be a job of a flow')
  checkOptions('schedule()', input, MEMBERS, passedMembers(input))
  const schedule = timeOf(input)
  const rules = rulesOf(input)
  return rules === undefined ? schedule : { ...schedule, rules }
}

function timeOf(input: ScheduleInput<unknown, unknown>): RecordSchedule {
  const chosenId = chosen(input, 'id')
  const id = chosenId === undefined ? crypto.randomUUID() : chosenId
  const { delayMs, at, cron, timeZone, everyMs } = input ?? {}
  const given = Object.entries({ delayMs, at, cron, everyMs }).filter(([, value]) => value !== undefined)
  if (given.length !== 1) {
    const names = given.map(([name]) => name).join(' and ') || 'nothing'
    throw new MillraceError('INVALID_ARGUMENT', `schedule() takes one of delayMs, at, cron and everyMs, not ${names}`)
  }
  if (timeZone !== undefined && cron === undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'timeZone: requires cron')
  if (chosenId === undefined && (cron ?? everyMs) !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', `id: ${RECURRING_NEEDS_ID}, such as id: 'daily-report'`)
  checkRecordId(id)
  if (delayMs !== undefined)
    return { id, delayMs: BigInt(Math.round(checkNumber('scheduleDelayMs', delayMs, 'delayMs'))) }
  if (everyMs !== undefined) return { id, everyMs: BigInt(checkNumber('everyMs', everyMs)) }
  if (at !== undefined) return { id, atMs: BigInt(checkNumber('time', at instanceof Date ? at.getTime() : at, 'at')) }
  if (typeof cron === 'string' && cron.trim() !== '') return { id, cron, timeZone: timeZone ?? '' }
  throw new MillraceError(
    'INVALID_ARGUMENT',
    `cron: ${JSON.stringify(cron)} is not an expression such as 0 9 * * MON-FRI`,
  )
}
