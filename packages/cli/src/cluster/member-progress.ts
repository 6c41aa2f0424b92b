/** Pure functions that count the Raft groups whose membership matches the catalogue's placement. */
import type { DescribeMembersResponse, NodeStatusResponse, ReplicaStatus } from '@millrace/proto'
import { TOPIC_LIMITS } from '@millrace/topics'

export interface MemberProgress {
  /** Whether the cluster waits for this node to join with a new data folder. */
  readonly admits: boolean
  /** Number of Raft groups that should have a replica on the node, or still have an old one there. */
  readonly groups: number
  /** Number of Raft groups that already have the desired replica on the node. */
  readonly settled: number
}

/** @param statuses statuses of the nodes that responded */
export function memberProgress(
  { nodes, groups }: DescribeMembersResponse,
  statuses: readonly NodeStatusResponse[],
  node: number,
): MemberProgress {
  const leaders = leadersOf(statuses)
  let concerned = 0
  let settled = 0
  for (const { group, replicas } of groups) {
    const desired = replicas.find(place => place.node === node)?.replica
    const leader = leaders.get(group)
    const found = leader === undefined ? undefined : replicasOn(node, leader)
    // The membership of a leaderless Raft group is unknown, so it counts as pending.
    if (desired === undefined && found?.length === 0 && !mayReturn(leader)) continue
    concerned++
    const [only, ...others] = found ?? []
    if (others.length > 0 || only === undefined || !isAccepted(only, desired, leader!)) continue
    if (!only.learner || (leader !== undefined && staysLearner(only, leader))) settled++
  }
  return { admits: nodes.find(entry => entry.node === node)?.admits === true, groups: concerned, settled }
}

/** Counts the Raft groups that have no leader, or whose replicas do not yet match the catalogue's placement. */
export function unsettledGroups(
  { groups }: Pick<DescribeMembersResponse, 'groups'>,
  statuses: readonly NodeStatusResponse[],
): number {
  const leaders = leadersOf(statuses)
  return groups.filter(({ group, replicas }) => {
    const leader = leaders.get(group)
    if (leader === undefined) return true
    const { followers } = leader.status
    const members = 1 + followers.filter(({ learner }) => !learner || group === 0n).length
    const isThere = ({ node, replica }: { readonly node: number; readonly replica: number }): boolean =>
      replicasOn(node, leader).some(found => isAccepted(found, replica, leader) && (!found.learner || group === 0n))
    return members !== replicas.length || !replicas.every(isThere)
  }).length
}

/** Counts the Raft groups that a node leads. */
export function ledBy(statuses: readonly NodeStatusResponse[], node: number): number {
  return [...leadersOf(statuses).values()].filter(leader => leader.node === node).length
}

/** Whether a caught-up catalogue replica stays a learner because the catalogue has enough voters. */
function staysLearner({ lag }: PlacedReplica, { status: { group, followers } }: Leader): boolean {
  const voters = 1 + followers.filter(({ learner }) => !learner).length
  return group === 0n && voters >= TOPIC_LIMITS.catalogueVotersMax && lag === 0n
}

/** Whether a restart could restore an earlier Raft membership. First-release nodes do not report this. */
function mayReturn(leader: Leader | undefined): boolean {
  return leader?.status.membersFinalUpTo === 0
}

/**
 * Whether a node's replica counts as the one that the catalogue wants. A replica with another id counts if it leads, or
 * if the Raft group has permanently retired the desired id.
 */
function isAccepted({ replica }: PlacedReplica, desired: number | undefined, { status }: Leader): boolean {
  if (replica === desired || desired === undefined) return replica === desired
  return replica === status.replica || desired <= (status.membersFinalUpTo ?? 0)
}

interface PlacedReplica {
  readonly replica: number
  readonly learner: boolean
  /** Number of entries by which the replica lags behind the leader. */
  readonly lag: bigint
}

export interface Leader {
  readonly node: number
  readonly status: ReplicaStatus
}

export function leadersOf(statuses: readonly NodeStatusResponse[]): ReadonlyMap<bigint, Leader> {
  const leaders = new Map<bigint, Leader>()
  for (const { node, replicas } of statuses) {
    for (const status of replicas) {
      if (status.role !== 'leader') continue
      // Two replicas may briefly both claim leadership; the higher term wins.
      const known = leaders.get(status.group)
      if (known === undefined || known.status.term < status.term) leaders.set(status.group, { node, status })
    }
  }
  return leaders
}

function replicasOn(node: number, leader: Leader): readonly PlacedReplica[] {
  const others = leader.status.followers.filter(follower => follower.node === node)
  return leader.node === node ? [{ replica: leader.status.replica, learner: false, lag: 0n }, ...others] : others
}
