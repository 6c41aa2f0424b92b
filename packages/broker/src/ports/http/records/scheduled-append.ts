/** Parses the record id and scheduling parameters of an append's query. */
import { randomUUID } from 'node:crypto'
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import { type ScheduleRules, ScheduleRulesSchema, type ScheduleSchema } from '@millrace/proto'
import {
  checkNumber,
  ID_WINDOW_MS,
  LIMITS,
  MillraceError,
  RECURRING_NEEDS_ID,
  type RecordInput,
  validateGroupName,
} from '@millrace/record'
import { checkCronLength } from '@millrace/topics'
import { mapped, type Steps } from '../../../base/slicing/run-sliced.ts'
import { parseTime } from '../../../base/text/time.ts'
import type { PlainSchedule } from '../../../features/schedules/plain-schedule.ts'
import { numberParameter, type Query, withPlus } from '../query.ts'

/** Limit on the key bytes that are repeated across all records of one request: four maximum batches. */
const REPEATED_BYTES_MAX = 4 * LIMITS.recordSetBytesMax

const WHEN = ['delayMs', 'at', 'cron', 'everyMs'] as const
export const ID_PARAMETERS = ['id', 'idWindowMs'] as const
const RULES = ['until', 'times', 'overlap', 'atLatest'] as const
export const SCHEDULE_PARAMETERS = [
  'delayMs',
  'at',
  'cron',
  'everyMs',
  'timeZone',
  'until',
  'times',
  'overlap',
  'atLatest',
] as const

/**
 * Attaches the query's schedule to each record; undefined for an immediate append.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function* scheduled(query: Query, records: readonly RecordInput[]): Steps<readonly PlainSchedule[] | undefined> {
  const given = WHEN.filter(name => query[name] !== undefined)
  const others = ['timeZone', ...RULES].filter(name => query[name] !== undefined)
  if (given.length + others.length === 0) return undefined
  const [name] = given
  if (name === undefined || given.length > 1)
    throw invalid(`parameters ${given.join(', ') || others.join(', ')}: say one of ${WHEN.join(', ')}`)
  if (query.partition !== undefined) throw invalid('parameter partition: a scheduled record is partitioned by its key')
  if (query.idWindowMs !== undefined) throw invalid('parameter idWindowMs: does not apply to scheduled records')
  const { id } = query
  if (id !== undefined) checkSingle(records)
  const [cron, timeZone] = [query.cron ?? '', query.timeZone ?? '']
  checkCronLength({ cron, timeZone })
  const isRecurring = name === 'cron' || name === 'everyMs'
  if (isRecurring && id === undefined) throw invalid(`parameter id: ${RECURRING_NEEDS_ID}, such as id=daily-report`)
  // The key and the time zone are stored with every record, so bound their total size.
  const bytes = records.reduce((sum, { key }) => sum + (key?.length ?? 0) + timeZone.length, 0)
  if (bytes > REPEATED_BYTES_MAX)
    throw invalid(`parameter key: ${bytes} bytes for all lines are above the limit of ${REPEATED_BYTES_MAX}`)
  const hasRules = RULES.some(rule => query[rule] !== undefined)
  const when = { ...whenOf(query, name), timeZone, ...(hasRules && { rules: rulesOf(query) }) }
  return yield* mapped(records, record => ({ record, schedule: { id: id ?? randomUUID(), ...when } }))
}

/**
 * Attaches the query's deduplication id to the record, if one is given.
 * @throws MillraceError INVALID_ARGUMENT
 */
export function identified(query: Query, records: readonly RecordInput[]): readonly RecordInput[] {
  const { id } = query
  const idWindowMs = numberParameter(query, 'idWindowMs') ?? ID_WINDOW_MS
  if (id === undefined && query.idWindowMs !== undefined) throw invalid('parameter idWindowMs: it belongs to an id')
  if (id === undefined) return records
  checkSingle(records)
  checkNumber('idWindowMs', idWindowMs, 'parameter idWindowMs')
  return records.map(record => ({ ...record, id, idWindowMs }))
}

function whenOf(query: Query, name: (typeof WHEN)[number]): MessageInitShape<typeof ScheduleSchema> {
  switch (name) {
    case 'delayMs':
      return { delayMs: BigInt(checkNumber('scheduleDelayMs', numberParameter(query, name), 'parameter delayMs')) }
    case 'everyMs':
      return { everyMs: BigInt(checkNumber('everyMs', numberParameter(query, name), 'parameter everyMs')) }
    case 'cron':
      return { cron: query.cron! }
    case 'at':
      return { atMs: BigInt(timeOf('at', query.at!)) }
  }
}

/**
 * Parses a schedule's query parameters `until`, `times`, `overlap` and `atLatest`. The leader checks that they suit the
 * kind of schedule.
 */
function rulesOf(query: Query): ScheduleRules {
  const { until, overlap } = query
  const times = numberParameter(query, 'times')
  const atLatest = numberParameter(query, 'atLatest', 'duration')
  if (overlap !== undefined) validateGroupName(overlap)
  return create(ScheduleRulesSchema, {
    overlapGroup: overlap ?? '',
    ...(until !== undefined && { untilMs: BigInt(timeOf('until', until)) }),
    ...(times !== undefined && { times: checkNumber('times', times, 'parameter times') }),
    ...(atLatest !== undefined && {
      atLatestMs: BigInt(Math.round(checkNumber('scheduleDelayMs', atLatest, 'parameter atLatest'))),
    }),
  })
}

function timeOf(name: string, text: string): number {
  const timeMs = /^\d{1,16}$/.test(text) ? Number(text) : parseTime(withPlus(text))
  if (timeMs !== undefined && timeMs >= 0) return timeMs
  throw invalid(
    `parameter ${name}: ${JSON.stringify(text)} is no time such as 2026-01-31T12:00:00Z, nor milliseconds since 1970`,
  )
}

function checkSingle({ length }: readonly RecordInput[]): void {
  if (length > 1) throw invalid(`parameter id: it names one record, and the body has ${length}`)
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
