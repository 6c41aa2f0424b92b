/**
 * Decides, on the catalogue's leader, when a removed node may leave the catalogue's Raft group. The node serves its
 * partitions until they have moved, and must learn of changes to topics, groups and identities meanwhile.
 *
 * Only a partition's leader can confirm that the node is no member. A node that is down may return with the only
 * replica, so its silence proves nothing.
 */
import type { Clock, ReplicaPlace } from '@millrace/raft-node'
import type { FinalMembersLookup } from './left-replicas.ts'

const INTERVAL_MS = 1_000

export interface NodeDeparturesOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The Raft groups of all partitions. */
  readonly groups: () => readonly number[]
  readonly groupMembers: FinalMembersLookup
}

interface Departure {
  /** The Raft groups that may still have a replica on the node. Later ones are never placed there. */
  groups: readonly number[]
  checkAtMs: number
}

export class NodeDepartures {
  readonly #options: NodeDeparturesOptions
  /** By the id of the node's catalogue replica, which differs if the node joins again. */
  readonly #departures = new Map<number, Departure>()

  constructor(options: NodeDeparturesOptions) {
    this.#options = options
  }

  /** Whether the node of this catalogue replica may still have partitions. Refreshes the answer in the background. */
  mayHavePartitions({ node, replica }: ReplicaPlace): boolean {
    const { clock, groups } = this.#options
    const nowMs = clock.monotonicMs()
    const departure = this.#departures.get(replica) ?? { groups: groups(), checkAtMs: nowMs }
    this.#departures.set(replica, departure)
    if (departure.groups.length === 0) return false
    if (nowMs >= departure.checkAtMs) void this.#check(node, departure)
    return true
  }

  async #check(node: number, departure: Departure): Promise<void> {
    const { clock, groups, groupMembers } = this.#options
    departure.checkAtMs = Number.POSITIVE_INFINITY
    const members = await groupMembers()
    const existing = new Set(groups())
    departure.groups = departure.groups.filter(
      group => existing.has(group) && (members.get(group)?.nodes.has(node) ?? true),
    )
    departure.checkAtMs = clock.monotonicMs() + INTERVAL_MS
  }
}
