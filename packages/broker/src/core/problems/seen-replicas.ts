/** Samples the status of local replicas, and counts under-replicated and leaderless partitions from it. */
import type { GroupHandle, GroupStatus } from '@millrace/raft-node'
import type { ClusterMembers, PartitionInfo, Topics } from '@millrace/topics'

export interface SeenReplica {
  readonly topic: string
  readonly leading: boolean
  /** The leader's node id, or 0 if the replica knows no leader. */
  readonly leaderNode: number
  readonly status: GroupStatus
  /** Size of the replica's log. */
  readonly bytes: number
}

/** Lag in entries that counts as in flight, not as behind. `cluster status` uses the same threshold. */
const LAG_IN_FLIGHT = 64

export interface PartitionSources {
  readonly nodeId: number
  readonly topics: Pick<Topics, 'list'>
  /** Status of the local replicas, as sampled for the current scrape. */
  readonly seen: () => readonly SeenReplica[]
  readonly members: Pick<ClusterMembers, 'nodes'>
  readonly isConnected: (node: number) => boolean
}

export function seeReplicas(topics: Pick<Topics, 'replicas'>): readonly SeenReplica[] {
  return topics.replicas().map(({ topic, handle }) => {
    const { leading, leaderNode } = handle
    return { topic, leading, leaderNode, status: handle.status(), bytes: bytesOfLog(handle) }
  })
}

export function bytesOfLog({ log }: Pick<GroupHandle, 'log'>): number {
  return log.segments().reduce((total, segment) => total + segment.bytes, 0)
}

export function countUnderReplicated({ topics, seen }: PartitionSources): number {
  const wanted = new Map(topics.list().map(({ name, config }) => [name, config.replication]))
  let count = 0
  for (const { topic, leading, status } of seen()) {
    if (!leading) continue
    const voters = status.followers.filter(({ learner }) => !learner).length + 1
    if (replicasUpToDate(status) < Math.max(voters, wanted.get(topic) ?? 0)) count++
  }
  return count
}

function replicasUpToDate({ followers, lastIndex }: GroupStatus): number {
  let count = 1
  for (const { learner, recentlyActive, isStalled, match } of followers)
    if (!learner && recentlyActive && isStalled !== true && lastIndex - match <= LAG_IN_FLIGHT) count++
  return count
}

/**
 * Counts partitions for which this node knows no leader, since no leader could report them. A partition without a local
 * replica, or with a new one that no leader has contacted yet, counts if none of its other nodes is reachable.
 */
export function countLeaderless({ nodeId, topics, seen, isConnected }: PartitionSources): number {
  const leaderless = seen().filter(({ leaderNode }) => leaderNode === 0)
  const queued = new Set(
    leaderless.flatMap(({ topic, status }) => (topic !== '' && status.term === 0 ? status.group : [])),
  )
  const isElsewhere = ({ group, replicas }: PartitionInfo): boolean =>
    queued.has(group) || replicas.every(({ node }) => node !== nodeId)
  const lost = topics
    .list()
    .flatMap(({ partitions }) => partitions)
    .filter(
      partition =>
        isElsewhere(partition) && !partition.replicas.some(({ node }) => node !== nodeId && isConnected(node)),
    )
  return leaderless.length - queued.size + lost.length
}

export function otherMembers({ nodeId, members }: PartitionSources): readonly { readonly node: number }[] {
  return members.nodes().filter(({ node, awaited, removed }) => node !== nodeId && !awaited && !removed)
}
