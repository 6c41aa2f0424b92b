/**
 * The replicas that a group should have according to the catalogue. The group's leader changes the group's
 * configuration accordingly. Pure.
 *
 * Invariant: `nextReplica` is above every id that the group ever used. So of two versions for one group, the one with
 * the higher `nextReplica` is the later one; if both are equal, no replica was added between them.
 */
import type { ReplicaPlace } from '@millrace/raft-node'

export interface DesiredMembers {
  /** The desired replicas, the preferred leader first. */
  readonly replicas: readonly ReplicaPlace[]
  /** Id for the next new replica. Ids are never used again. */
  readonly nextReplica: number
}

/** Replaces the replica on `from` by a new one on `to`; undefined when `from` has none. */
export function replaced(
  { replicas, nextReplica }: DesiredMembers,
  from: number,
  to: number,
): DesiredMembers | undefined {
  const at = replicas.findIndex(({ node }) => node === from)
  if (at < 0) return undefined
  return { replicas: replicas.with(at, { replica: nextReplica, node: to }), nextReplica: nextReplica + 1 }
}

/** Gives a replica a new id on its node; undefined if it is not desired. */
export function renewed(desired: DesiredMembers, { node, replica }: ReplicaPlace): DesiredMembers | undefined {
  return replicaOn(desired, node) === replica ? replaced(desired, node, node) : undefined
}

/** The id of a node's replica, or 0. */
export function replicaOn({ replicas }: Pick<DesiredMembers, 'replicas'>, node: number): number {
  return replicas.find(place => place.node === node)?.replica ?? 0
}

/** Adds a replica on a node that has none. */
export function extended({ replicas, nextReplica }: DesiredMembers, node: number): DesiredMembers {
  return { replicas: [...replicas, { replica: nextReplica, node }], nextReplica: nextReplica + 1 }
}

/**
 * Places one replica on each of `nodes`, in that order, keeping existing replicas. Returns the same object if nothing
 * changes.
 */
export function movedTo(desired: DesiredMembers, nodes: readonly number[]): DesiredMembers {
  let { nextReplica } = desired
  const replicas = nodes.map(
    node => desired.replicas.find(place => place.node === node) ?? { replica: nextReplica++, node },
  )
  const isSame =
    replicas.length === desired.replicas.length && replicas.every((place, i) => place === desired.replicas[i])
  return isSame ? desired : { replicas, nextReplica }
}

/** Keeps the first `count` replicas. */
export function shortened({ replicas, nextReplica }: DesiredMembers, count: number): DesiredMembers {
  return { replicas: replicas.slice(0, count), nextReplica }
}

/** Removes the replicas on `nodes`. Returns the same object when there are none, or when no replica would be left. */
export function withoutNodes<Members extends { readonly replicas: readonly ReplicaPlace[] }>(
  desired: Members,
  nodes: ReadonlySet<number>,
): Members {
  const replicas = desired.replicas.filter(({ node }) => !nodes.has(node))
  return replicas.length === 0 || replicas.length === desired.replicas.length ? desired : { ...desired, replicas }
}

/** The first id after those of `replicas`. */
export function nextReplicaAfter(replicas: readonly ReplicaPlace[]): number {
  return Math.max(...replicas.map(({ replica }) => replica)) + 1
}
