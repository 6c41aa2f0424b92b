/**
 * Counts the replicas on each eligible node and chooses the node for the next one. Runs in `apply`, so changing the
 * choice requires a new command.
 */
import type { ReplicaPlace } from '@millrace/raft-node'

export class ReplicaLoad {
  readonly #replicas: Map<number, number>
  readonly #rackOf: (node: number) => string | undefined

  constructor(nodes: Iterable<number>, rackOf: (node: number) => string | undefined) {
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
   * Chooses a node for a new replica and counts the replica. Prefers a rack without a replica, then the fewest
   * replicas, then the lowest id.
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
    const [chosen] = free.sort(([a, loadA], [b, loadB]) => isShared(a) - isShared(b) || loadA - loadB || a - b)
    if (chosen === undefined) return undefined
    this.add(chosen[0])
    return chosen[0]
  }
}
