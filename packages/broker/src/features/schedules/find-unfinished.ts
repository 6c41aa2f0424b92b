/**
 * Asks a partition's leader which records a consumer group has not finished, for schedules stored in another partition.
 */
import { LogService } from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import type { UnfinishedQuery } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { PartitionMethod } from '../../core/cluster/node-call.ts'
import { inPartition } from './scheduled-records.ts'

const ANSWER_TIMEOUT_MS = 2_000

export async function askUnfinished(
  context: BrokerContext,
  topic: string,
  question: UnfinishedQuery,
): Promise<readonly number[]> {
  const deadline = performance.now() + ANSWER_TIMEOUT_MS
  const request = { topic, ...question, offsets: question.offsets.map(BigInt) }
  const { offsets } = await context.call(LogService.method.findUnfinished, request, { deadline })
  return offsets.map(Number)
}

export const findUnfinished: PartitionMethod<typeof LogService.method.findUnfinished> = {
  split: inPartition,
  handle: async (_context, local, { group, partition, offsets }) => {
    const unfinished = await local.schedules.findUnfinished({ group, partition, offsets: offsets.map(Number) })
    return { offsets: unfinished.map(BigInt) }
  },
  join: ([answer]) => answer!,
}
