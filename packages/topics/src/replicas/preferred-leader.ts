/**
 * The preferred leader of a partition is its first replica, which rotates from partition to partition.
 *
 * After a recovery that would always be the surviving node, because new replicas are appended. In that case the
 * preference rotates over all nodes by Raft group id.
 */
import type { ReplicaPlan } from '../catalogue/wanted-replicas.ts'

/** Below this feature level some nodes always prefer the first replica, and would undo the transfers of this node. */
const ROTATION_FEATURE_LEVEL = 2

/** @param featureLevel feature level of the cluster */
export function preferredLeader(
  { group, places }: Pick<ReplicaPlan, 'group' | 'places'>,
  featureLevel: number,
): number | undefined {
  const [first, ...others] = places
  if (first === undefined || others.length === 0 || featureLevel < ROTATION_FEATURE_LEVEL) return first?.node
  // Detect a Raft group that was rebuilt from one surviving replica: the survivor is listed first, and all others have
  // ids above the group's initial ones.
  const lastOfFounding = Math.max(first.replica, places.length)
  if (!others.every(({ replica }) => replica > lastOfFounding)) return first.node
  const nodes = places.map(({ node }) => node).sort((a, b) => a - b)
  return nodes[group % nodes.length]
}
