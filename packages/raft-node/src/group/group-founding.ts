/**
 * Creates the replicas of a Raft group without the catalogue, for applications that run a fixed set of nodes.
 *
 * Every founding node creates its replica once, with the same arguments except for its own id. A replica must never be
 * recreated under the same id, because it would have lost its votes and acknowledged entries.
 */
import type { GroupLog, LogStore, NewReplica } from '@millrace/log-store'
import type { GroupConfiguration, ReplicaPlace } from './group-handle.ts'
import { birthRecord, UNINITIALISED } from './initial-record.ts'

/** Describes a new Raft group to one of its founding nodes. */
export interface GroupFounding {
  /** The cluster's id, the same on all founding nodes. */
  readonly clusterId: string
  /** The Raft group's id, the same on all founding nodes. */
  readonly group: number
  /** Ids of all founding nodes, including this one, in any order. Each gets a voting replica. */
  readonly nodes: readonly number[]
  /** The local node's id. */
  readonly nodeId: number
  /** Addresses of the nodes (`host:port`), for nodes that join later and know only one of them. */
  readonly addresses?: ReadonlyMap<number, string>
  /**
   * Lets the Raft leader serve linearizable reads under a time-based lease (`GroupHandle.leaseRead`). Cannot be changed
   * later. Default false.
   */
  readonly leaseReads?: boolean
}

/**
 * Durably creates this node's replica of a new Raft group. Unsafe for a node that joins later or has lost its folder,
 * because unlike `RaftNode.bootstrap` this function does not consult the other nodes.
 *
 * @throws RangeError if `nodeId` is not one of the founding nodes
 * @throws LogError EXISTS if the store already holds the group
 */
export async function birthGroup(store: LogStore, founding: GroupFounding): Promise<GroupLog> {
  return await store.create(founding.group, newReplicaOf(founding))
}

/** @throws RangeError if `nodeId` is not one of the founding nodes */
export function newReplicaOf({
  clusterId,
  group,
  nodeId,
  leaseReads,
  addresses,
  ...founding
}: GroupFounding): NewReplica {
  const nodes = [...new Set(founding.nodes)].sort((a, b) => a - b)
  const places = nodes.map((node, i): ReplicaPlace => {
    const address = addresses?.get(node)
    return { replica: i + 1, node, ...(address !== undefined && { address }) }
  })
  const own = places.find(place => place.node === nodeId)
  if (own === undefined) throw new RangeError(`node ${nodeId} is not one of the founding nodes ${nodes.join(', ')}`)
  const configuration: GroupConfiguration = {
    voters: places.map(place => place.replica),
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    places,
    ...(leaseReads === true && { leaseReads }),
  }
  const base = birthRecord({ clusterId, group, createIndex: 0, createTimestamp: 0, configuration })
  return { replicaId: own.replica, base }
}

/** Identifies the replica with which a node joins an existing Raft group. */
export interface GroupJoining {
  /** Id of the Raft group to join. */
  readonly group: number
  /** The replica id under which the leader will add this node. It must be new to the Raft group. */
  readonly replica: number
  /** @internal See `NewReplica.origin`. */
  readonly origin?: number
}

/**
 * Durably creates this node's replica of an existing Raft group. The replica neither votes nor campaigns until the
 * leader adds it (see `GroupMembers`) and sends it a snapshot.
 *
 * @throws LogError EXISTS if the store already holds the group, REPLICA_LOST if it once held that replica
 */
export function joinGroup(store: LogStore, { group, replica, origin = 0 }: GroupJoining): Promise<GroupLog> {
  return store.create(group, { replicaId: replica, origin, base: UNINITIALISED })
}
