/**
 * Abandons a partition's damaged records or the entry at which it halted, or resumes the jobs that were held for that.
 * Runs on the partition's leader.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import type { ClusterService, HeldJobsSchema } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { Partition } from '@millrace/topics'
import { catchUp, checkPartition, findTopic } from '../catalogue/topic-lookup.ts'
import type { Run } from '../cluster/node-call.ts'
import { notLeader } from '../cluster/not-leader.ts'

export const giveUpRange: Run<typeof ClusterService.method.giveUpRange> = async (context, request, call) => {
  const { topic, partition, without, acceptDataLoss, resume } = request
  if (resume && (acceptDataLoss || without.length > 0))
    throw new MillraceError('INVALID_ARGUMENT', 'resume abandons nothing: omit accept_data_loss and without')
  // A partition may elect its leader before the catalogue does, which has the settings and the groups that are held.
  if (!context.topics.hasCaughtUp) await catchUp(context, call.deadline)
  const info = await findTopic(context, topic, 0n, partition)
  checkPartition(info, partition)
  const { topics, directory, nodeId, log } = context
  const replica = topics.replicas().find(entry => entry.topic === topic && entry.partition === partition)
  // Test the Raft role instead of `leading`, which is false while a leader waits for the repair of damaged entries.
  const local = replica?.handle.status().role === 'leader' ? topics.partition(topic, partition) : undefined
  if (replica !== undefined && local !== undefined) {
    if (resume) {
      const held = heldJobs(local, info.id)
      if (!(await local.losses.resumeJobs())) return {}
      log.warn({ topic, partition }, 'jobs were resumed on request of an operator')
      return { held }
    }
    // Below feature level 21, damage to applied entries matters only if a key index or scheduled records need them.
    const hasSchedules = local.schedules.size > 0
    const range = await replica.handle.giveUpDamage(without, acceptDataLoss, info.config.keys === true || hasSchedules)
    const { first, last, firstOffset, nextOffset, reason = '' } = range
    if (acceptDataLoss) log.error({ topic, partition, ...range }, 'entries were given up on request of an operator')
    const entries = { first: BigInt(first), last: BigInt(last) }
    const held = range.holds && { held: heldJobs(local, info.id) }
    return { firstOffset: BigInt(firstOffset), nextOffset: BigInt(nextOffset), entries, haltReason: reason, ...held }
  }
  const leaderNode = replica?.handle.leaderNode ?? topics.leaderOf(topic, partition)
  const refusal = notLeader(directory, { what: `${topic}/${partition}`, leaderNode, term: replica?.handle.term ?? 0 })
  if (call.forwarded || leaderNode === nodeId || refusal.code !== 'NOT_LEADER') throw refusal
  return call.pass(leaderNode, request)
}

function heldJobs({ groups, schedules, results }: Partition, topicId: number): MessageInitShape<typeof HeldJobsSchema> {
  return {
    groups: groups.positions(topicId).map(({ name, offset }) => ({ name, offset: BigInt(offset) })),
    scheduledRecords: BigInt(schedules.size),
    waitingFlows: BigInt(results.waitingFlows),
  }
}
