/** Creates the catalogue's group: once, when a cluster is founded, by all of its nodes together. */
import type { GroupLog } from '@millrace/log-store'
import type { BootstrapOptions, GroupConfiguration, RaftNode, ReplicaPlace } from '@millrace/raft-node'
import { CATALOGUE_GROUP } from './catalogue-machine.ts'

/**
 * Creates this node's replica of the catalogue as soon as all founding nodes are connected and do the same. Replica ids
 * follow the order of the node ids. See `RaftNode.bootstrap`, also for errors.
 *
 * @param nodes ids of all founding nodes, in any order
 */
export function foundCatalogue(
  node: Pick<RaftNode, 'bootstrap'>,
  { clusterId, nodes }: { readonly clusterId: string; readonly nodes: readonly number[] },
  options: BootstrapOptions = {},
): Promise<GroupLog> {
  return node.bootstrap({ clusterId, group: CATALOGUE_GROUP, nodes }, options)
}

/** A Raft configuration in which all the given replicas are voters. */
export function configurationOf(places: readonly ReplicaPlace[]): GroupConfiguration {
  const voters = places.map(place => place.replica).sort((a, b) => a - b)
  return { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false, places }
}
