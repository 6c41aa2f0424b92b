/** Abandons a partition's damaged records, or the entry at which it halted. Runs on the partition's leader. */
import type { ClusterService } from '@millrace/proto'
import { checkPartition, findTopic } from '../catalogue/topic-lookup.ts'
import type { Run } from '../cluster/node-call.ts'
import { notLeader } from '../cluster/not-leader.ts'

export const giveUpRange: Run<typeof ClusterService.method.giveUpRange> = async (context, request, call) => {
  const { topic, partition, without, acceptDataLoss } = request
  const info = await findTopic(context, topic, 0n, partition)
  checkPartition(info, partition)
  const { topics, directory, nodeId, log } = context
  const replica = topics.replicas().find(entry => entry.topic === topic && entry.partition === partition)
  // Test the Raft role instead of `leading`, which is false while a leader waits for the repair of damaged entries.
  if (replica?.handle.status().role === 'leader') {
    // Damage to entries applied long ago also matters if a key index or scheduled records must be read from them.
    const hasSchedules = (topics.partition(topic, partition)?.scheduled ?? 0) > 0
    const range = await replica.handle.giveUpDamage(without, acceptDataLoss, info.config.keys === true || hasSchedules)
    const { first, last, firstOffset, nextOffset, reason = '' } = range
    if (acceptDataLoss) log.error({ topic, partition, ...range }, 'entries were given up on request of an operator')
    const entries = { first: BigInt(first), last: BigInt(last) }
    return { firstOffset: BigInt(firstOffset), nextOffset: BigInt(nextOffset), entries, haltReason: reason }
  }
  const leaderNode = replica?.handle.leaderNode ?? topics.leaderOf(topic, partition)
  const refusal = notLeader(directory, { what: `${topic}/${partition}`, leaderNode, term: replica?.handle.term ?? 0 })
  if (call.forwarded || leaderNode === nodeId || refusal.code !== 'NOT_LEADER') throw refusal
  return call.pass(leaderNode, request)
}
