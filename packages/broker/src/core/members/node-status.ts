/** Reports this node's status: replicas, disk, and problems that need an operator. */
import { create } from '@bufbuild/protobuf'
import {
  DiskStatusSchema,
  FollowerStatusSchema,
  type LogDamage,
  LogDamageSchema,
  LogHoleSchema,
  NodeProblemSchema,
  type NodeStatusRequest,
  type NodeStatusResponse,
  NodeStatusResponseSchema,
  type RefusedGroup,
  RefusedGroupSchema,
  type ReplicaStatus,
  ReplicaStatusSchema,
  type SnapshotTransfer,
  SnapshotTransferSchema,
  type StateRepair,
  StateRepairSchema,
  StoredDataCheckSchema,
} from '@millrace/proto'
import type { GroupDamage, StateRepair as StateRepairStatus, TransferProgress } from '@millrace/raft-node'
import { type ClusterMembers, finalMembers, type StartedGroup, type Topics } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { nodeProblems } from '../problems/node-problems.ts'
import { bytesOfLog } from '../problems/seen-replicas.ts'

export async function nodeStatus(context: BrokerContext, request?: NodeStatusRequest): Promise<NodeStatusResponse> {
  const { logStore } = context
  const { backupMs } = context.topics
  const problems = nodeProblems(context).map(problem => create(NodeProblemSchema, problem))
  if (request?.brief === true) return create(NodeStatusResponseSchema, { problems })
  const response = create(NodeStatusResponseSchema, {
    node: context.nodeId,
    clusterId: context.clusterId,
    version: context.version,
    commit: context.commit,
    levelHeldBy: levelHeldBy(context.members.featureLevels(), context.topics.featureLevel),
    startedAt: BigInt(context.startedAt),
    ...(backupMs !== undefined && { backupTime: BigInt(backupMs) }),
    replicas: context.topics.replicas().map(replica => replicaStatus(replica, context.topics)),
    recordsAppended: BigInt(context.counters.recordsAppended),
    residentBytes: BigInt(process.memoryUsage.rss()),
    refused: refusedGroups(context),
    problems,
    stopStage: context.stopNotice.stage,
    cutOff: context.isCutOff?.() === true,
    waitingNodes: context.waiting.nodes,
  })
  if (logStore === undefined) return response
  const { diskFreeBytes, fsyncs, fsyncMsTotal, storedData } = logStore.stats()
  response.disk = create(DiskStatusSchema, {
    freeBytes: wholeBytes(diskFreeBytes),
    usedBytes: wholeBytes(await context.diskUsedBytes()),
    fsyncs: BigInt(fsyncs),
    fsyncMsMean: fsyncs === 0 ? 0 : fsyncMsTotal / fsyncs,
    acceptsAppends: logStore.acceptsAppends,
    reserveBytes: BigInt(context.settings.diskReserveBytes),
  })
  if (storedData !== undefined) {
    response.storedData = create(StoredDataCheckSchema, {
      bytesChecked: BigInt(storedData.bytesChecked),
      bytesTotal: BigInt(storedData.bytesTotal),
      lastRoundEnded: BigInt(storedData.lastRoundEndedMs),
      damaged: BigInt(storedData.damaged),
    })
  }
  return response
}

/** The nodes with `holdFeatureLevel`, if the cluster's level would rise without that setting. */
export function levelHeldBy(nodes: ReturnType<ClusterMembers['featureLevels']>, featureLevel: number): number[] {
  if (nodes.some(({ known }) => known <= featureLevel)) return []
  return nodes.filter(({ holds }) => holds).map(({ node }) => node)
}

/** Raft groups whose log the log store refused, or whose replica could not be opened. */
function refusedGroups({ logStore, failedReplicas }: BrokerContext): RefusedGroup[] {
  const reasons = new Map(failedReplicas().map(({ group, reason }) => [group, reason]))
  for (const { group, reason } of logStore?.refused() ?? []) if (!reasons.has(group)) reasons.set(group, reason.message)
  return [...reasons].map(([group, reason]) => create(RefusedGroupSchema, { group: BigInt(group), reason }))
}

/** Clamps a byte count to a safe integer: the in-memory log store reports infinite space. */
function wholeBytes(bytes: number): bigint {
  return BigInt(Number.isSafeInteger(bytes) ? bytes : Number.MAX_SAFE_INTEGER)
}

function replicaStatus(
  { topic, partition, handle, highWatermark }: StartedGroup,
  { compaction }: Topics,
): ReplicaStatus {
  const status = handle.status()
  return create(ReplicaStatusSchema, {
    group: BigInt(status.group),
    topic,
    partition,
    role: status.role,
    leaderNode: status.leaderNode,
    term: BigInt(status.term),
    commit: BigInt(status.commit),
    applied: BigInt(status.applied),
    lastIndex: BigInt(status.lastIndex),
    highWatermark: BigInt(highWatermark),
    replica: status.replica,
    halted: status.halted !== undefined,
    lostEnd: status.hasLostEnd === true,
    storedBytes: BigInt(handle.leading ? bytesOfLog(handle) + (compaction.status(status.group)?.bytes ?? 0) : 0),
    membersFinalUpTo: finalMembers(status)?.highest ?? 0,
    ...(status.damage !== undefined && { damage: logDamage(status.damage) }),
    ...(status.state !== undefined && { state: stateRepair(status.state) }),
    ...(status.receiving !== undefined && { receiving: transfer(status.receiving) }),
    followers: status.followers.map(({ node, replica, learner, match, state, recentlyActive, isStalled, snapshot }) =>
      create(FollowerStatusSchema, {
        node,
        match: BigInt(match),
        state,
        lag: BigInt(Math.max(0, status.lastIndex - match)),
        recentlyActive,
        replica,
        learner,
        stalled: isStalled === true,
        ...(snapshot !== undefined && { snapshot: transfer(snapshot) }),
      }),
    ),
  })
}

function stateRepair({ missing, least = 0, restored, lastSource }: StateRepairStatus): StateRepair {
  return create(StateRepairSchema, { missing, least: BigInt(least), restored: BigInt(restored), lastSource })
}

function logDamage({ holes, entriesMissing, framesRepaired, lastSource }: GroupDamage): LogDamage {
  return create(LogDamageSchema, {
    holes: holes.map(({ first, last }) => create(LogHoleSchema, { first: BigInt(first), last: BigInt(last) })),
    entriesMissing: BigInt(entriesMissing),
    entriesRepaired: BigInt(framesRepaired),
    lastSource,
  })
}

function transfer({ index, bytes, bytesTotal }: TransferProgress): SnapshotTransfer {
  return create(SnapshotTransferSchema, { index: BigInt(index), bytes: BigInt(bytes), bytesTotal: BigInt(bytesTotal) })
}
