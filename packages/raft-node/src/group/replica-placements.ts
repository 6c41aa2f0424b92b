/**
 * Maps a Raft group's replicas to nodes, using configurations, or a replica's first message if its configuration has
 * not arrived yet. Also keeps the configuration fields that the Raft core does not track, because each new
 * configuration repeats them.
 */
import type { Configuration, ReplicaId } from '@millrace/raft-core'
import type { GroupConfiguration, ReplicaPlace } from './group-handle.ts'

export class ReplicaPlacements {
  readonly #places = new Map<ReplicaId, ReplicaPlace>()
  readonly #reach: (node: number, address: string) => void
  #leaseReads = false
  #lastReplica: ReplicaId = 0

  /** @param reach called with each node address that is learned, possibly more than once */
  constructor(reach: (node: number, address: string) => void = () => undefined) {
    this.#reach = reach
  }

  learn(configuration: GroupConfiguration): void {
    const { places, leaseReads = false, lastReplica = 0 } = configuration
    for (const place of places) this.add(place)
    this.#leaseReads = leaseReads
    this.#lastReplica = Math.max(this.#lastReplica, lastReplica, ...places.map(({ replica }) => replica))
  }

  /** Registers the node of a current or future member. */
  add(place: ReplicaPlace): void {
    this.#places.set(place.replica, place)
    if (place.address !== undefined) this.#reach(place.node, place.address)
  }

  /** Extends a configuration from the Raft core with the fields that the core does not track. */
  describe({ voters, votersOutgoing, learners, learnersNext, autoLeave }: Configuration): GroupConfiguration {
    const ids = [...new Set([...voters, ...votersOutgoing, ...learners, ...learnersNext])].sort((a, b) => a - b)
    const places = ids.map(replica => this.#places.get(replica) ?? { replica, node: 0 })
    return {
      voters,
      votersOutgoing,
      learners,
      learnersNext,
      autoLeave,
      places,
      ...(this.#leaseReads && { leaseReads: true }),
      ...(this.#lastReplica > (ids.at(-1) ?? 0) && { lastReplica: this.#lastReplica }),
    }
  }

  /** A replica's node, or 0 if unknown. */
  nodeOf(replica: ReplicaId): number {
    return this.#places.get(replica)?.node ?? 0
  }

  /** Whether messages of `replica` may come from `node`. An unknown replica is bound to that node from now on. */
  admits(replica: ReplicaId, node: number): boolean {
    const known = this.#places.get(replica)
    if (known === undefined) this.#places.set(replica, { replica, node })
    return known === undefined || known.node === node
  }

  /** Every replica that was ever known, including this one. */
  get known(): readonly ReplicaPlace[] {
    return [...this.#places.values()]
  }

  replicasOn(node: number): ReplicaId[] {
    return [...this.#places.values()].filter(place => place.node === node).map(({ replica }) => replica)
  }
}
