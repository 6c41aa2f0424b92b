/**
 * Places the replicas of restored or recovered partitions on the new cluster's nodes, in the same way as for new
 * topics.
 */
import type { ReplicaPlace } from '@millrace/raft-node'
import type { TopicInfo } from '../base/topic-config.ts'
import { placeReplicas, replicaIds } from '../placement/replica-placement.ts'

/**
 * The replicas of a topic by group, the preferred leader first. With fewer nodes than the topic's replication, each
 * node gets one.
 *
 * @param nodes node ids; the order affects the result
 */
export function placementOn(
  nodes: readonly number[],
  { id, config, partitions }: TopicInfo,
): Map<number, readonly ReplicaPlace[]> {
  const replication = Math.min(config.replication, nodes.length)
  const places = placeReplicas(nodes, partitions.length, replication, id - 1)
  return new Map(partitions.map(({ group }, at) => [group, replicaIds(places[at]!, group)]))
}

/** The replicas of the catalogue: one on every node. */
export function cataloguePlacesOn(nodes: readonly number[]): readonly ReplicaPlace[] {
  return nodes.toSorted((a, b) => a - b).map((node, at) => ({ replica: at + 1, node }))
}
