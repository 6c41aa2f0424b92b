/** The report of `millrace cluster status`: leaders, replica lag, disks and problems. */
import {
  ClusterService,
  type DescribeClusterResponse,
  type DescribeMembersResponse,
  type MemberGroup,
  type NodeStatusResponse,
  ReplicationBy,
  StopStage,
  type Topic,
  TopicService,
} from '@millrace/proto'
import { buildName, mixedBuilds } from '@millrace/proto/build-name'
import { fieldsIn, NODE_FIELDS, TOPIC_FIELDS, type ValuesOf } from '@millrace/record'
import { nameOf, problemsOf, warningsOf } from '../cluster/cluster-problems.ts'
import { type ClusterSummary, leadersPerNode, type NodeReport, summarize } from '../cluster/cluster-summary.ts'
import { type ClusterTarget, nodeUrl } from '../cluster/cluster-target.ts'
import { lagText } from '../cluster/lag-text.ts'
import { ask, describeCluster } from '../cluster/node-api.ts'
import { nodeReports } from '../cluster/node-reports.ts'
import { isBeingRemoved } from '../cluster/replica-faults.ts'
import { storedDataJson, storedDataLines } from '../cluster/stored-data.ts'
import { formatBytes, formatCount, formatCounted } from '../terminal/quantities.ts'
import { left, right, tableLines } from '../terminal/table.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { growthHints, liftedLimitHints } from './growing-topics.ts'

export interface ClusterStatus {
  readonly clusterId: string
  readonly summary: ClusterSummary
  /** Each node's addresses and rack, by node id. */
  readonly settings: ReadonlyMap<number, ValuesOf<typeof NODE_FIELDS>>
  readonly problems: readonly string[]
  readonly warnings: readonly string[]
  /** Suggestions that do not make the cluster unhealthy. */
  readonly hints: readonly string[]
}

export async function clusterStatus(given: ClusterTarget): Promise<ClusterStatus> {
  const [target, cluster] = await describeByMember(given)
  const { clusterId, node: from, nodes } = cluster
  const topics = ask(target, TopicService.method.listTopics, {}).then(
    answer => answer.topics,
    () => undefined,
  )
  const membership = ask(target, ClusterService.method.describeMembers, {}).catch(() => undefined)
  const summary = summarize(await nodeReports(given, cluster))
  const unreachable = nodes.flatMap(({ node, peerAddress, reachable }) =>
    reachable ? [] : [{ node, from, peerAddress }],
  )
  const problems = problemsOf(summary, { topics: await topics, unreachable })
  const members = await membership
  const hints = [
    ...relayHints(summary),
    ...stopHints(summary),
    ...upgradeHints(summary.nodes.flatMap(({ status }) => status ?? [])),
    ...(members === undefined ? [] : drainedHints(members, summary)),
    ...replicationHints((await topics) ?? [], summary.nodes.filter(({ status }) => !isBeingRemoved(status)).length),
    ...singleNodeHints((await topics) ?? [], summary),
    ...growthHints((await topics) ?? []),
    ...liftedLimitHints((await topics) ?? [], cluster.featureLevel),
  ]
  const settings = new Map(
    nodes.map(described => {
      const member = members?.nodes.find(({ node }) => node === described.node)
      return [described.node, fieldsIn(NODE_FIELDS, { ...described, ...member })]
    }),
  )
  return { clusterId, summary, settings, problems, warnings: warningsOf(summary), hints }
}

/**
 * A removed node omits itself once it has no partitions. Only the others know whether its removal is complete.
 * @returns the addresses for further calls, and the description
 */
async function describeByMember(given: ClusterTarget): Promise<[ClusterTarget, DescribeClusterResponse]> {
  const first = await describeCluster(given)
  if (first.nodes.some(({ node }) => node === first.node)) return [given, first]
  const others = first.nodes.map(({ clientUrl }) => nodeUrl(given, clientUrl))
  const target = { ...given, urls: [...others, ...given.urls] }
  // An advertised address such as localhost:7070 may lead to another cluster, or to another program.
  const second = await describeCluster(target).catch(() => undefined)
  return second?.clusterId === first.clusterId ? [target, second] : [given, first]
}

function relayHints({ nodes }: ClusterSummary): readonly string[] {
  const asked = nodes.filter(({ through }) => through !== undefined).map(({ node }) => node)
  if (asked.length === 0) return []
  const which = `${asked.length === 1 ? 'node' : 'nodes'} ${asked.join(', ')}`
  return [`${which}: asked through --url, since the address in the table does not lead there from here`]
}

