/** Determines which partitions have no leader, from the reports of their replicas' nodes. */
import { create } from '@bufbuild/protobuf'
import { type LostPartitions, LostPartitionsSchema, type NodeRow } from '@millrace/proto'
import type { PartitionInfo } from '@millrace/topics'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'

type Context = Pick<BrokerContext, 'topics' | 'nodeId' | 'isConnected'>

/** Raft groups of the partitions placed on this node for which it knows no leader. */
export function groupsWithoutLeader({ topics, nodeId }: Context): bigint[] {
  return topics.list().flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicas }) => replicas.some(({ node }) => node === nodeId))
      .filter(({ partition }) => topics.leaderOf(name, partition) === 0)
      .map(({ group }) => BigInt(group)),
  )
}

/**
 * A partition counts as lost only if none of its replicas knows a leader, since a replica that just started knows none.
 *
 * @param rows the reports of the nodes that responded
 */
export function lostPartitions({ topics, isConnected }: Context, rows: readonly NodeRow[]): LostPartitions[] {
  const answered = new Set(rows.map(({ node }) => node))
  // Ignore older nodes, which report only the number of leaderless partitions.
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
