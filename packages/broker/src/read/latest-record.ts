/**
 * The newest record of a key. Records that name a partition, and those of Kafka's producers, do not lie where the key belongs,
 * so all partitions are asked.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { LatestResponseSchema, LogService } from '@millrace/proto'
import { checkKey, requireKeys } from '../catalogue/keyed-topic.ts'
import { checkPartition, findTopic } from '../catalogue/topic-lookup.ts'
import type { LeaderWiseRead } from '../cluster/node-call.ts'
import { mapSomeAtOnce } from '../support/some-at-once.ts'
import { confirmLeaderships } from './leader-confirmation.ts'
import { recordMessage } from './read-stream.ts'
import { recordBytes } from './record-bytes.ts'

type Answer = MessageInitShape<typeof LatestResponseSchema>

/** Look-ups of one call that may read from the disk at the same time. */
const LOOKUPS_AT_ONCE = 16

/** Without partitions in the request: all. */
export const latestRecord: LeaderWiseRead<typeof LogService.method.latest> = {
  split: async (context, request) => {
    checkKey(request.key)
    const topic = await findTopic(context, request.topic, request.topicId, Math.max(0, ...request.partitions))
    await requireKeys(context, topic)
    const named = [...new Set(request.partitions)]
    for (const partition of named) checkPartition(topic, partition)
    return {
      topic,
      partitions: named.length === 0 ? topic.partitions.map(({ partition }) => partition) : named,
      requestFor: some => ({ ...request, topicId: BigInt(topic.id), partitions: [...some] }),
    }
  },
  handle: async ({ topics, counters }, partitions, { key, topicId }) => {
    await confirmLeaderships(topics, partitions)
    const answers = await mapSomeAtOnce(partitions, LOOKUPS_AT_ONCE, async (partition): Promise<Answer> => {
      const found = await partition.latest(key)
      if (found === undefined) return { topicId }
      counters.recordsRead++
      counters.bytesRead += recordBytes(found.data)
      const record = recordMessage(found.data, found.offset, found.timestamp)
      return { topicId, partition: partition.partition, record }
    })
    return newest(answers)
  },
  join: newest,
}

function newest(answers: readonly Answer[]): Answer {
  return answers.reduce((best, answer) => (isNewer(answer, best) ? answer : best))
}

/** Of two records with the same timestamp, the one in the lower partition counts, whichever node is asked. */
function isNewer({ record, partition = 0 }: Answer, other: Answer): boolean {
  if (record === undefined || other.record === undefined) return record !== undefined
  const [time, otherTime] = [record.timestamp ?? 0n, other.record.timestamp ?? 0n]
  return time === otherTime ? partition < (other.partition ?? 0) : time > otherTime
}