function stopHints({ nodes }: ClusterSummary): readonly string[] {
  return nodes.flatMap(({ node, status }) => {
    if (status?.stopStage === StopStage.LEAVING) return [`node ${node} is about to stop`]
    if (status?.stopStage !== StopStage.WAITING) return []
    return [`node ${node} waits until it may stop; for the reason: millrace cluster may-stop ${node}`]
  })
}

/** Points out an upgrade that is not finished. */
export function upgradeHints(nodes: readonly NodeStatusResponse[]): readonly string[] {
  const mixed = mixedBuilds(nodes)
  const held = Array.from(
    new Set(nodes.flatMap(({ levelHeldBy }) => levelHeldBy)),
    node => `node ${node} has holdFeatureLevel, so new features are off; to turn them on: millrace cluster upgrade`,
  )
  return mixed === undefined ? held : [mixed, ...held]
}

function drainedHints({ nodes, groups }: DescribeMembersResponse, { partitions }: ClusterSummary): readonly string[] {
  const led = new Map(partitions.filter(({ voters }) => voters > 0).map(partition => [nameOf(partition), partition]))
  return nodes.flatMap(({ node, drained }) => {
    if (!drained) return []
    const isLeaving = (group: MemberGroup): boolean =>
      led.get(nameOf(group))?.lag.has(node) === true && !group.replicas.some(place => place.node === node)
    if (partitions.some(({ leader }) => leader === node) || groups.some(isLeaving))
      return `node ${node} is being drained: keep it running until millrace cluster drain-node ${node} succeeds`
    // Only a leader knows the replicas that a move has not removed yet.
    const unknown = groups.find(group => !led.has(nameOf(group)))
    if (unknown !== undefined) return `node ${node} may still be needed: no leader of ${nameOf(unknown)} answers`
    return `node ${node} is drained; when its maintenance is over: millrace cluster drain-node ${node} --undo`
  })
}

/**
 * Suggests more replicas for topics that Millrace's first version created. These do not record whether low replication
 * was intended, so it is not raised automatically.
 */
export function replicationHints(topics: readonly Topic[], nodes: number): readonly string[] {
  const usual = Math.min(TOPIC_FIELDS.replication.fallback, nodes)
  return topics.flatMap(({ name, config }) => {
    const { replication = 0, replicationBy } = config ?? {}
    if (replicationBy !== ReplicationBy.UNSPECIFIED || replication >= usual) return []
    const change = (count: number): string => `millrace topics alter ${name} --replication ${count}`
    return [
      `${name} has ${replication} of ${usual} usual replicas: ${change(usual)}; if that is meant, ${change(replication)}`,
    ]
  })
}

/** Topics keep their replication in a restore or a recovery onto one node. */
function singleNodeHints(topics: readonly Topic[], { nodes }: ClusterSummary): readonly string[] {
  const count = topics.filter(({ config }) => (config?.replication ?? 0) > 1).length
  if (nodes.length > 1 || count === 0) return []
  const have = formatCounted(count, 'replicated topic has', 'replicated topics have')
  return [`the cluster has one node, so ${have} only one copy; unless this is a rehearsal: millrace cluster add-node`]
}

export function isHealthy({ problems, warnings }: ClusterStatus): boolean {
  return problems.length === 0 && warnings.length === 0
}

export function printStatus(terminal: Terminal, status: ClusterStatus): void {
  const { clusterId, summary, problems, warnings, hints } = status
  terminal.print(`cluster ${clusterId}`)
  terminal.print('')
  for (const line of nodeTable(terminal, status)) terminal.print(line)
  terminal.print('')
  for (const line of partitionTable(terminal, summary)) terminal.print(line)
  terminal.print('')
  for (const line of storedDataLines(summary.nodes)) terminal.print(line)
  const backupMs = lastBackupMs(summary)
  if (backupMs !== undefined) terminal.print(`last whole backup: ${ageOf(backupMs)} ago`)
  if (isHealthy(status)) terminal.print(terminal.paint('green', 'Healthy: every replica is in step.'))
  for (const problem of problems) terminal.print(terminal.paint('red', problem))
  for (const warning of warnings) terminal.print(terminal.paint('yellow', warning))
  for (const hint of hints) terminal.print(hint)
}

