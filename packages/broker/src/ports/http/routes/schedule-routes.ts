/** Routes that list and cancel a topic's scheduled records. */
import {
  type CancelScheduledByPrefixResponse,
  ConsoleService,
  LogService,
  listedRules,
  type ScheduledRecord,
  TopicService,
} from '@millrace/proto'
import { checkIdPrefix, MillraceError, partlyCancelled } from '@millrace/record'
import { toMillraceError } from '../../../base/support/connect-error.ts'
import { type ListNext, mergeByTime } from '../../../features/schedules/merge-by-time.ts'
import { sendJson } from '../http-error.ts'
import { numberParameter, parseQuery } from '../query.ts'
import type { RouteCall } from '../route-call.ts'

const { listScheduled, cancelScheduled, cancelScheduledByPrefix } = LogService.method
const { listNextScheduled } = ConsoleService.method
const SIZE = 100

interface Page {
  readonly records: readonly ScheduledRecord[]
  /** Cursor of the next page of scheduled records, if there is one. */
  readonly next: string | undefined
}

export async function listSchedulesRoute(route: RouteCall): Promise<void> {
  const parameters = parseQuery(route.query, ['after', 'max', 'order'])
  const { after, order } = parameters
  const size = numberParameter(parameters, 'max') ?? SIZE
  if (size < 1 || size > 1_000)
    throw new MillraceError('INVALID_ARGUMENT', `parameter max: ${size} is not from 1 to 1000`)
  if (order !== undefined && order !== 'due')
    throw new MillraceError('INVALID_ARGUMENT', `parameter order: ${JSON.stringify(order)} is not due`)
  const { records, next } = await (order === 'due' ? byTime : byPartition)(route, after, size)
  sendJson(route.response, 200, { schedules: records.map(scheduledJson), ...(next !== undefined && { next }) })
}

async function byPartition(route: RouteCall, from: string | undefined, size: number): Promise<Page> {
  const place = partsOf(from ?? '0-0', /^(\d{1,9})-(\d{1,15})$/)
  const partitions = await partitionsOf(route)
  const records: ScheduledRecord[] = []
  let next: string | undefined
  let after = BigInt(place[1]!)
  for (let partition = Number(place[0]); partition < partitions && next === undefined; partition++) {
    const answer = await route.call(listScheduled, {
      topic: route.topic,
      partition,
      after,
      size: size - records.length,
    })
    records.push(...answer.records)
    if (answer.more) next = `${partition}-${answer.records.at(-1)?.number ?? after}`
    else if (records.length === size && partition + 1 < partitions) next = `${partition + 1}-0`
    after = 0n
  }
  return { records, next }
}

async function byTime(route: RouteCall, from: string | undefined, size: number): Promise<Page> {
  const [due, partition, number] = partsOf(from ?? '0-0-0', /^(\d{1,16})-(\d{1,9})-(\d{1,15})$/)
  const after = { due: BigInt(due!), partition: Number(partition), number: BigInt(number!) }
  const listNext: ListNext = request => route.call(listNextScheduled, { topic: route.topic, ...request })
  const { records, next } = await mergeByTime(listNext, await partitionsOf(route), after, size)
  return { records, next: next && `${next.due}-${next.partition}-${next.number}` }
}

/** @throws MillraceError INVALID_ARGUMENT */
function partsOf(after: string, form: RegExp): readonly string[] {
  const parts = form.exec(after)
  if (parts !== null) return parts.slice(1)
  throw new MillraceError('INVALID_ARGUMENT', `parameter after: ${after} is not what \`next\` said`)
}

async function partitionsOf({ call, topic: name }: RouteCall): Promise<number> {
  const { topic } = await call(TopicService.method.describeTopic, { name, mayLag: true })
  return topic!.schedulePartitions
}

export async function cancelScheduleRoute({ call, topic, id, query, response }: RouteCall): Promise<void> {
  const { key } = parseQuery(query, ['key'])
  const { cancelled } = await call(cancelScheduled, { topic, id, ...(key !== undefined && { key: Buffer.from(key) }) })
  sendJson(response, 200, { id, cancelled })
}

export async function cancelSchedulesRoute(route: RouteCall): Promise<void> {
  const { call, topic, query, response } = route
  const { prefix = '' } = parseQuery(query, ['prefix'])
  checkIdPrefix(prefix)
  // Make at least one call, so that a cluster without schedule support reports that.
  const partitions = Math.max(1, await partitionsOf(route))
  let cancelled = 0
  try {
    for (let partition = 0; partition < partitions; partition++) {
      for (let after: bigint | undefined = 0n; after !== undefined; ) {
        const portion: CancelScheduledByPrefixResponse = await call(cancelScheduledByPrefix, {
          topic,
          partition,
          prefix,
          after,
        })
        cancelled += portion.cancelled
        after = portion.next
      }
    }
  } catch (error) {
    throw partlyCancelled(toMillraceError(error), cancelled)
  }
  sendJson(response, 200, { cancelled })
}

function scheduledJson(record: ScheduledRecord): object {
  const { id, key, due, cron, timeZone, everyMs } = record
  const rules = listedRules(record)
  return {
    id,
    key: key === undefined ? null : Buffer.from(key).toString(),
    due: due === undefined || rules.timesLeft === 0 ? null : Number(due),
    ...(cron !== '' && { cron, timeZone: timeZone || 'UTC' }),
    ...(everyMs > 0n && { everyMs: Number(everyMs) }),
    ...rules,
  }
}
