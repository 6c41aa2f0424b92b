/**
 * Detects that this node was removed from its cluster. Nobody tells it that the removal is complete, so after a restart
 * it polls the other nodes while it knows no leader.
 *
 * A removal is complete only once all the node's Raft groups have replaced it. Until then it still votes in its
 * partitions, and follows the catalogue.
 */

import type { DescribeMembersResponse, NodeStatusResponse } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { sleep } from '@millrace/record/real-timers'
import type { BrokerContext } from './broker-context.ts'
import type { NodeDirectory, PeerClients } from './node-directory.ts'

const ANSWER_TIMEOUT_MS = 2_000
const RETRY_MS = 1_000

type Clients = Pick<NodeDirectory, 'self' | 'nodes' | 'clients' | 'clientUrl' | 'learn'>

type Membership = Pick<BrokerContext, 'nodeId' | 'members'>

/** Whether this node's catalogue says that its removal has begun. */
export function isRemovalBegun({ nodeId, members }: Membership): boolean {
  return members.nodes().some(({ node, removed }) => node === nodeId && removed)
}

/** @throws MillraceError NO_LEADER, which sends clients to another node, once this node's removal has begun */
export function refuseIfRemoved(context: Membership): void {
  if (!isRemovalBegun(context)) return
  const message = `node ${context.nodeId} is being removed from its cluster, or was removed: use another node`
  throw new MillraceError('NO_LEADER', message)
}

/** Resolves to true if this node's removal is complete, and to false once it knows a leader or stops. */
export async function wasRemoved(
  directory: Clients,
  hasLeader: () => boolean,
  stopping: AbortSignal,
): Promise<boolean> {
  for (;;) {
    await sleep(RETRY_MS, stopping)
    if (stopping.aborted || hasLeader()) return false
    if (await isOutOfAllGroups(directory)) return true
  }
}

/** Whether the other nodes agree that this node was removed and belongs to no Raft group. */
async function isOutOfAllGroups(directory: Clients): Promise<boolean> {
  const others = directory.nodes.flatMap(({ node }) => (node === directory.self ? [] : [node]))
  const answers = await Promise.all(others.map(node => ask(directory, node, describeMembers)))
  const members = answers.find(answer => answer !== undefined)
  if (members?.nodes.find(({ node }) => node === directory.self)?.removed !== true) return false
  const remaining = members.nodes.filter(({ removed }) => !removed)
  const statuses = await Promise.all(remaining.map(({ node }) => ask(directory, node, nodeStatus)))
  const led = statuses.flatMap(status => status?.replicas.filter(({ role }) => role === 'leader') ?? [])
  const groups = new Set(led.map(({ group }) => group))
  return (
    members.groups.every(({ group }) => groups.has(group)) &&
    // Until a Raft group's membership change is final, a restarting replica may still need the removed node's vote.
    led.every(({ membersFinalUpTo }) => membersFinalUpTo !== 0) &&
    !led.some(({ followers }) => followers.some(({ node }) => node === directory.self))
  )
}

/** Resolves to undefined if the node does not answer. */
async function ask<T>(
  directory: Clients,
  node: number,
  question: (cluster: PeerClients['cluster'], directory: Clients) => Promise<T>,
): Promise<T | undefined> {
  try {
    return await question(directory.clients(node).cluster, directory)
  } catch {
    return undefined
  }
}

/** Fetches the cluster's members, and learns the addresses of nodes that joined after this one was removed. */
async function describeMembers(cluster: PeerClients['cluster'], directory: Clients): Promise<DescribeMembersResponse> {
  const members = await cluster.describeMembers({}, { timeoutMs: ANSWER_TIMEOUT_MS })
  const { nodes } = await cluster.describeCluster({}, { timeoutMs: ANSWER_TIMEOUT_MS })
  directory.learn(nodes.filter(({ node }) => directory.clientUrl(node) === undefined))
  return members
}

function nodeStatus(cluster: PeerClients['cluster']): Promise<NodeStatusResponse> {
  return cluster.nodeStatus({}, { timeoutMs: ANSWER_TIMEOUT_MS })
}
