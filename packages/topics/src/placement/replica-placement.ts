/**
 * Chooses the nodes and replica ids for new partitions. The first node is the preferred leader. It rotates from
 * partition to partition, so that leaders are spread evenly. With each round the distance from the first node to the
 * others grows, so that all other nodes together take over the partitions of a node that stops, and not its neighbour
 * alone. Source: Kafka's replica assignment.
 *
 * Pure, and part of the replicated state: returning anything else for the same arguments needs a new command.
 */
import type { ReplicaPlace } from '@millrace/raft-node'
import { InvariantError } from '../base/invariant-error.ts'

/**
 * All nodes of the best rank, and as few of the next ranks as `replication` needs. With exactly `replication`
 * candidates, every partition has a replica on each of the better nodes. Keeps the order of `nodes`.
 *
 * @param rankOf lower is better; among equals, a node in a further rack is preferred
 */
export function candidateNodes(
  nodes: readonly number[],
  replication: number,
  rankOf: (node: number) => number,
  rackOf: (node: number) => string | undefined,
): readonly number[] {
  const best = Math.min(...nodes.map(rankOf))
  const chosen = nodes.filter(node => rankOf(node) === best)
  const left = nodes.filter(node => !chosen.includes(node))
  const isShared = (node: number): number =>
    Number(rackOf(node) !== undefined && chosen.some(other => rackOf(other) === rackOf(node)))
  while (chosen.length < replication && left.length > 0)
    chosen.push(left.sort((a, b) => rankOf(a) - rankOf(b) || isShared(a) - isShared(b) || a - b).shift()!)
  return nodes.filter(node => chosen.includes(node))
}

/**
 * @param nodes candidates, distinct
 * @param start position at which the rotation of this topic begins
 * @param rackOf replicas are spread over racks where nodes have one
 * @returns `replication` nodes per partition, the preferred leader first
 */
export function placeReplicas(
  nodes: readonly number[],
  partitions: number,
  replication: number,
  start: number,
  rackOf: (node: number) => string | undefined = () => undefined,
): readonly (readonly number[])[] {
  const count = nodes.length
  if (replication < 1 || replication > count) throw new InvariantError(`${replication} replicas on ${count} nodes`)
  return Array.from({ length: partitions }, (_, partition) => {
    const first = (start + partition) % count
    const round = Math.floor((start + partition) / count)
    const others = Array.from({ length: count - 1 }, (_unused, further) => {
      const distance = 1 + ((round + further) % (count - 1))
      return nodes[(first + distance) % count]!
    })
    return withRacks(nodes[first]!, others, replication, rackOf)
  })
}

/** Picks nodes in order, and reuses a rack only if no other rack is left. */
function withRacks(
  first: number,
  others: readonly number[],
  replication: number,
  rackOf: (node: number) => string | undefined,
): readonly number[] {
  const places = [first]
  const left = [...others]
  while (places.length < replication) {
    const racks = new Set(places.map(rackOf).filter(rack => rack !== undefined))
    const at = left.findIndex(node => !racks.has(rackOf(node) ?? ''))
    places.push(...left.splice(Math.max(0, at), 1))
  }
  return places
}

/**
 * Replica ids 1 to R for the nodes of a new group. Without a leader, replicas campaign in an order that differs from
 * group to group: position (id − 1 + group) mod R. The ids are assigned so that this is the order of `nodes`, and the
 * preferred leader campaigns first.
 */
export function replicaIds(nodes: readonly number[], group: number): readonly ReplicaPlace[] {
  const count = nodes.length
  return nodes.map((node, position) => ({ replica: ((position + count - (group % count)) % count) + 1, node }))
}