/** Takes the newest answer, since a node's catalogue may be behind. */
function lastBackupMs({ nodes }: ClusterSummary): number | undefined {
  return Math.max(0, ...nodes.map(({ status }) => Number(status?.backupTime ?? 0))) || undefined
}

/** In whole minutes, and from two hours on in whole hours. */
function ageOf(timeMs: number): string {
  const minutes = Math.max(0, Math.floor((Date.now() - timeMs) / 60_000))
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h`
}

function nodeTable(terminal: Terminal, { summary, settings }: ClusterStatus): string[] {
  const leaders = leadersPerNode(summary)
  return tableLines(
    [
      ...right('node'),
      ...left('client', 'version'),
      ...right('leads', 'memory', 'disk used', 'free', 'fsync mean'),
      ...([...settings.values()].some(({ rack }) => rack) ? left('rack') : []),
    ],
    summary.nodes.map(({ node, url, status, isConnected }) =>
      status === undefined
        ? [
            String(node),
            url,
            isConnected ? terminal.paint('yellow', 'no status') : terminal.paint('red', 'does not answer'),
          ]
        : [
            String(node),
            url,
            buildName(status),
            String(leaders.get(node) ?? 0),
            formatBytes(Number(status.residentBytes)),
            ...diskCells(status),
            settings.get(node)?.rack ?? '',
          ],
    ),
  )
}

function diskCells({ disk }: NodeStatusResponse): string[] {
  if (disk === undefined) return ['-', '-', '-']
  return [formatBytes(Number(disk.usedBytes)), formatBytes(Number(disk.freeBytes)), `${disk.fsyncMsMean.toFixed(2)} ms`]
}

function partitionTable(terminal: Terminal, summary: ClusterSummary): string[] {
  return tableLines(
    [...left('partition'), ...right('leader', 'term'), ...left('replicas'), ...right('records'), ...left('behind')],
    summary.partitions.map(partition => [
      partition.topic === '' ? '(catalogue)' : nameOf(partition),
      partition.leader === 0 ? terminal.paint('red', 'none') : String(partition.leader),
      String(partition.term),
      partition.replicas.join(' '),
      partition.topic === '' ? '' : formatCount(partition.highWatermark),
      partition.underReplicated ? terminal.paint('yellow', lagText(partition)) : lagText(partition),
    ]),
  )
}

export function statusJson(status: ClusterStatus): object {
  const { clusterId, summary, settings, problems, warnings, hints } = status
  const leaders = leadersPerNode(summary)
  const backupMs = lastBackupMs(summary)
  return {
    clusterId,
    healthy: isHealthy(status),
    ...(backupMs !== undefined && { lastBackupAt: new Date(backupMs).toISOString() }),
    problems: [...problems, ...warnings],
    hints,
    nodes: summary.nodes.map(report => {
      return { ...nodeJson(report), ...settings.get(report.node), leads: leaders.get(report.node) ?? 0 }
    }),
    partitions: summary.partitions.map(partition => ({
      topic: partition.topic === '' ? null : partition.topic,
      partition: partition.partition,
      leaderNode: partition.leader,
      // The older name of the JSON field `leaderNode`, kept for scripts.
      leader: partition.leader === 0 ? null : partition.leader,
      term: partition.term,
      replicas: partition.replicas,
      voters: partition.voters,
      highWatermark: partition.highWatermark,
      underReplicated: partition.underReplicated,
      lag: Object.fromEntries(
        [...partition.lag].map(([node, entries]) => [node, Number.isFinite(entries) ? entries : null]),
      ),
      snapshots: Object.fromEntries(partition.snapshots),
    })),
  }
}

function nodeJson({ node, url, status }: NodeReport): object {
  return {
    node,
    url,
    answers: status !== undefined,
    version: status?.version ?? null,
    commit: status?.commit || null,
    residentBytes: status === undefined ? null : Number(status.residentBytes),
    problems: status?.problems.map(({ code, message }) => ({ code, message })) ?? [],
    disk:
      status?.disk === undefined
        ? null
        : {
            usedBytes: Number(status.disk.usedBytes),
            freeBytes: Number(status.disk.freeBytes),
            fsyncs: Number(status.disk.fsyncs),
            fsyncMsMean: status.disk.fsyncMsMean,
            acceptsAppends: status.disk.acceptsAppends,
          },
    storedData: storedDataJson(status?.storedData),
  }
}
