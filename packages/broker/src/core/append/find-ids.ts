/** Asks a partition's leader which of some record ids it has stored recently, for deduplication. */
import { LogService } from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import type { IdAnswer, IdQuery } from '@millrace/topics'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { checkPartition, findTopic } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { PartitionMethod } from '../cluster/node-call.ts'
import { knownMessage, knownOf } from './appended-message.ts'

const ANSWER_TIMEOUT_MS = 2_000
const IDS_PER_STEP = 4_096

export async function askIds(context: BrokerContext, topic: string, question: IdQuery): Promise<IdAnswer> {
  const deadline = performance.now() + ANSWER_TIMEOUT_MS
  const request = { topic, ...question, hashes: [...question.hashes] }
  const { known, flows } = await context.call(LogService.method.findIds, request, { deadline })
  const places = new Map(known.map(knownOf).map(({ record, ...place }) => [record, { ...place, flow: flows[record] }]))
  return question.hashes.map((_, i) => places.get(i))
}

export const findIds: PartitionMethod<typeof LogService.method.findIds> = {
  split: async (context, request) => {
    const topic = await findTopic(context, request.topic, 0n, request.partition)
    checkPartition(topic, request.partition)
    return { topic, requests: new Map([[request.partition, request]]) }
  },
  handle: async (context, local, question) => {
    // Catch up with the catalogue if the requesting partition is new to this node, so that the node knows that some
    // keys now map to that partition.
    await findTopic(context, question.topic, 0n, question.from)
    const known = []
    const flows: Record<number, string> = {}
    for (let start = 0; start === 0 || start < question.hashes.length; start += IDS_PER_STEP) {
      if (start > 0) await yieldIfDue()
      const places = await local.ids.find({ ...question, hashes: question.hashes.slice(start, start + IDS_PER_STEP) })
      for (const [at, place] of places.entries()) {
        if (place !== undefined) known.push(knownMessage({ record: start + at, ...place }))
        if (place?.flow !== undefined) flows[start + at] = place.flow
      }
    }
    return { known, flows }
  },
  join: ([answer]) => answer!,
}
