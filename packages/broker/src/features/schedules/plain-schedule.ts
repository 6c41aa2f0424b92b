/**
 * Schedules plain records for callers without an encoder. Each is stored in the partition of its key, or else of its
 * id.
 */
import { create, type MessageInitShape } from '@bufbuild/protobuf'
import { PartitionCommandSchema, ScheduleSchema, scheduleCommand } from '@millrace/proto'
import { MillraceError, NEVER_DUE_MS, type RecordInput, schedulePartitionOf } from '@millrace/record'
import type { AppendBatch, TopicInfo } from '@millrace/topics'
import { encodeSliced } from '../../base/slicing/encode-sliced.ts'
import { mapped, runSliced } from '../../base/slicing/run-sliced.ts'
import { toMillraceError } from '../../base/support/connect-error.ts'
import type { AppendCall } from '../../core/append/append-router.ts'
import { checkBatch } from '../../core/append/partition-append.ts'
import { appendBatches, encodeRecords } from '../../core/append/plain-append.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

export interface PlainSchedule {
  readonly record: RecordInput
  readonly schedule: MessageInitShape<typeof ScheduleSchema> & { readonly id: string }
}

/** Maximum records per schedule request, because a leader processes a batch synchronously. Larger calls are split. */
const RECORDS_PER_STEP = 2_048

interface Round {
  readonly byPartition: ReadonlyMap<number, readonly PlainSchedule[]>
  readonly batches: ReadonlyMap<number, AppendBatch>
}

export interface Scheduled {
  readonly id: string
  /** Due time in Unix milliseconds, or null for a recurring schedule that has ended. */
  readonly due: number | null
}

/**
 * @returns one result per record, in input order
 * @throws MillraceError with outcome `unknown` if only some records were scheduled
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
  const places = await runSliced(
    mapped(scheduled, ({ record, schedule }) => schedulePartitionOf(schedule.id, record.key ?? null, partitions)),
  )
  // Encode everything before sending, so that one oversized record rejects the whole call.
  const rounds: Round[] = []
  for (let start = 0; start < scheduled.length; start += RECORDS_PER_STEP) {
    const some = scheduled.slice(start, start + RECORDS_PER_STEP)
    const byPartition = Map.groupBy(some, (_, at) => places[start + at]!)
    const batches = new Map<number, AppendBatch>()
    for (const [partition, own] of byPartition) batches.set(partition, checkBatch({ payload: await commandOf(own) }))
    rounds.push({ byPartition, batches })
  }
  const due = new Map<PlainSchedule, number | null>()
  for (const { byPartition, batches } of rounds) {
    const appended = await appendBatches(context, topic, batches, call).catch((error: unknown) => {
      throw due.size === 0 ? error : partlyScheduled(toMillraceError(error), due.size)
    })
    for (const { partition, dueTimes = [] } of appended)
      for (const [i, one] of byPartition.get(partition)!.entries())
        due.set(one, dueTimes[i] === NEVER_DUE_MS ? null : dueTimes[i]!)
  }
  return runSliced(mapped(scheduled, one => ({ id: one.schedule.id, due: due.get(one)! })))
}

function partlyScheduled(error: MillraceError, records: number): MillraceError {
  const message = `${error.message} (the first ${records} records are scheduled)`
  return new MillraceError(error.code, message, { cause: error, outcome: 'unknown', details: error.details })
}

async function commandOf(scheduled: readonly PlainSchedule[]): Promise<Uint8Array> {
  const recordSet = await runSliced(encodeRecords(scheduled.map(({ record }) => record)))
  const schedules = await runSliced(mapped(scheduled, ({ schedule }) => create(ScheduleSchema, schedule)))
  const command = create(PartitionCommandSchema, { command: scheduleCommand({ recordSet, schedules }) })
  return Buffer.concat((await encodeSliced(PartitionCommandSchema, command, 'binary')).all())
}
