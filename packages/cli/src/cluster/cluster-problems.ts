/**
 * Lists a cluster's problems, one line each: those that nodes report, and those found by comparing their statuses. A
 * cluster without problems and warnings is healthy.
 */
import type { NodeStatusResponse, Topic } from '@millrace/proto'
import type { ClusterSummary, NodeReport, PartitionSummary } from './cluster-summary.ts'
import { lagText } from './lag-text.ts'

/** Problem codes that `cluster status --wait` ignores, because the remedy may be a rolling restart. */
const WARNINGS: readonly string[] = [
  'CERTIFICATE_ENDS',
  'PROVIDER_AWAY',
  'MEMORY_FULL',
  'MEMORY_EXHAUSTED',
  'FORK_SET_ASIDE',
]

/** A node that another one cannot reach. */
export interface UnreachableNode {
  readonly node: number
  /** The node that failed to connect to the unreachable one. */
  readonly from: number
  readonly peerAddress: string
}

export interface ClusterExpectation {
  /** The cluster's topics. Undefined if no node could list them. */
  readonly topics: readonly Topic[] | undefined
  readonly unreachable: readonly UnreachableNode[]
}

export function problemsOf(summary: ClusterSummary, { topics, unreachable }: ClusterExpectation): string[] {
  return [
    ...summary.nodes.flatMap(nodeProblems),
    ...unreachable.flatMap(entry => unreachableProblem(summary, entry)),
    ...summary.partitions.flatMap(partitionProblem),
    ...(topics === undefined
      ? ['no node can list the topics, so missing replicas are not detected']
      : topics.flatMap(topic => missingReplicas(summary, topic))),
  ]
}

/** Lists conditions that do not disrupt service yet, but need an operator's action. */
export function warningsOf({ nodes }: ClusterSummary): string[] {
  return nodes.flatMap(({ node, status }) =>
    (status?.problems ?? []).flatMap(({ code, message }) =>
      WARNINGS.includes(code) ? [`node ${node}: ${message}`] : [],
    ),
  )
}

export function nameOf({ topic, partition }: Pick<PartitionSummary, 'topic' | 'partition'>): string {
  return topic === '' ? 'the catalogue' : `${topic}/${partition}`
}

function nodeProblems({ node, url, status, isConnected, notReady }: NodeReport): string[] {
  if (notReady !== undefined) return [`node ${node} does not serve yet: ${notReady}`]
  if (isConnected === true)
    return [`node ${node} is connected to the cluster, but its status cannot be fetched from ${url}`]
  if (status === undefined) return [`node ${node} does not answer at ${url}`]
  const problems: string[] = []
  if (status.disk?.acceptsAppends === false) problems.push(`node ${node}: its disk is full, appends are refused`)
  for (const { group, reason } of status.refused) problems.push(`node ${node} refuses group ${group}: ${reason}`)
  for (const { topic, partition, state } of status.replicas)
    if (state?.missing)
      problems.push(`node ${node} has lost the state of ${nameOf({ topic, partition })}, and fetches another's`)
  return [...problems, ...reported(status).map(({ message }) => `node ${node}: ${message}`)]
}

/** Returns a node's reported problems, except warnings and closed replicas, which are listed separately. */
function reported({ problems }: NodeStatusResponse): NodeStatusResponse['problems'] {
  return problems.filter(({ code }) => code !== 'REPLICA_CLOSED' && !WARNINGS.includes(code))
}

/** Reports an unreachable peer on behalf of first-release nodes, which do not report it themselves. */
function unreachableProblem({ nodes }: ClusterSummary, { node, from, peerAddress }: UnreachableNode): string[] {
  const statusOf = (id: number): NodeStatusResponse | undefined => nodes.find(entry => entry.node === id)?.status
  const isReported = statusOf(from)?.problems.some(({ code }) => code === 'PEER_UNREACHABLE') === true
  // A node that does not respond at all has already been reported.
  if (isReported || statusOf(node) === undefined) return []
  return [`node ${from} cannot reach node ${node} at ${peerAddress}`]
}

function partitionProblem(partition: PartitionSummary): string[] {
  if (partition.leader === 0) return [`${nameOf(partition)} has no leader`]
  return partition.underReplicated ? [`${nameOf(partition)} is under-replicated: ${lagText(partition)}`] : []
}

/** Partitions that have fewer replicas than their topic should have, as after a recovery. */
function missingReplicas({ nodes, partitions }: ClusterSummary, { name, config, partitions: wanted }: Topic): string[] {
  const replication = config?.replication ?? 0
  return wanted.flatMap(({ partition, nodes: places }) => {
    const found = partitions.find(entry => entry.topic === name && entry.partition === partition)
    if (found === undefined && nodes.some(({ node, isConnected }) => isConnected && places.includes(node))) return []
    if (found === undefined) return [`${name}/${partition} has no replica on any node that answers`]
    // Only a leader knows the number of voters.
    if (found.voters === 0 || found.voters >= replication) return []
    const advice = 'if no node is about to get one, add a node: millrace cluster add-node'
    return [`${name}/${partition} has ${found.voters} of ${replication} replicas; ${advice}`]
  })
}
