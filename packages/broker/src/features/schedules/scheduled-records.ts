/** Cancels and lists scheduled records, on the leaders of their partitions. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { ConsoleService, LogService, ScheduledRecordSchema } from '@millrace/proto'
import { checkIdPrefix, checkRecordId, schedulePartitionOf } from '@millrace/record'
import { recordHash, type ScheduledContent, type ScheduledList, type TopicInfo } from '@millrace/topics'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { PartitionMethod } from '../../core/cluster/node-call.ts'

const utf8 = new TextEncoder()
const LIST_SIZE = 100
const LIST_SIZE_MAX = 1_000

/** @throws MillraceError UNKNOWN_TOPIC, INVALID_ARGUMENT, UNSUPPORTED; LEADERSHIP_LOST if the outcome is unknown */
export const cancelScheduled: PartitionMethod<typeof LogService.method.cancelScheduled> = {
  split: async (context, request) => {
    checkRecordId(request.id)
    const topic = await findTopic(context, request.topic)
    const partition = schedulePartitionOf(request.id, request.key ?? null, schedulePartitions(context, topic))
    return { topic, requests: new Map([[partition, request]]) }
  },
  handle: async (_context, partition, { id, key }) => {
    return { cancelled: await partition.schedules.cancel(recordHash(utf8.encode(id), key ?? null)) }
  },
  join: ([answer]) => answer!,
}

/**
 * Feature level required to cancel scheduled records by id prefix. Otherwise an older leader could fail the call after
 * other partitions have cancelled.
 */
const PREFIX_LEVEL = 12

/** @throws MillraceError UNKNOWN_PARTITION, and the errors of {@link cancelScheduled} */
export const cancelScheduledByPrefix: PartitionMethod<typeof LogService.method.cancelScheduledByPrefix> = {
  split: async (context, request) => {
    checkIdPrefix(request.prefix)
    context.topics.level.assertReached(PREFIX_LEVEL, 'cancellations by a prefix')
    return inPartition(context, request)
  },
  handle: async (_context, partition, { prefix, after }) => {
    const { cancelled, next } = await partition.schedules.cancelMatching({ prefix }, Number(after))
    return { cancelled, ...(next !== undefined && { next: BigInt(next) }) }
  },
  join: ([answer]) => answer!,
}

/** @throws MillraceError UNKNOWN_TOPIC, UNKNOWN_PARTITION, UNSUPPORTED */
export const listScheduled: PartitionMethod<typeof LogService.method.listScheduled> = {
  split: inPartition,
  handle: async (_context, partition, { after, size }) =>
    listMessage(await partition.schedules.list(Number(after), pageSize(size))),
  join: ([answer]) => answer!,
}

/** @throws MillraceError UNKNOWN_TOPIC, UNKNOWN_PARTITION, UNSUPPORTED */
export const listNextScheduled: PartitionMethod<typeof ConsoleService.method.listNextScheduled> = {
  split: inPartition,
  handle: async (_context, partition, { afterDue, after, size }) => {
    const place = { dueMs: Number(afterDue), number: Number(after) }
    return listMessage(await partition.schedules.listNext(place, pageSize(size), yieldIfDue))
  },
  join: ([answer]) => answer!,
}

/**
 * Routes a request to the partition that it names.
 * @throws MillraceError UNKNOWN_TOPIC, UNKNOWN_PARTITION, UNSUPPORTED
 */
export async function inPartition<R extends { readonly topic: string; readonly partition: number }>(
  context: BrokerContext,
  request: R,
): Promise<{ readonly topic: TopicInfo; readonly requests: ReadonlyMap<number, R> }> {
  const topic = await findTopic(context, request.topic, 0n, request.partition)
  checkPartition(topic, request.partition)
  schedulePartitions(context, topic)
  return { topic, requests: new Map([[request.partition, request]]) }
}

function pageSize(size: number): number {
  return Math.min(size || LIST_SIZE, LIST_SIZE_MAX)
}

function listMessage({ records, more }: ScheduledList): {
  records: MessageInitShape<typeof ScheduledRecordSchema>[]
  more: boolean
} {
  return {
    more,
    records: records.map(({ number, data, schedule, dueMs, isPast, ruleState }) => {
      const { id, cron, timeZone, everyMs } = schedule
      return {
        number: BigInt(number),
        id,
        ...(data.key !== null && { key: data.key }),
        ...(!isPast && { due: BigInt(dueMs) }),
        cron,
        timeZone,
        everyMs,
        ...(ruleState && rulesMessage(schedule, ruleState)),
      }
    }),
  }
}

function rulesMessage(
  { rules }: ScheduledContent['schedule'],
  { times, came, skipped, latestMs }: NonNullable<ScheduledContent['ruleState']>,
) {
  return {
    times,
    timesLeft: Math.max(0, times - came),
    skipped,
    overlapGroup: rules?.overlapGroup ?? '',
    ...(rules?.untilMs !== undefined && { until: rules.untilMs }),
    ...(Number.isFinite(latestMs) && { latestDue: BigInt(latestMs) }),
  }
}

function schedulePartitions({ topics }: BrokerContext, { name }: TopicInfo): number {
  topics.schedules.assertSupported()
  return topics.schedules.partitionsOf(name)
}
