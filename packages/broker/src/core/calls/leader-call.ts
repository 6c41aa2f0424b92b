/** Forwards a call to the leader of a partition, also from a node without a replica, which does not know the leader. */
import { MillraceError } from '@millrace/record'
import type { Partition, TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { notLeader } from '../cluster/not-leader.ts'

type Context = Pick<BrokerContext, 'topics' | 'directory' | 'nodeId' | 'stopping' | 'isConnected'>

/** A partition that this node does not lead. */
export interface RemotePartition {
  readonly topic: TopicInfo
  readonly partition: number
  /** This node's replica, if it has one. */
  readonly local: Partition | undefined
  /** Another node forwarded the call, so it must not be forwarded again. */
  readonly forwarded: boolean
}

/**
 * @param call makes the call to a node; called again for another node if the first one does not lead
 * @throws MillraceError NOT_LEADER, NO_LEADER, LEADER_STARTING, PARTITION_HALTED, and what `call` throws
 */
export async function callLeader<T>(
  context: Context,
  remote: RemotePartition,
  call: (node: number) => Promise<T>,
): Promise<T> {
  const { topic, partition, local, forwarded } = remote
  if (local?.halt !== undefined) throw local.halt.error
  const leaderNode = context.topics.leaderOf(topic.name, partition)
  if (!forwarded && leaderNode !== 0 && leaderNode !== context.nodeId) return followLeader(context, leaderNode, call)
  const what = `${topic.name}/${partition}`
  const refusal = notLeader(context.directory, { what, leaderNode, term: local?.term ?? 0 })
  if (forwarded) throw refusal
  // A replica of the partition learns of a new leader as soon as there is one.
  if (local !== undefined && !context.stopping.aborted) throw refusal
  return callReplicas(context, remote, refusal, call)
}

/** Each replica either leads or names the leader. */
async function callReplicas<T>(
  context: Context,
  { topic, partition }: RemotePartition,
  refusal: MillraceError,
  call: (node: number) => Promise<T>,
): Promise<T> {
  const others = topic.partitions[partition]?.replicas.filter(({ node }) => node !== context.nodeId) ?? []
  // A node that is frozen or cut off does not refuse the call, so it would keep it from the others.
  others.sort((a, b) => Number(context.isConnected(b.node)) - Number(context.isConnected(a.node)))
  let last: unknown = refusal
  for (const { node } of others) {
    try {
      return await followLeader(context, node, call)
    } catch (error) {
      // Another replica may answer in place of a node that is down.
      if (!(error instanceof MillraceError) || error.code !== 'UNREACHABLE') throw error
      last = error
    }
  }
  throw last
}

/** A node that does not lead names the leader. This node may not know it, for example after it was removed. */
async function followLeader<T>({ nodeId }: Context, node: number, call: (node: number) => Promise<T>): Promise<T> {
  try {
    return await call(node)
  } catch (error) {
    const leader = leaderNamedBy(error)
    if (leader === undefined || leader === node || leader === nodeId) throw error
    return call(leader)
  }
}

function leaderNamedBy(error: unknown): number | undefined {
  if (!(error instanceof MillraceError) || error.code !== 'NOT_LEADER') return undefined
  return Number(error.details.leaderNode) || undefined
}
