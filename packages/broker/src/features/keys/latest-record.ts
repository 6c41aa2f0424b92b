/**
 * Finds the newest record of a key. All partitions are queried, because explicit partitioning and Kafka producers may
 * put a key outside its hash partition.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { LatestResponseSchema, LogService } from '@millrace/proto'
import { FIRST_TIMELINE, recordBytes, timelineAt, timelinesOf } from '@millrace/record'
import { hasKeyIndex, type Partition } from '@millrace/topics'
import { mapConcurrently } from '../../base/support/map-concurrently.ts'
import { messageBytes } from '../../base/support/message-bytes.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { checkKey, requireKeys } from '../../core/catalogue/keyed-topic.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { confirmLeaderships } from '../../core/cluster/leader-confirmation.ts'
import type { PerLeaderRead } from '../../core/cluster/node-call.ts'
import { recordMessage } from '../../core/read/read-stream.ts'
import { copyOf } from '../../core/read/record-copy.ts'

type Answer = MessageInitShape<typeof LatestResponseSchema>

/** Look-ups of one call that may read from the disk at the same time. */
const CONCURRENT_LOOKUPS = 16
/** Response size at which no further key is looked up. */
const ANSWER_BYTES = 262_144

/** Finds each key's newest record in the requested partitions, or in all if none is named. */
export const latestRecord: PerLeaderRead<typeof LogService.method.latest> = {
  split: async (context, request) => {
    for (const key of [request.key, ...request.moreKeys]) checkKey(key)
    const topic = await findTopic(context, request.topic, request.topicId, Math.max(0, ...request.partitions))
    if (!hasKeyIndex(topic)) await requireKeys(context, topic)
    const named = [...new Set(request.partitions)]
    for (const partition of named) checkPartition(topic, partition)
    return {
      topic,
      partitions: named.length === 0 ? topic.partitions.map(({ partition }) => partition) : named,
      requestFor: some => ({ ...request, topicId: BigInt(topic.id), partitions: [...some] }),
    }
  },
  handle: async (context, partitions, { key, moreKeys, topicId, withControl }) => {
    await confirmLeaderships(partitions)
    const keys = [key, ...moreKeys]
    const concurrency = Math.ceil(CONCURRENT_LOOKUPS / partitions.length)
    const answers: Answer[] = []
    for (let bytes = 0; answers.length < keys.length && bytes < ANSWER_BYTES; ) {
      if (answers.length > 0) await yieldIfDue()
      const some = keys.slice(answers.length, answers.length + concurrency)
      const found = await Promise.all(some.map(each => newestOf(context, partitions, each, withControl)))
      answers.push(...found.map(answer => ({ ...answer, topicId })))
      bytes += messageBytes(found)
    }
    return together(answers)
  },
  join: answers => {
    const lists = answers.map(answer => [answer, ...(answer.more ?? [])])
    const length = Math.min(...lists.map(list => list.length))
    return together(Array.from({ length }, (_, at) => newest(lists.map(list => list[at]!))))
  },
}

async function newestOf(
  { counters, topics }: BrokerContext,
  partitions: readonly Partition[],
  key: Uint8Array,
  withControl: boolean,
): Promise<Answer> {
  const answers = await mapConcurrently(partitions, CONCURRENT_LOOKUPS, async (partition): Promise<Answer> => {
    const found = await partition.keys.latest(key, { withControl })
    if (found === undefined) return {}
    counters.recordsRead++
    counters.bytesRead += recordBytes(found.data)
    const { offset, timestamp } = found
    const data = copyOf(found.data, key)
    const timeline = timelineAt(timelinesOf(topics.describe(partition.topic), partition.partition), offset + 1)
    return { partition: partition.partition, timeline, record: recordMessage(data, offset, timestamp) }
  })
  return newest(answers)
}

/** Packs per-key results into one response, up to the size limit. */
function together(answers: readonly Answer[]): Answer {
  let bytes = 0
  const kept = answers.flatMap(({ record, partition = 0, topicId = 0n, timeline = FIRST_TIMELINE }) => {
    if (bytes >= ANSWER_BYTES) return []
    bytes += messageBytes(record)
    return [{ partition, topicId, timeline, ...(record && { record }) }]
  })
  return { ...kept[0], more: kept.slice(1) }
}

function newest(answers: readonly Answer[]): Answer {
  return answers.reduce((best, answer) => (isNewer(answer, best) ? answer : best))
}

/** Compares by timestamp. Ties go to the lower partition, so that every node gives the same result. */
function isNewer({ record, partition = 0 }: Answer, other: Answer): boolean {
  if (record === undefined || other.record === undefined) return record !== undefined
  const [time, otherTime] = [record.timestamp ?? 0n, other.record.timestamp ?? 0n]
  return time === otherTime ? partition < (other.partition ?? 0) : time > otherTime
}
