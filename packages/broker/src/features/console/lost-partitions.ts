/** Which partitions have no leader, by what the nodes with their replicas say. */
import { create } from '@bufbuild/protobuf'
import { type LostPartitions, LostPartitionsSchema, type NodeRow } from '@millrace/proto'
import type { PartitionInfo } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

type Context = Pick<BrokerContext, 'topics' | 'nodeId' | 'isConnected'>

/** The Raft groups of the partitions that this node should have a replica of, and knows no leader of. */
export function groupsWithoutLeader({ topics, nodeId }: Context): bigint[] {
  return topics.list().flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicas }) => replicas.some(({ node }) => node === nodeId))
      .filter(({ partition }) => topics.leaderOf(name, partition) === 0)
      .map(({ group }) => BigInt(group)),
  )
}

/**
 * A partition is lost if none of its replicas knows a leader: one that has just started does not know any.
 *
 * @param rows of the nodes that have answered
 */
export function lostPartitions({ topics, isConnected }: Context, rows: readonly NodeRow[]): LostPartitions[] {
  const answered = new Set(rows.map(({ node }) => node))
  // An older node counts them without saying which ones they are.
  const naming = rows.filter(row => row.groupsWithoutLeader.length > 0 || row.partitionsWithoutLeader === 0)
  const leaderless = new Map(naming.map(row => [row.node, new Set(row.groupsWithoutLeader.map(Number))]))
  const isLost = ({ group, replicas }: PartitionInfo): boolean => {
    const views = replicas.flatMap(({ node }) => leaderless.get(node) ?? [])
    return views.length > 0 ? views.every(view => view.has(group)) : !replicas.some(({ node }) => isConnected(node))
  }
  const found = topics.list().flatMap(({ name, partitions }) => {
    const lost = partitions.filter(isLost)
    if (lost.length === 0) return []
    const nodes = new Set(lost.flatMap(({ replicas }) => replicas.map(({ node }) => node)))
    return create(LostPartitionsSchema, {
      topic: name,
      partitions: lost.map(({ partition }) => partition),
      nodesMissing: [...nodes.difference(answered)].sort((a, b) => a - b),
    })
  })
  return found.sort((a, b) => (a.topic < b.topic ? -1 : 1))
}
