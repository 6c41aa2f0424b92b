/** Collects each node's own status for the console. Unresponsive nodes are listed as such. */
import { create } from '@bufbuild/protobuf'
import {
  type ConsoleService,
  DescribeNodesResponseSchema,
  NodeProblemSchema,
  type NodeRow,
  NodeRowSchema,
} from '@millrace/proto'
import { wallMs } from '@millrace/record/real-timers'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { ScatterGatherMethod } from '../../core/cluster/node-call.ts'
import { otherNodes } from '../../core/cluster/other-nodes.ts'
import { diskRemedyText } from '../../core/problems/disk-fill.ts'
import { nodeProblems } from '../../core/problems/node-problems.ts'
import { countLeaderless, countUnderReplicated, seeReplicas } from '../../core/problems/seen-replicas.ts'
import { diskFullInMs } from './disk-forecast.ts'
import { groupsWithoutLeader, lostPartitions } from './lost-partitions.ts'

export const describeNodes: ScatterGatherMethod<typeof ConsoleService.method.describeNodes> = {
  handle: async context => create(DescribeNodesResponseSchema, { nodes: [rowOf(context)] }),
  others: otherNodes,
  join: (context, _request, answers) => {
    const { directory, members, topics } = context
    const known = new Map(answers.flatMap(({ nodes }) => nodes.map(row => [row.node, row])))
    const listed = members.nodes().filter(({ awaited, departed }) => !awaited && !departed)
    const nodes = listed.map(({ node, drained }) => {
      const clientUrl = directory.clientUrl(node) ?? ''
      const row = known.get(node) ?? create(NodeRowSchema, { node, answers: false })
      return { ...row, clientUrl, drained, groupsWithoutLeader: [] }
    })
    const answered = [...known.values()]
    return {
      nodes,
      partitions: topics.list().reduce((sum, { partitions }) => sum + partitions.length, 0),
      // Take the maximum, not the sum: each node counts all leaderless partitions that it knows of.
      partitionsWithoutLeader: Math.max(0, ...answered.map(row => row.partitionsWithoutLeader)),
      partitionsUnderReplicated: answered.reduce((sum, row) => sum + row.partitionsUnderReplicated, 0),
      lost: lostPartitions(context, answered),
      catalogueWithoutLeader: topics.catalogue.leaderNode === 0,
      ...(topics.backupMs !== undefined && { backupTime: BigInt(topics.backupMs) }),
    }
  },
}

function rowOf(context: BrokerContext): NodeRow {
  const { counters, logStore, nodeId, startedAt, tls, topics, version, commit } = context
  const replicas = seeReplicas(topics)
  const sources = { ...context, seen: () => replicas }
  const ofTopics = replicas.filter(({ topic }) => topic !== '')
  const row = create(NodeRowSchema, {
    node: nodeId,
    answers: true,
    version,
    commit,
    startTime: BigInt(startedAt),
    leads: ofTopics.filter(({ leading }) => leading).length,
    replicas: ofTopics.length,
    acceptsAppends: logStore?.acceptsAppends ?? true,
    residentBytes: BigInt(process.memoryUsage.rss()),
    problems: [...nodeProblems(context)],
    partitionsWithoutLeader: countLeaderless(sources),
    groupsWithoutLeader: groupsWithoutLeader(context),
    partitionsUnderReplicated: countUnderReplicated(sources),
    appended: BigInt(counters.recordsAppended),
    read: BigInt(counters.recordsRead),
  })
  if (tls !== undefined) row.certificateEnd = BigInt(tls.certificateEndMs)
  if (logStore === undefined) return row
  const { diskFreeBytes, diskSizeBytes = 0 } = logStore.stats()
  row.diskFreeBytes = BigInt(Math.floor(diskFreeBytes))
  row.diskSizeBytes = BigInt(Math.floor(diskSizeBytes))
  const fullInMs = diskFullInMs(context.features.console.history.get(`node/${nodeId}/free`), wallMs())
  const isAnnounced = row.problems.some(({ code }) => code === 'DISK_FILLS')
  if (fullInMs === undefined || !logStore.acceptsAppends || isAnnounced) return row
  const message = `at the pace of the last hour, the disk is full in ${hours(fullInMs)}: ${diskRemedyText(context)}`
  row.problems.push(create(NodeProblemSchema, { code: 'DISK_FILLS', message }))
  return row
}

function hours(ms: number): string {
  const minutes = Math.round(ms / 60_000)
  return minutes < 120 ? `${minutes} minutes` : `${Math.round(minutes / 60)} hours`
}
