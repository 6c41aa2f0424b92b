/** Converts topics to messages, with the leaders and offsets that this node knows. */
import { create } from '@bufbuild/protobuf'
import { PartitionSchema, type Topic, TopicSchema } from '@millrace/proto'
import { configMessage, type TopicInfo, type Topics } from '@millrace/topics'

export function topicMessage(topics: Topics, info: TopicInfo): Topic {
  return create(TopicSchema, {
    name: info.name,
    id: BigInt(info.id),
    config: configMessage(info.config),
    schedulePartitions: topics.schedules.partitionsOf(info.name),
    partitions: info.partitions.map(({ partition, group, replicas }) => {
      const here = topics.partition(info.name, partition)
      return create(PartitionSchema, {
        partition,
        group: BigInt(group),
        nodes: replicas.map(replica => replica.node),
        leaderNode: topics.leaderOf(info.name, partition),
        term: BigInt(here?.term ?? 0),
        logStartOffset: BigInt(here?.logStartOffset ?? 0),
        highWatermark: BigInt(here?.highWatermark ?? 0),
        scheduled: BigInt(here?.scheduled ?? 0),
        ...(here?.halt && { haltReason: here.halt.error.message }),
      })
    }),
  })
}
