/**
 * Lists a cluster's problems: those that nodes report, and those found by comparing their statuses. One cause gives one
 * line, however many partitions it affects. A cluster without problems and warnings is healthy.
 */
import type { NodeProblem, NodeStatusResponse, Topic } from '@millrace/proto'
import { formatCounted } from '../terminal/quantities.ts'
import type { ClusterSummary, NodeReport, PartitionSummary } from './cluster-summary.ts'
import { lagText } from './lag-text.ts'
import { isUnreachable } from './replica-faults.ts'

/** Problem codes that `cluster status --wait` ignores, because the remedy may be a rolling restart. */
const WARNINGS: readonly string[] = [
  'CERTIFICATE_ENDS',
  'DISK_FILLS',
  'PROVIDER_AWAY',
  'MEMORY_FULL',
  'MEMORY_EXHAUSTED',
  'FORK_SET_ASIDE',
]

/** Up to this many partitions with the same problem get a line each. */
const LISTED_PARTITIONS_MAX = 3

interface PartitionProblem {
  readonly text: string
  /** The same for all partitions that have this problem. */
  readonly cause: string
}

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
  const down = new Set(summary.nodes.filter(storesNothing).map(({ node }) => node))
  return [
    ...summary.nodes.flatMap(report => nodeProblems(report, summary)),
    ...silentRemovedNodes(summary),
    ...unreachable.flatMap(entry => unreachableProblem(summary, entry)),
    ...folded(summary.partitions.flatMap(partition => partitionProblem(partition, down))),
    ...(topics === undefined
      ? ['no node can list the topics, so missing replicas are not detected']
      : folded(topics.flatMap(topic => missingReplicas(summary, topic)))),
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

/** Whether a node's own problem explains why its replicas do not count. */
function storesNothing({ status }: NodeReport): boolean {
  return status === undefined || status.disk?.acceptsAppends === false || status.problems.some(isStuckDisk)
}

function isStuckDisk({ code }: NodeProblem): boolean {
  return code === 'DISK_STUCK'
}

function nodeProblems(report: NodeReport, { nodes, partitions }: ClusterSummary): string[] {
  const { node, status } = report
  const affected = partitions.filter(({ topic, faults }) => topic !== '' && faults.has(node)).length
  const effect = affected === 0 ? '' : `; ${formatCounted(affected, 'partition is', 'partitions are')} under-replicated`
  if (status === undefined) return [`${silenceText(report, nodes)}${effect}`]
  const problems: string[] = []
  if (status.disk?.acceptsAppends === false) {
    const led = partitions.filter(({ topic, leader }) => topic !== '' && leader === node).length
    const refusal = led === 0 ? '' : `, appends are refused in the ${formatCounted(led, 'partition')} that it leads`
    problems.push(`node ${node}: its disk is full${refusal}${effect}`)
  }
  const refusals = status.refused.map(({ group, reason }) => ({
    text: `node ${node} refuses group ${group}: ${reason}`,
    // Rebuilds that wait for disk space differ only in their sizes and folders.
    cause: reason.replace(/ for a copy of .*/, ''),
  }))
  problems.push(...folded(refusals))
  for (const { topic, partition, state } of status.replicas)
    if (state?.missing)
      problems.push(`node ${node} has lost the state of ${nameOf({ topic, partition })}, and fetches another's`)
  for (const problem of reported(status, nodes))
    problems.push(`node ${node}: ${problem.message}${isStuckDisk(problem) ? effect : ''}`)
  return problems
}

/** Describes a node without a status, with the reason why the first of its peers cannot reach it. */
function silenceText({ node, url, isConnected, notReady }: NodeReport, nodes: readonly NodeReport[]): string {
  const ofPeer = nodes.flatMap(({ status }) => status?.problems ?? []).find(problem => isUnreachable(node, problem))
  const peers = ofPeer === undefined ? '' : `, and ${ofPeer.message.slice(`node ${node} `.length)}`
  if (notReady !== undefined) return `node ${node} does not serve yet: ${notReady}${peers}`
  if (isConnected === true)
    return `node ${node} is connected to the cluster, but its status cannot be fetched from ${url}${peers}`
  return `node ${node} does not answer at ${url}${peers}`
}

/** A removed node is listed only while it is connected, but belongs to the catalogue until its replicas have moved. */
function silentRemovedNodes({ nodes, partitions }: ClusterSummary): string[] {
  const lags = partitions.find(({ topic }) => topic === '')?.lag ?? []
  return [...lags]
    .filter(([id, lag]) => !Number.isFinite(lag) && !nodes.some(({ node }) => node === id))
    .map(([id]) => `node ${id} is being removed, and does not answer: start it, unless its folder is lost`)
}

/** Returns a node's reported problems, except warnings, closed replicas and silent peers, which are listed separately. */
function reported({ problems }: NodeStatusResponse, nodes: readonly NodeReport[]): NodeProblem[] {
  const silent = nodes.filter(({ status }) => status === undefined)
  return problems
    .filter(({ code }) => code !== 'REPLICA_CLOSED' && !WARNINGS.includes(code))
    .filter(problem => !silent.some(({ node }) => isUnreachable(node, problem)))
}

/** Reports an unreachable peer on behalf of first-release nodes, which do not report it themselves. */
function unreachableProblem({ nodes }: ClusterSummary, { node, from, peerAddress }: UnreachableNode): string[] {
  const statusOf = (id: number): NodeStatusResponse | undefined => nodes.find(entry => entry.node === id)?.status
  const isReported = statusOf(from)?.problems.some(({ code }) => code === 'PEER_UNREACHABLE') === true
  // A node that does not respond at all has already been reported.
  if (isReported || statusOf(node) === undefined) return []
  return [`node ${from} cannot reach node ${node} at ${peerAddress}`]
}

/** @param down nodes whose own line counts the partitions that they leave under-replicated */
function partitionProblem(partition: PartitionSummary, down: ReadonlySet<number>): PartitionProblem[] {
  const name = nameOf(partition)
  if (partition.leader === 0) return [{ text: `${name} has no leader`, cause: 'no leader' }]
  const faults = [...partition.faults].filter(([node]) => !down.has(node))
  if (faults.length === 0) return []
  // Each copy shows its own progress. A leader makes only a few at a time.
  const cause = partition.copies.size > 0 ? name : faults.map(String).toSorted().join()
  return [{ text: `${name} is under-replicated: ${lagText(partition)}`, cause }]
}

/** Partitions that have fewer replicas than their topic should have, as while a recovered cluster grows. */
function missingReplicas(
  { nodes, partitions }: ClusterSummary,
  { name, config, partitions: wanted }: Topic,
): PartitionProblem[] {
  const replication = config?.replication ?? 0
  return wanted.flatMap(({ partition, nodes: places }) => {
    const found = partitions.find(entry => entry.topic === name && entry.partition === partition)
    if (found === undefined && nodes.some(({ node, isConnected }) => isConnected && places.includes(node))) return []
    if (found === undefined)
      return [{ text: `${name}/${partition} has no replica on any node that answers`, cause: 'no replica' }]
    // Only a leader knows the number of voters.
    if (found.voters === 0 || found.voters >= replication) return []
    // A single node has all the replicas that it can have. `singleNodeHints` names such topics.
    if (nodes.length === 1) return []
    const copying = [...found.copies.keys()]
    // The partition is listed as under-replicated, with the progress of that copy.
    if (copying.some(node => found.faults.has(node))) return []
    // The missing voters have a node, whose rebuild has not begun. The partition is listed as under-replicated too.
    if (found.voters + found.faultyLearners >= replication) return []
    const advice = 'if no node is about to get one, add a node: millrace cluster add-node'
    const cause = `has ${found.voters} of ${replication} replicas; ${copying.length > 0 ? lagText(found) : advice}`
    return [{ text: `${name}/${partition} ${cause}`, cause }]
  })
}

/** Names only the first of many partitions with the same problem. The table of partitions lists them all. */
function folded(problems: readonly PartitionProblem[]): string[] {
  return [...Map.groupBy(problems, ({ cause }) => cause).values()].flatMap(same =>
    same.length <= LISTED_PARTITIONS_MAX
      ? same.map(({ text }) => text)
      : `${same[0]!.text} (and ${formatCounted(same.length - 1, 'more partition')})`,
  )
}
