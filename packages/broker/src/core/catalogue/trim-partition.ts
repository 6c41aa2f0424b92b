/** Removes the oldest records of a partition, on the node that leads it. */
import type { TopicService } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { Partition, TopicInfo } from '@millrace/topics'
import type { PartitionMethod } from '../cluster/node-call.ts'
import { catchUp, checkPartition, findTopic } from './topic-lookup.ts'

/**
 * Answers with the new log start, once it is durable. Disk space is freed later.
 *
 * @throws MillraceError UNKNOWN_TOPIC, UNKNOWN_PARTITION; OFFSET_OUT_OF_RANGE beyond the high watermark; GROUP_BEHIND naming
 *   the consumer groups that would lose records; LEADERSHIP_LOST if the outcome is unknown: trimming again is safe;
 *   NO_LEADER if the leader cannot catch up with the catalogue
 */
export const trimPartition: PartitionMethod<typeof TopicService.method.trimPartition> = {
  split: async (context, request) => {
    const topic = await findTopic(context, request.topic, request.topicId, request.partition)
    checkPartition(topic, request.partition)
    return { topic, requests: new Map([[request.partition, { ...request, topicId: BigInt(topic.id) }]]) }
  },
  handle: async (context, partition, { topic: name, topicId, beforeOffset, force }) => {
    // Catch up with the catalogue to learn of new consumer groups. Even a forced trim must know them, so that each
    // group counts the records that it loses.
    await catchUp(context)
    const topic = await findTopic(context, name, topicId)
    const offset = Number(beforeOffset)
    if (!force) refuseIfNeeded(topic, partition, offset)
    await partition.groups.beginBefore(topic.id, offset)
    return { logStartOffset: BigInt(await partition.core.startLogAt(offset)) }
  },
  join: ([answer]) => answer!,
}

function refuseIfNeeded(topic: TopicInfo, partition: Partition, beforeOffset: number): void {
  if (beforeOffset <= partition.core.logStartOffset) return
  const behind = partition.groups.behind(topic.id, Math.min(beforeOffset, partition.core.highWatermark))
  if (behind.length === 0) return
  const groups = behind
    .map(({ group, records }) => `${group} (${records} ${records === 1 ? 'record' : 'records'})`)
    .join(', ')
  const message = `${topic.name}/${partition.partition}: consumer groups have not processed these records: ${groups}. Use force to trim anyway`
  throw new MillraceError('GROUP_BEHIND', message, { details: { groups: behind.map(({ group }) => group).join(',') } })
}
