/** Moves the leadership of a partition, or of the catalogue, to another node. */
import type { ClusterService, TransferLeadershipRequest } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import type { StartedGroup } from '@millrace/topics'
import { checkPartition, findTopic } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { RoutedCall, Run } from '../cluster/node-call.ts'
import { notLeader } from '../cluster/not-leader.ts'

type TransferLeadership = typeof ClusterService.method.transferLeadership

/**
 * Transfers leadership to any node with a replica of the Raft group; by default the one with the longest log.
 *
 * @throws MillraceError INVALID_ARGUMENT, NOT_LEADER, NO_LEADER
 */
export const transferLeadership: Run<TransferLeadership> = async (context, request, call) => {
  const { topics, directory, nodeId } = context
  const { topic, partition, toNode } = request
  if (topic !== '') checkPartition(await findTopic(context, topic, 0n, partition), partition)
  const replica = topics
    .replicas()
    .find(entry => entry.topic === topic && (topic === '' || entry.partition === partition))
  if (replica !== undefined && toNode === nodeId && (await startsLeading(context, replica, call.signal))) {
    topics.holdLeadership(replica.handle.group)
    return {}
  }
  if (replica?.handle.leading) {
    await handOverAndPin(context, request, replica, target(replica, toNode), call)
    return {}
  }
  const what = topic === '' ? 'the catalogue' : `${topic}/${partition}`
  const leaderNode = topic === '' ? topics.catalogue.leaderNode : topics.leaderOf(topic, partition)
  const refusal = notLeader(directory, { what, leaderNode, term: replica?.handle.term ?? 0 })
  if (call.forwarded || refusal.code !== 'NOT_LEADER') throw refusal
  return call.pass(leaderNode, request)
}

/** Whether this node leads the Raft group. If it has just been elected, waits briefly until it serves. */
async function startsLeading(
  { nodeId }: BrokerContext,
  { handle }: StartedGroup,
  signal: AbortSignal,
): Promise<boolean> {
  const deadline = performance.now() + HAND_OVER_MS
  while (!handle.leading && handle.leaderNode === nodeId && performance.now() < deadline && !signal.aborted) {
    await sleep(5, signal)
  }
  return handle.leading
}

/** Transfers leadership and pins it on the new leader, so that leader balancing does not undo the operator's choice. */
async function handOverAndPin(
  { log }: BrokerContext,
  { topic, partition }: TransferLeadershipRequest,
  replica: StartedGroup,
  toNode: number,
  { signal, pass }: RoutedCall<TransferLeadership>,
): Promise<void> {
  await handOver(replica, toNode, signal)
  try {
    await pass(toNode, { topic, partition, toNode }, { timeoutMs: HAND_OVER_MS })
  } catch (error) {
    log.warn(
      { topic, partition, toNode, reason: String(error) },
      'the leadership moved, but leader balancing may move it back',
    )
  }
}

/** Timeout of one leadership transfer attempt. */
const HAND_OVER_MS = 1_000
const HAND_OVER_ATTEMPTS_MAX = 3

/** Resolves when the target node leads. A transfer attempt fails if the target is behind or an election intervenes. */
async function handOver({ handle }: StartedGroup, toNode: number, signal: AbortSignal): Promise<void> {
  for (let attempt = 0; attempt < HAND_OVER_ATTEMPTS_MAX && !signal.aborted; attempt++) {
    if (handle.leading) handle.transferLeadership(toNode)
    const deadline = performance.now() + HAND_OVER_MS
    while (performance.now() < deadline && !signal.aborted) {
      if (handle.leaderNode === toNode) return
      await sleep(5, signal)
    }
  }
  const { leaderNode } = handle
  throw new MillraceError(
    'NO_LEADER',
    `the leadership did not move to node ${toNode}; leader is ${leaderNode}; try again`,
  )
}

/** The requested node, or the follower with the longest log. */
function target({ handle }: StartedGroup, toNode: number): number {
  const { followers } = handle.status()
  if (toNode !== 0) {
    if (followers.some(follower => follower.node === toNode)) return toNode
    throw new MillraceError(
      'INVALID_ARGUMENT',
      `to_node: node ${toNode} holds no other replica; nodes that do: ${followers.map(f => f.node).join(', ') || 'none'}`,
    )
  }
  const best = followers
    .filter(follower => follower.recentlyActive && !follower.learner)
    .toSorted((a, b) => b.match - a.match)[0]
  if (best !== undefined) return best.node
  throw new MillraceError('INVALID_ARGUMENT', 'to_node: no other node holds a replica that is up to date')
}
