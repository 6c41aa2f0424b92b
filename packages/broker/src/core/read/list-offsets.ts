/**
 * Serves ListOffsets: log start, high watermark, the first offset at or after a time, and the offsets of control
 * records.
 */
import { create } from '@bufbuild/protobuf'
import { type LogService, type PartitionOffsets, PartitionOffsetsSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { checkPartition, findTopic } from '../catalogue/topic-lookup.ts'
import { confirmLeadership } from '../cluster/leader-confirmation.ts'
import type { PartitionMethod } from '../cluster/node-call.ts'
import { endOffset } from '../cluster/serves-reads.ts'
import { controlIn } from './control-records.ts'

/** Lists the offsets of the requested partitions, or of all partitions if none is named. */
export const listOffsets: PartitionMethod<typeof LogService.method.listOffsets> = {
  isRead: true,
  split: async (context, request) => {
    const highest = request.partitions.length === 0 ? 'all' : Math.max(...request.partitions)
    const topic = await findTopic(context, request.topic, request.topicId, highest)
    const all = topic.partitions.map(({ partition }) => partition)
    const wanted = request.partitions.length === 0 ? all : [...new Set(request.partitions)].sort((a, b) => a - b)
    for (const partition of wanted) checkPartition(topic, partition)
    if (request.controlFrom !== undefined && wanted.length > 1)
      throw new MillraceError('INVALID_ARGUMENT', 'control_from: an offset applies to one partition; name one')
    const topicId = BigInt(topic.id)
    return { topic, requests: new Map(wanted.map(at => [at, { ...request, topicId, partitions: [at] }])) }
  },
  handle: async ({ topics }, partition, { time, controlFrom, controlEnd }) => {
    await confirmLeadership(partition)
    const offsets = await offsetsOf(partition, time)
    offsets.mayHaveControl = topics.describe(partition.topic).config.keys === true || partition.core.compactedBelow > 0
    if (controlFrom !== undefined) {
      const page = await controlIn(partition, Number(controlFrom), Number(controlEnd || offsets.highWatermark))
      offsets.controlOffsets = page.offsets.map(BigInt)
      offsets.gapBounds = page.gapBounds?.map(BigInt) ?? []
      offsets.controlNext = BigInt(page.nextOffset)
    }
    return { partitions: [offsets] }
  },
  join: answers => ({ partitions: answers.flatMap(({ partitions }) => partitions ?? []) }),
}

async function offsetsOf(partition: Partition, time: bigint | undefined): Promise<PartitionOffsets> {
  const offsets = create(PartitionOffsetsSchema, {
    partition: partition.partition,
    logStartOffset: BigInt(partition.core.logStartOffset),
    highWatermark: BigInt(endOffset(partition)),
  })
  if (time !== undefined) offsets.timeOffset = BigInt(await partition.core.offsetAtTime(Number(time)))
  return offsets
}
