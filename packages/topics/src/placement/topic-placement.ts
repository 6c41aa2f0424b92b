/**
 * Which nodes have the partitions of a topic, and how that changes when nodes join or leave. Pure, and part of the
 * replicated state: returning anything else for the same arguments needs a new command.
 *
 * Keeps the original replicas of every group, because a node that was down when the group was created must create its
 * replica from them and not from the current ones.
 */
import type { ReplicaPlace } from '@millrace/raft-node'
import type { SettingsHistory } from '../base/settings-history.ts'
import { grownReplication, type PartitionInfo, type TopicInfo } from '../base/topic-config.ts'
import type { DesiredMembers } from './desired-members.ts'
import { extended, movedTo, nextReplicaAfter, renewed, replaced, shortened, withoutNodes } from './desired-members.ts'
import type { Growth } from './partition-history.ts'
import type { ReplicaLoad } from './replica-load.ts'

/** The founding replicas of a partition whose replicas have changed since. */
export interface PartitionOrigin {
  /** The replicas with which the group was created. */
  readonly founding: readonly ReplicaPlace[]
  /** Id for the next new replica. */
  readonly nextReplica: number
}

/**
 * A topic with the position of the catalogue entry that created it. Every replica derives the initial base of the
 * partitions' logs from that entry.
 */
export interface CatalogueTopicEntry {
  readonly info: TopicInfo
  readonly createIndex: number
  /** Timestamp of the create entry, milliseconds. */
  readonly createTimestamp: number
  /** The original replicas of those partitions whose replicas have changed since their creation, by partition. */
  readonly originalReplicas: ReadonlyMap<number, PartitionOrigin>
  /** The additions of partitions, oldest first. Below {@link JOBS_LEVEL} only the last one is kept. */
  readonly growths: readonly Growth[]
  /** Absent while nobody has named or altered a setting since the feature level allows it. */
  readonly history?: SettingsHistory
}

export function desiredMembersOf(
  { originalReplicas }: Pick<CatalogueTopicEntry, 'originalReplicas'>,
  partition: PartitionInfo,
): DesiredMembers {
  const { replicas } = partition
  return { replicas, nextReplica: originalReplicas.get(partition.partition)?.nextReplica ?? nextReplicaAfter(replicas) }
}

export function foundingOf(
  { originalReplicas }: CatalogueTopicEntry,
  partition: PartitionInfo,
): readonly ReplicaPlace[] {
  return originalReplicas.get(partition.partition)?.founding ?? partition.replicas
}

/**
 * Places replicas on a node that has a new data folder. It gets a new replica for each one that it had, and one for
 * each under-replicated partition (after lost nodes, or if the cluster was too small for the default).
 *
 * @param nodes size of the cluster, including this node
 */
export function withNewReplicasOn(topic: CatalogueTopicEntry, node: number, nodes: number): CatalogueTopicEntry {
  const { info } = topic
  const config = grownReplication(info.config, nodes)
  const { replication } = config
  return withMembers(
    config === info.config ? topic : { ...topic, info: { ...info, config } },
    ({ replicas }, desired) => {
      return replaced(desired, node, node) ?? (replicas.length < replication ? extended(desired, node) : undefined)
    },
  )
}

export function withRenewedReplica(
  topic: CatalogueTopicEntry,
  group: number,
  place: ReplicaPlace,
): CatalogueTopicEntry {
  return withMembers(topic, (partition, desired) => (partition.group === group ? renewed(desired, place) : undefined))
}

/** @param load replica counts of the eligible nodes */
export function movedAwayFrom(topic: CatalogueTopicEntry, node: number, load: ReplicaLoad): CatalogueTopicEntry {
  return withMembers(topic, ({ replicas }, desired) => {
    if (!replicas.some(place => place.node === node)) return undefined
    const others = replicas.filter(place => place.node !== node)
    const to = load.take(others, node)
    return to === undefined ? undefined : replaced(desired, node, to)
  })
}

/** @param nodes target nodes by Raft group; a group with fewer target nodes than replicas is left unchanged */
export function withReplicasOn(
  topic: CatalogueTopicEntry,
  nodes: ReadonlyMap<number, readonly number[]>,
): CatalogueTopicEntry {
  return withMembers(topic, ({ group, replicas }, desired) => {
    const wanted = nodes.get(group)
    return wanted === undefined || wanted.length < replicas.length ? undefined : movedTo(desired, wanted)
  })
}

/** Adjusts every partition to the configured replication factor, as far as there are eligible nodes in `load`. */
export function withReplication(topic: CatalogueTopicEntry, load: ReplicaLoad): CatalogueTopicEntry {
  const { replication } = topic.info.config
  return withMembers(topic, ({ replicas }, desired) => {
    if (replicas.length > replication) return shortened(desired, replication)
    let changed = desired
    while (changed.replicas.length < replication) {
      const to = load.take(changed.replicas)
      if (to === undefined) break
      changed = extended(changed, to)
    }
    return changed
  })
}

/**
 * Removes the replicas on permanently lost nodes. A partition that had no others keeps its placement, which shows that
 * all its replicas are lost.
 */
export function withoutLostNodes(topic: CatalogueTopicEntry, nodes: ReadonlySet<number>): CatalogueTopicEntry {
  const left = withMembers(topic, (_, desired) => withoutNodes(desired, nodes))
  if (left === topic) return topic
  const originalReplicas = new Map<number, PartitionOrigin>()
  for (const [partition, { founding, nextReplica }] of left.originalReplicas) {
    originalReplicas.set(partition, { founding: withoutNodes({ replicas: founding }, nodes).replicas, nextReplica })
  }
  return { ...left, originalReplicas }
}

/** Restarts the Raft groups with the replicas in `places`. Earlier replica ids are not reused. */
export function withPlacement(
  topic: CatalogueTopicEntry,
  places: ReadonlyMap<number, readonly ReplicaPlace[]>,
): CatalogueTopicEntry {
  const originalReplicas = new Map(topic.originalReplicas)
  const partitions = topic.info.partitions.map(partition => {
    const replicas = places.get(partition.group)
    if (replicas === undefined) return partition
    const { nextReplica } = desiredMembersOf(topic, partition)
    originalReplicas.set(partition.partition, {
      founding: replicas,
      nextReplica: Math.max(nextReplica, nextReplicaAfter(replicas)),
    })
    return { ...partition, replicas }
  })
  return places.size === 0 ? topic : { ...topic, info: { ...topic.info, partitions }, originalReplicas }
}

/**
 * Applies `change` to the desired replicas of each partition.
 * @returns `topic` itself if nothing changes
 */
function withMembers(
  topic: CatalogueTopicEntry,
  change: (partition: PartitionInfo, desired: DesiredMembers) => DesiredMembers | undefined,
): CatalogueTopicEntry {
  const originalReplicas = new Map(topic.originalReplicas)
  const partitions = topic.info.partitions.map(partition => {
    const desired = desiredMembersOf(topic, partition)
    const changed = change(partition, desired)
    if (changed === undefined || changed === desired) return partition
    originalReplicas.set(partition.partition, {
      founding: foundingOf(topic, partition),
      nextReplica: changed.nextReplica,
    })
    return { ...partition, replicas: changed.replicas }
  })
  const isSame = partitions.every((partition, i) => partition === topic.info.partitions[i])
  return isSame ? topic : { ...topic, info: { ...topic.info, partitions }, originalReplicas }
}
