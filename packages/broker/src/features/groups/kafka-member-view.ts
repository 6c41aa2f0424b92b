/** Adds Kafka consumers to a consumer group's description. The group coordinator supplies them. */
import { create } from '@bufbuild/protobuf'
import { type GroupMember, GroupMemberSchema, type GroupPartition } from '@millrace/proto'
import type { TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/**
 * The Kafka consumers that this node coordinates. To bound the response, each partition is listed under only one
 * consumer, even if several claim it.
 */
export function kafkaMembersOf({ topics }: BrokerContext, topic: TopicInfo, group: string): GroupMember[] {
  const free = new Set(topic.partitions.keys())
  return (topics.consumers.kafka.members?.(topic.name, group) ?? []).map(({ member, info, partitions }) => {
    const { joinedMs, ...who } = info
    return create(GroupMemberSchema, {
      member: BigInt(member),
      connected: true,
      info: who,
      joinedTime: BigInt(joinedMs),
      partitions: partitions().filter(partition => free.delete(partition)),
    })
  })
}

/**
 * Adds each Kafka consumer to the member lists of its partitions.
 * @param partitions indexed by partition number
 */
export function addKafkaMembers(partitions: readonly GroupPartition[], members: readonly GroupMember[]): void {
  for (const member of members)
    for (const partition of member.partitions) partitions[partition]?.members.push({ ...member, partitions: [] })
}
