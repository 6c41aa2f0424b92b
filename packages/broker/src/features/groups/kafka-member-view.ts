/** The Kafka consumers in the description of a group. They come from the node that coordinates it. */
import { create } from '@bufbuild/protobuf'
import { type GroupMember, GroupMemberSchema, type GroupPartition } from '@millrace/proto'
import type { TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

/** Those that this node knows. A partition is shown for one of them only, whatever they say: that bounds the answer. */
export function kafkaMembersOf({ topics }: BrokerContext, topic: TopicInfo, group: string): GroupMember[] {
  const free = new Set(topic.partitions.keys())
  return (topics.consumers.kafkaMembers?.(topic.name, group) ?? []).map(({ member, info, partitions }) => {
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

/** Adds each of them to the members of its partitions. @param partitions by their numbers */
export function addKafkaMembers(partitions: readonly GroupPartition[], members: readonly GroupMember[]): void {
  for (const member of members)
    for (const partition of member.partitions) partitions[partition]?.members.push({ ...member, partitions: [] })
}
