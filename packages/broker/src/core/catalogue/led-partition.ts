import type { Partition } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { notLeader } from '../cluster/not-leader.ts'
import { servesReads } from '../cluster/serves-reads.ts'
import { checkPartition, findTopic, localPartition } from './topic-lookup.ts'

/**
 * A partition that this node leads, for callers that find the leader themselves.
 *
 * @throws MillraceError UNKNOWN_TOPIC, UNKNOWN_PARTITION, NOT_LEADER, NO_LEADER, LEADER_STARTING, PARTITION_HALTED
 */
export async function ledPartition(context: BrokerContext, name: string, index: number): Promise<Partition> {
  const partition = await servedPartition(context, name, index)
  if (partition.core.halt !== undefined) throw partition.core.halt.error
  return partition
}

/** Returns a partition that this node can serve reads from: one that it leads, or one that has halted. */
export async function servedPartition(context: BrokerContext, name: string, index: number): Promise<Partition> {
  const topic = await findTopic(context, name, 0n, index)
  checkPartition(topic, index)
  const partition = await localPartition(context, topic, index)
  if (partition !== undefined && servesReads(partition)) return partition
  const leadership = {
    what: `${name}/${index}`,
    leaderNode: partition?.core.leaderNode ?? 0,
    term: partition?.core.term ?? 0,
  }
  throw notLeader(context.directory, leadership)
}
