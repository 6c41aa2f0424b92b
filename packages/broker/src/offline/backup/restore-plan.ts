/**
 * Decides on which nodes a backup's Raft groups are restored. If the new cluster has the same nodes, replicas stay
 * where they were. Otherwise every group is placed like a new topic, and its log gets an entry with the new
 * configuration.
 *
 * Invariant: the plan depends only on the backup, the set of nodes and the new cluster id, so every node derives the
 * same plan and writes the same entries. Before any node serves, all of them check that they had the same backup and
 * nodes.
 */

import { decodeGroupConfiguration, type GroupConfiguration, type ReplicaPlace } from '@millrace/raft-node'
import {
  type CatalogueContents,
  type CrossReferences,
  cataloguePlacesOn,
  copiedState,
  LogContinuation,
  type OtherCopies,
  otherCopies,
  placementOn,
  type StateEntry,
} from '@millrace/topics/offline'
import { restoreRules } from '../../features/all-features.ts'
import type { BackupGroup, BackupManifest } from './manifest.ts'

type PlacedGroups = readonly { readonly group: number; readonly replicas: readonly ReplicaPlace[] }[]

export class RestorePlan {
  readonly #manifest: BackupManifest
  readonly #catalogue: CatalogueContents
  readonly #nodes: readonly number[]
  readonly #clusterId: string
  readonly #othersOf: (group: number) => OtherCopies
  /** New replica placement by Raft group; undefined if all replicas stay where they were. */
  readonly #newPlacement: ReadonlyMap<number, readonly ReplicaPlace[]> | undefined

  /** @param cluster the new cluster, with the ids of its nodes in any order */
  constructor(
    manifest: BackupManifest,
    catalogue: CatalogueContents,
    { clusterId, nodes }: { readonly clusterId: string; readonly nodes: readonly number[] },
    references: CrossReferences,
  ) {
    this.#manifest = manifest
    this.#catalogue = catalogue
    this.#nodes = nodes.toSorted((a, b) => a - b)
    this.#clusterId = clusterId
    this.#othersOf = otherCopies(catalogue, references)
    this.#newPlacement = this.#mayStay() ? undefined : this.#placeAgain()
  }

  /** Id of the Raft group's replica on a node, or undefined if it has none there. */
  replicaOn(node: number, group: BackupGroup): number | undefined {
    const places = this.#newPlacement?.get(group.group) ?? configurationOf(group).places
    return places.find(place => place.node === node)?.replica
  }

  /**
   * Entries to append, in a new term, after a Raft group's last backed-up entry.
   *
   * @param stored the group's state as of that entry
   */
  continuationOf(group: BackupGroup, stored: readonly StateEntry[]): LogContinuation {
    const { point } = group
    const entries = new LogContinuation(group.group, point, point.term + 1, point.timestamp)
    const places = this.#newPlacement?.get(group.group)
    if (places !== undefined) entries.configuration(onPlaces(configurationOf(group), places))
    if (group.group !== 0) {
      const state = copiedState(stored)
      const others = this.#othersOf(group.group)
      for (const rule of restoreRules()) rule(entries, state, others)
      return entries
    }
    // Delete the topics that the backup omits, which would otherwise exist without records.
    for (const name of this.#manifest.leftOut) entries.command({ type: 'deleteTopic', name })
    if (this.#newPlacement !== undefined) this.#updateCatalogue(entries, this.#newPlacement)
    else if (this.#hasMembers()) entries.command({ type: 'placeReplicas', groups: this.#asConfigured() })
    const { clusterId, startedAt, groups } = this.#manifest
    const ends = new Map(groups.slice(1).map(({ group, point }) => [group, point.nextOffset]))
    return entries.timeline(`${this.#clusterId} from ${startedAt}`, clusterId, ends)
  }

  /** Whether the new nodes are exactly the catalogue's replica nodes, and no Raft group has a replica elsewhere. */
  #mayStay(): boolean {
    const [catalogue, ...groups] = this.#manifest.groups.map(group => configurationOf(group).places)
    if (catalogue!.length !== this.#nodes.length) return false
    return [catalogue!, ...groups].every(places => places.every(({ node }) => this.#nodes.includes(node)))
  }

  /**
   * Whether the backed-up catalogue holds membership data that does not apply to the restored cluster: the nodes' data
   * folder ids, or the catalogue's own desired placement.
   */
  #hasMembers(): boolean {
    return this.#catalogue.members.length > 0 || this.#catalogue.catalogue !== undefined
  }

  /** The actual voters of each partition in the backup, in the catalogue's order of preference. */
  #asConfigured(): PlacedGroups {
    const topics = this.#catalogue.topics.filter(({ info }) => !this.#manifest.leftOut.includes(info.name))
    const desiredPlacement = new Map(
      topics.flatMap(({ info }) => info.partitions.map(({ group, replicas }) => [group, replicas])),
    )
    return this.#manifest.groups.flatMap(group => {
      const desired = desiredPlacement.get(group.group)
      if (desired === undefined) return []
      const { voters, places } = configurationOf(group)
      const rank = ({ node }: ReplicaPlace): number =>
        desired.findIndex(place => place.node === node) + 1 || desired.length + 1
      const replicas = places.filter(({ replica }) => voters.includes(replica)).toSorted((a, b) => rank(a) - rank(b))
      return [{ group: group.group, replicas: replicas.map(({ replica, node }) => ({ replica, node })) }]
    })
  }

  #updateCatalogue(entries: LogContinuation, moved: ReadonlyMap<number, readonly ReplicaPlace[]>): void {
    const groups = [...moved].flatMap(([group, replicas]) => (group === 0 ? [] : [{ group, replicas }]))
    entries.command({ type: 'placeReplicas', groups })
    const gone = this.#catalogue.nodes.map(({ node }) => node).filter(node => !this.#nodes.includes(node))
    if (gone.length > 0) entries.command({ type: 'forgetNodes', nodes: gone })
  }

  #placeAgain(): ReadonlyMap<number, readonly ReplicaPlace[]> {
    const places = new Map<number, readonly ReplicaPlace[]>([[0, cataloguePlacesOn(this.#nodes)]])
    const topics = this.#catalogue.topics.filter(({ info }) => !this.#manifest.leftOut.includes(info.name))
    for (const { info } of topics) for (const [group, own] of placementOn(this.#nodes, info)) places.set(group, own)
    for (const group of this.#manifest.groups) {
      const own = places.get(group.group)
      if (own !== undefined) places.set(group.group, withNewIds(own, configurationOf(group)))
    }
    return places
  }
}

/**
 * Gives the replicas ids that their Raft group has never used. A replica that joins later starts from an old
 * configuration, and would drop the messages of a leader whose id it finds on another node there.
 */
function withNewIds(places: readonly ReplicaPlace[], before: GroupConfiguration): readonly ReplicaPlace[] {
  const last = Math.max(before.lastReplica ?? 0, ...before.places.map(({ replica }) => replica))
  return places.map(({ replica, node }) => ({ replica: last + replica, node }))
}

/** Builds the Raft configuration for a new placement, whose ids are above all former ones. */
function onPlaces(before: GroupConfiguration, places: readonly ReplicaPlace[]): GroupConfiguration {
  const voters = places.map(({ replica }) => replica).sort((a, b) => a - b)
  return {
    voters,
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    places,
    ...(before.leaseReads === true && { leaseReads: true }),
  }
}

function configurationOf({ configuration }: BackupGroup): GroupConfiguration {
  return decodeGroupConfiguration(Buffer.from(configuration.bytes, 'base64'))
}
