/** What a caller wants to come later. */
import { checkNumber, checkOptions, checkRecordId, MillraceError } from '@millrace/record'
import { type AppendInput, passedMembers } from '../../producer/append-input.ts'
import type { RecordSchedule } from '../../producer/route.ts'
import { rulesOf, type ScheduleRules } from './schedule-rules.ts'

/** A record for later. It needs one of `delayMs`, `at`, `cron` and `everyMs`. */
export interface ScheduleInput<T, K = string>
  extends Pick<AppendInput<T, K>, 'key' | 'value' | 'headers' | 'contentType' | 'signal'>,
    ScheduleRules {
  /** Replaces what waits under this id and key. Default: one of its own. */
  readonly id?: string | undefined
  /** Comes so many milliseconds after it was stored. */
  readonly delayMs?: number | undefined
  /** Comes then: a date, or milliseconds since 1970. */
  readonly at?: Date | number | undefined
  /** Comes again and again: `0 9 * * MON-FRI`, also with seconds in front. */
  readonly cron?: string | undefined
  /** Of `cron`: `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string | undefined
  /** Comes again and again, first after this time. */
  readonly everyMs?: number | undefined
}

export interface Scheduled {
  readonly id: string
  /** When it comes, or comes first: milliseconds since 1970. `Infinity`: it has ended by `until` or `times`. */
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

/** @throws INVALID_ARGUMENT, RECORD_TOO_LARGE */
export function scheduleOf(input: ScheduleInput<unknown, unknown>): RecordSchedule {
  if ((input as AppendInput<unknown, unknown> | undefined)?.partOf !== undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'partOf: a record that is scheduled by time cannot be a job of a flow')
  checkOptions('schedule()', input, MEMBERS, passedMembers(input))
  const schedule = timeOf(input)
  const rules = rulesOf(input)
  return rules === undefined ? schedule : { ...schedule, rules }
}

function timeOf(input: ScheduleInput<unknown, unknown>): RecordSchedule {
  const { id = crypto.randomUUID(), delayMs, at, cron, timeZone, everyMs } = input ?? {}
  const given = Object.entries({ delayMs, at, cron, everyMs }).filter(([, value]) => value !== undefined)
  if (given.length !== 1) {
    const names = given.map(([name]) => name).join(' and ') || 'nothing'
    throw new MillraceError('INVALID_ARGUMENT', `schedule() takes one of delayMs, at, cron and everyMs, not ${names}`)
  }
  if (timeZone !== undefined && cron === undefined)
    throw new MillraceError('INVALID_ARGUMENT', 'timeZone: it belongs to cron')
  checkRecordId(id)
  if (delayMs !== undefined)
    return { id, delayMs: BigInt(Math.round(checkNumber('scheduleDelayMs', delayMs, 'delayMs'))) }
  if (everyMs !== undefined) return { id, everyMs: BigInt(checkNumber('everyMs', everyMs)) }
  if (at !== undefined) return { id, atMs: BigInt(checkNumber('time', at instanceof Date ? at.getTime() : at, 'at')) }
  if (typeof cron === 'string' && cron.trim() !== '') return { id, cron, timeZone: timeZone ?? '' }
  throw new MillraceError('INVALID_ARGUMENT', `cron: ${JSON.stringify(cron)} is no expression such as 0 9 * * MON-FRI`)
}
