/** The replicas on this node, and what they say about the partitions of the cluster. */
import type { GroupHandle, GroupStatus } from '@millrace/raft-node'
import type { ClusterMembers, TopicInfo, Topics } from '@millrace/topics'

export interface SeenReplica {
  readonly topic: string
  readonly leading: boolean
  /** 0: it knows of none. */
  readonly leaderNode: number
  readonly status: GroupStatus
  /** Of its log. */
  readonly bytes: number
}

/** Entries that a replica may be behind because they are on their way. `cluster status` says so of more, too. */
const LAG_IN_FLIGHT = 64

export interface PartitionSources {
  readonly nodeId: number
  readonly topics: Pick<Topics, 'list'>
  /** The replicas here, as the present page sees them. */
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
  for (const { learner, recentlyActive, match } of followers)
    if (!learner && recentlyActive && lastIndex - match <= LAG_IN_FLIGHT) count++
  return count
}

/**
 * Partitions without a leader that this node knows of: nobody else would count them. Where it has no replica, a partition has
 * no leader if none of its nodes can be reached.
 */
export function countLeaderless({ nodeId, topics, seen, isConnected }: PartitionSources): number {
  const isElsewhere = ({ replicas }: TopicInfo['partitions'][number]): boolean =>
    replicas.every(({ node }) => node !== nodeId)
  const lost = topics
    .list()
    .flatMap(({ partitions }) => partitions)
    .filter(partition => isElsewhere(partition) && !partition.replicas.some(({ node }) => isConnected(node)))
  return seen().filter(({ leaderNode }) => leaderNode === 0).length + lost.length
}

export function otherMembers({ nodeId, members }: PartitionSources): readonly { readonly node: number }[] {
  return members.nodes().filter(({ node, removed }) => node !== nodeId && !removed)
}
