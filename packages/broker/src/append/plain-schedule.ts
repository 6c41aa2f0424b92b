/** Schedules plain records, for callers without an encoder. Each waits in the partition of its key, or of its id. */
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import { PartitionCommandSchema, ScheduleSchema } from '@millrace/proto'
import { type RecordInput, schedulePartitionOf } from '@millrace/record'
import type { AppendBatch, TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { encodeInPieces } from '../pieces/encode-in-pieces.ts'
import { inPieces, mapped } from '../pieces/in-pieces.ts'
import type { AppendCall } from './append-router.ts'
import { checkBatch } from './partition-append.ts'
import { appendBatches, encodeRecords } from './plain-append.ts'

export interface PlainSchedule {
  readonly record: RecordInput
  readonly schedule: MessageInitShape<typeof ScheduleSchema> & { readonly id: string }
}

export interface Scheduled {
  readonly id: string
  /** Milliseconds since 1970. */
  readonly due: number
}

/**
 * @returns one result for each record, in their order
 * @throws MillraceError as `appendPlain`
 */
export async function schedulePlain(
  context: BrokerContext,
  topic: TopicInfo,
  scheduled: readonly PlainSchedule[],
  call: AppendCall,
): Promise<readonly Scheduled[]> {
  const { schedules } = context.topics
  schedules.assertSupported()
  const partitions = schedules.partitionsOf(topic.name)
  const places = await inPieces(
    mapped(scheduled, ({ record, schedule }) => schedulePartitionOf(schedule.id, record.key ?? null, partitions)),
  )
  const byPartition = Map.groupBy(scheduled, (_, at) => places[at]!)
  const batches = new Map<number, AppendBatch>()
  for (const [partition, own] of byPartition) batches.set(partition, checkBatch({ payload: await commandOf(own) }))
  const due = new Map<PlainSchedule, number>()
  for (const { partition, dueTimes = [] } of await appendBatches(context, topic, batches, call))
    for (const [i, one] of byPartition.get(partition)!.entries()) due.set(one, dueTimes[i]!)
  return scheduled.map(one => ({ id: one.schedule.id, due: due.get(one)! }))
}

async function commandOf(scheduled: readonly PlainSchedule[]): Promise<Uint8Array> {
  const recordSet = await inPieces(encodeRecords(scheduled.map(({ record }) => record)))
  const schedules = await inPieces(mapped(scheduled, ({ schedule }) => create(ScheduleSchema, schedule)))
  const command = create(PartitionCommandSchema, { command: { case: 'schedule', value: { recordSet, schedules } } })
  return Buffer.concat((await encodeInPieces(PartitionCommandSchema, command, 'binary')).all())
}
