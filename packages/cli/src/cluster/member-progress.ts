/** How many groups already have the members that the catalogue wants on a node. Pure. */
import type { DescribeMembersResponse, NodeStatusResponse, ReplicaStatus } from '@millrace/proto'
import { TOPIC_LIMITS } from '@millrace/topics'

export interface MemberProgress {
  /** The node waits for a new data folder to join. */
  readonly admits: boolean
  /** Groups that concern the node: those that are to have a replica there, or that still have an old one. */
  readonly groups: number
  /** Those that have the desired replica. */
  readonly settled: number
}

/** @param statuses of the nodes that answered */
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
    // A group without a leader may have anything.
    if (desired === undefined && found?.length === 0 && !mayReturn(leader)) continue
    concerned++
    const [only, ...others] = found ?? []
    if (others.length > 0 || only === undefined || !isAccepted(only, desired, leader!)) continue
    if (!only.learner || (leader !== undefined && staysLearner(only, leader))) settled++
  }
  return { admits: nodes.find(entry => entry.node === node)?.admits === true, groups: concerned, settled }
}

/** How many groups do not have their replicas yet where the catalogue wants them. One without a leader may have anything. */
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

/** How many groups a node leads. */
export function ledBy(statuses: readonly NodeStatusResponse[], node: number): number {
  return [...leadersOf(statuses).values()].filter(leader => leader.node === node).length
}

/** The catalogue has enough voters, and this replica of it has everything. */
function staysLearner({ lag }: PlacedReplica, { status: { group, followers } }: Leader): boolean {
  const voters = 1 + followers.filter(({ learner }) => !learner).length
  return group === 0n && voters >= TOPIC_LIMITS.catalogueVotersMax && lag === 0n
}

/** A restart could bring back earlier members. Nodes of the first version do not know. */
function mayReturn(leader: Leader | undefined): boolean {
  return leader?.status.membersFinalUpTo === 0
}

/** The group keeps an older replica if it leads, or if the id that the catalogue wants cannot be added any more. */
function isAccepted({ replica }: PlacedReplica, desired: number | undefined, { status }: Leader): boolean {
  if (replica === desired || desired === undefined) return replica === desired
  return replica === status.replica || desired <= (status.membersFinalUpTo ?? 0)
}

interface PlacedReplica {
  readonly replica: number
  readonly learner: boolean
  /** Entries behind the leader. */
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
      // Two may call themselves leader for a moment: the one of the higher term is.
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
