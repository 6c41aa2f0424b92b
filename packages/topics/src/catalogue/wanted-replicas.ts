/** Derives from the catalogue which replicas belong on a node, and which groups are deleted. */
import type { ReplicaPlace } from '@millrace/raft-node'
import type { PartitionInfo } from '../base/topic-config.ts'
import type { DesiredMembers } from '../placement/desired-members.ts'
import type { CatalogueTopicEntry } from '../placement/topic-placement.ts'
import { desiredMembersOf, foundingOf } from '../placement/topic-placement.ts'
import type { CatalogueState } from './catalogue-state.ts'

/** A replica that belongs on this node, according to the catalogue. */
export interface ReplicaPlan {
  readonly topic: string
  readonly partition: number
  readonly group: number
  /** Id of the replica on this node. */
  readonly replica: number
  /** All desired replicas of the group, the preferred leader first. */
  readonly places: readonly ReplicaPlace[]
  /** The replicas with which the group is created; undefined when this replica joins the group later. */
  readonly founding: readonly ReplicaPlace[] | undefined
  readonly createIndex: number
  readonly createTimestamp: number
}

/**
 * The replicas that a node should have. There are none for a data folder that does not belong to the node, because the
 * replica ids belong to another folder.
 */
export class WantedReplicas {
  /** The replicas that belong on this node, by Raft group. */
  readonly plans: ReadonlyMap<number, ReplicaPlan>
  /**
   * The next Raft group id that the catalogue will assign. 0 while a replacement data folder has not joined the
   * cluster, because no Raft group is placed in that folder yet.
   */
  readonly nextGroup: number
  /** Whether the node has caught up with the catalogue since it started. */
  readonly isCurrent: boolean
  readonly #state: CatalogueState
  readonly #nodeId: number
  readonly #partitions = new Map<number, readonly [CatalogueTopicEntry, PartitionInfo]>()

  /** @param folder id of the data folder; '' for one from the founding of the cluster */
  constructor(state: CatalogueState, nodeId: number, folder: string, isCurrent = true) {
    const plans = new Map<number, ReplicaPlan>()
    const isOwnFolder = isFolderOf(state, nodeId, folder)
    for (const entry of isOwnFolder ? state.topics() : []) {
      for (const partition of entry.info.partitions) {
        const own = partition.replicas.find(place => place.node === nodeId)
        this.#partitions.set(partition.group, [entry, partition])
        if (own !== undefined) plans.set(partition.group, planOf(entry, partition, own.replica))
      }
    }
    this.plans = plans
    this.isCurrent = isCurrent
    this.nextGroup = isOwnFolder ? state.counters.nextGroup : 0
    this.#state = state
    this.#nodeId = nodeId
  }

  /**
   * The plan for a local replica that was moved away or superseded. The replica keeps running until its Raft group has
   * removed it from the configuration. Undefined for all other replicas.
   */
  leaving(group: number, replica: number): ReplicaPlan | undefined {
    const found = this.#partitions.get(group)
    const wanted = this.plans.get(group)?.replica ?? Number.POSITIVE_INFINITY
    return found !== undefined && replica < wanted ? planOf(...found, replica) : undefined
  }

  /**
   * Replicas that were placed on this node when their Raft group was created, and have since been moved away.
   *
   * @param noticed the first Raft group that this data folder has not seen yet; Infinity if unknown
   */
  *movedFounders(noticed: number): IterableIterator<ReplicaPlan> {
    const joined = this.#state.members.get(this.#nodeId)?.firstGroup ?? Number.POSITIVE_INFINITY
    const since = noticed === Number.POSITIVE_INFINITY ? joined : noticed
    if (since >= this.nextGroup) return
    for (const [group, [entry, partition]] of this.#partitions) {
      if (group < since) continue
      const own = foundingOf(entry, partition).find(({ node }) => node === this.#nodeId)
      if (own !== undefined && own.replica !== this.plans.get(group)?.replica)
        yield planOf(entry, partition, own.replica)
    }
  }

  /** The creation time of a Raft group's topic. Undefined if no topic has that group. */
  originOf(group: number): number | undefined {
    return this.#partitions.get(group)?.[0].createTimestamp
  }

  /** Whether the group belonged to a topic that has been deleted by now. */
  isDeleted(group: number): boolean {
    for (const { groups } of this.#state.deleted())
      if (groups.some(({ first, count }) => group >= first && group < first + count)) return true
    return false
  }
}

function planOf(entry: CatalogueTopicEntry, partition: PartitionInfo, replica: number): ReplicaPlan {
  const { info, createIndex, createTimestamp } = entry
  const founding = foundingOf(entry, partition)
  const isFounding = founding.some(place => place.replica === replica)
  return {
    topic: info.name,
    partition: partition.partition,
    group: partition.group,
    replica,
    places: partition.replicas,
    founding: isFounding ? founding : undefined,
    createIndex,
    createTimestamp,
  }
}

/** Whether the data folder belongs to the node. */
export function isFolderOf(state: CatalogueState, nodeId: number, folder: string): boolean {
  return (state.members.get(nodeId)?.folder ?? '') === folder
}

/** The desired members of every group, by group. Group 0 is included only if its members were ever changed. */
export function desiredMembersByGroup(state: CatalogueState): ReadonlyMap<number, DesiredMembers> {
  const desired = new Map<number, DesiredMembers>()
  if (state.members.catalogue !== undefined) desired.set(0, state.members.catalogue)
  for (const topic of state.topics()) {
    for (const partition of topic.info.partitions) desired.set(partition.group, desiredMembersOf(topic, partition))
  }
  return desired
}
