/**
 * Counts the replicas on each eligible node and chooses the node for the next one. Runs in `apply`, so changing the
 * choice requires a new command.
 */
import type { ReplicaPlace } from '@millrace/raft-node'

/** The nodes that get new replicas only where no other node can take them. */
export interface AvoidedNodes {
  /** Nodes that run, but cannot store records. */
  readonly full: readonly number[]
  readonly down: readonly number[]
}

export const NONE_AVOIDED: AvoidedNodes = { full: [], down: [] }

/** A node's rank for new replicas, the best being 0. A full node precedes one that is down, because it still votes. */
export function rankOf(node: number, { full, down }: AvoidedNodes): number {
  if (down.includes(node)) return 2
  return full.includes(node) ? 1 : 0
}

export class ReplicaLoad {
  readonly #replicas: Map<number, number>
  readonly #rackOf: (node: number) => string | undefined
  readonly #avoided: AvoidedNodes

  constructor(
    nodes: Iterable<number>,
    rackOf: (node: number) => string | undefined,
    avoided: AvoidedNodes = NONE_AVOIDED,
  ) {
    this.#avoided = avoided
    this.#replicas = new Map(Array.from(nodes, node => [node, 0]))
    this.#rackOf = rackOf
  }

  get nodes(): readonly number[] {
    return [...this.#replicas.keys()]
  }

  /** Makes the node ineligible for replicas. */
  delete(node: number): void {
    this.#replicas.delete(node)
  }

  /** Counts one more replica on the node, if it is eligible. */
  add(node: number): void {
    const count = this.#replicas.get(node)
    if (count !== undefined) this.#replicas.set(node, count + 1)
  }

  /**
   * Chooses a node for a new replica and counts the replica. Prefers a node that is not avoided, then a rack without
   * a replica, then the fewest replicas, then the lowest id.
   *
   * @param others the replicas that the partition keeps
   * @param leaving a node to exclude because its replica is being replaced
   */
  take(others: readonly ReplicaPlace[], leaving?: number): number | undefined {
    const racks = new Set(others.map(({ node }) => this.#rackOf(node)))
    const isShared = (node: number): number => {
      const rack = this.#rackOf(node)
      return rack !== undefined && racks.has(rack) ? 1 : 0
    }
    const free = [...this.#replicas].filter(([node]) => node !== leaving && !others.some(place => place.node === node))
    const rank = (node: number): number => rankOf(node, this.#avoided)
    const [chosen] = free.sort(
      ([a, loadA], [b, loadB]) => rank(a) - rank(b) || isShared(a) - isShared(b) || loadA - loadB || a - b,
    )
    if (chosen === undefined) return undefined
    this.add(chosen[0])
    return chosen[0]
  }
}
