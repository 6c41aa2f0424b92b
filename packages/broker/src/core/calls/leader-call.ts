/**
 * Runs a call on the leader of a partition: on this node, or by forwarding it. That also works from a node without a replica,
 * which does not know the leader. This module makes one attempt; each caller has its own rule for retries.
 */
import { ERRORS, MillraceError } from '@millrace/record'
import type { Partition, PartitionInfo, TopicInfo } from '@millrace/topics'
import { isPlacedHere, localPartition } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { nodesToAsk } from '../cluster/nodes-to-ask.ts'
import { notLeader } from '../cluster/not-leader.ts'
import { servesReads } from '../cluster/serves-reads.ts'

type Context = Pick<BrokerContext, 'topics' | 'directory' | 'nodeId' | 'stopping' | 'isConnected'>

/** The node that was last called for each partition. The entry is dropped if that node could not serve the call. */
export type LastAsked = WeakMap<PartitionInfo, number>

export interface LeaderCall<T> {
  readonly topic: TopicInfo
  readonly partition: number
  /** Another node forwarded the call, so it must not be forwarded again. */
  readonly forwarded: boolean
  /** Whether the call is a read, which a halted replica may also serve. Default: false. */
  readonly isRead?: boolean
  /**
   * Whether to ignore a local replica that is being moved away, since it will stop hearing from leaders. Default:
   * false.
   */
  readonly skipsLeavingReplica?: boolean
  /** Lets a node without a replica go straight to the node that answered last. Default: it asks the replicas in turn. */
  readonly lastAsked?: LastAsked
  /** Answers the call from this node's replica. */
  readonly here: (local: Partition) => Promise<T>
  /** Forwards the call. Runs again for another node if the first one does not lead. */
  readonly there: (node: number) => Promise<T>
}

/** Runs `here` if the local replica can serve the call, and otherwise forwards it with `there`. */
export async function atLeader<T>(context: Context, call: LeaderCall<T>): Promise<T> {
  const { topic, partition, forwarded, isRead, skipsLeavingReplica, lastAsked, here, there } = call
  const replica = await localPartition(context, topic, partition)
  if (replica !== undefined && (isRead ? servesReads(replica) : replica.core.leading)) return here(replica)
  const isSkipped =
    replica !== undefined && (!replica.core.hasJoined || (skipsLeavingReplica && !isPlacedHere(context, replica)))
  const remote = { topic, partition, local: isSkipped ? undefined : replica, forwarded }
  if (remote.local !== undefined || lastAsked === undefined) return callLeader(context, remote, there)
  return callLastAsked(context, remote, lastAsked, there)
}

/** A partition that this node does not lead. */
interface RemotePartition extends Pick<LeaderCall<unknown>, 'topic' | 'partition' | 'forwarded'> {
  /** This node's replica, if it has one. */
  readonly local: Partition | undefined
}

function callLastAsked<T>(
  context: Context,
  remote: RemotePartition,
  lastAsked: LastAsked,
  call: (node: number) => Promise<T>,
): Promise<T> {
  const info = remote.topic.partitions[remote.partition]!
  const callAndRemember = (node: number): Promise<T> => {
    lastAsked.set(info, node)
    return call(node).catch((error: unknown) => {
      if (error instanceof MillraceError && ERRORS[error.code].otherNodeMayHelp) lastAsked.delete(info)
      throw error
    })
  }
  const last = lastAsked.get(info)
  return last === undefined ? callLeader(context, remote, callAndRemember) : callAndRemember(last)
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
  if (local?.core.halt !== undefined) throw local.core.halt.error
  const leaderNode = context.topics.leaderOf(topic.name, partition)
  if (!forwarded && leaderNode !== 0 && leaderNode !== context.nodeId) return followLeader(context, leaderNode, call)
  const what = `${topic.name}/${partition}`
  const refusal = notLeader(context.directory, { what, leaderNode, term: local?.core.term ?? 0 })
  if (forwarded) throw refusal
  // With a local replica there is no need to probe other nodes: it learns of a new leader as soon as one is elected.
  if (local !== undefined && !context.stopping.aborted) throw refusal
  return callReplicas(context, remote, refusal, call)
}

/** Tries the partition's other replicas in turn. Each either leads or redirects to the leader. */
async function callReplicas<T>(
  context: Context,
  { topic, partition }: RemotePartition,
  refusal: MillraceError,
  call: (node: number) => Promise<T>,
): Promise<T> {
  const others = nodesToAsk(context, topic.partitions[partition]?.replicas ?? [])
  let last: unknown = refusal
  for (const node of others) {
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

/**
 * Calls a node and follows one NOT_LEADER redirect. This node's own view may be stale, for example after its removal.
 */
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
