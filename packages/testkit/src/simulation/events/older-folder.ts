/**
 * A node's disk is put back from a snapshot, and an operator accepts it as an older folder. Its replicas have forgotten votes
 * and entries, and their doubts must keep everything that was committed. How peers notice such a folder needs the broker,
 * and is left to the simulated world.
 */
import type { Replica } from '../replica.ts'
import type { SimNode } from '../sim-node.ts'
import { possiblyDamagedReplicas, survives } from './damage.ts'

/** An accepted folder skips so many terms. It must not return to a Raft group that has passed them already. */
const SKIPPED_TERMS = 2 ** 20

/** @returns a function that puts the snapshot back and leaves the node down, or returns false if that is not survivable */
export function snapshotDisk(node: SimNode): () => boolean {
  const { disk } = node
  const putFilesBack = disk.snapshot()
  const copies = Array.from(node.replicas.values(), replica => ({
    replica,
    commit: replica.disk.commit,
    isUsable: replica.disk.isCreated && !possiblyDamagedReplicas(replica.group).has(replica.id),
    putBack: replica.disk.snapshot(),
  }))
  return () => {
    const isSameNode = node.disk === disk && copies.length > 0 && copies.length === node.replicas.size
    if (!isSameNode || !copies.every(({ replica, commit, isUsable }) => isUsable && mayGoBack(replica, commit)))
      return false
    node.crash('killed')
    putFilesBack()
    for (const { putBack } of copies) putBack()
    return true
  }
}

/** A replica that has forgotten a change of members may win an election among the earlier ones. */
function mayGoBack(replica: Replica, commit: number): boolean {
  const { group, id } = replica
  const { history, replicas } = group
  return (
    replicas.get(id) === replica &&
    history.configurationIndexAt(history.committedTo) <= commit &&
    [...replicas.values()].every(({ disk }) => disk.term < SKIPPED_TERMS) &&
    survives(group, id)
  )
}
