/** Converts topics to messages, with the leaders and offsets that this node knows. */
import { create } from '@bufbuild/protobuf'
import { type Compaction, CompactionSchema, PartitionSchema, type Topic, TopicSchema } from '@millrace/proto'
import { type CompactionStatus, configMessage, type TopicInfo, type Topics } from '@millrace/topics'

export function topicMessage(topics: Topics, info: TopicInfo): Topic {
  return create(TopicSchema, {
    name: info.name,
    id: BigInt(info.id),
    config: configMessage(info.config),
    schedulePartitions: topics.schedules.partitionsOf(info.name),
    partitions: info.partitions.map(({ partition, group, replicas }) => {
      const here = topics.partition(info.name, partition)
      const compaction = topics.compaction.status(group)
      const purge = here?.erasures.pending
      return create(PartitionSchema, {
        partition,
        group: BigInt(group),
        nodes: replicas.map(replica => replica.node),
        leaderNode: topics.leaderOf(info.name, partition),
        term: BigInt(here?.core.term ?? 0),
        logStartOffset: BigInt(here?.core.logStartOffset ?? 0),
        highWatermark: BigInt(here?.core.highWatermark ?? 0),
        scheduled: BigInt(here?.schedules.size ?? 0),
        ...(here?.core.halt && { haltReason: here.core.halt.error.message }),
        ...(compaction && { compaction: compactionMessage(compaction) }),
        ...(purge && { pendingPurge: purge.reason }),
      })
    }),
  })
}

function compactionMessage({ endOffset, records, bytes, isFolding, problem, progress }: CompactionStatus): Compaction {
  return create(CompactionSchema, {
    endOffset: BigInt(endOffset),
    records: BigInt(records),
    bytes: BigInt(bytes),
    isFolding,
    ...(problem !== undefined && { problem }),
    ...(progress !== undefined && { progress }),
  })
}
