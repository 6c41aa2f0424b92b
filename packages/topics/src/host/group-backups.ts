/** Opens backups of the Raft groups that run on this node. `Topics` documents the calls. */
import type { GroupHandle } from '@millrace/raft-node'
import { MillraceError } from '@millrace/record'
import type { BackedUpMachine, FrameRange, GroupBackup, LaterFrames } from '../backup/group-backup.ts'
import { openGroupBackup, openLaterFrames } from '../backup/group-backup.ts'
import { CATALOGUE_GROUP } from '../catalogue/catalogue-machine.ts'
import type { HostedPartition } from '../features/build-partition.ts'
import type { Compaction } from '../features/compaction/compaction.ts'
import type { ReplicaSet } from '../replicas/replica-set.ts'
import type { LocalCatalogue } from './open-catalogue.ts'

interface BackupParts {
  readonly nodeId: number
  readonly catalogue: LocalCatalogue
  readonly replicas: Pick<ReplicaSet<HostedPartition>, 'get'>
  readonly compaction: Pick<Compaction, 'backup'>
}

export class GroupBackups {
  readonly #parts: BackupParts

  constructor(parts: BackupParts) {
    this.#parts = parts
  }

  async open(group: number, lease: number): Promise<GroupBackup> {
    const { handle, machine } = this.#find(group)
    const keptNow = () => (group === CATALOGUE_GROUP ? undefined : this.#parts.compaction.backup(group))
    return await openGroupBackup(handle, machine, lease, keptNow)
  }

  async openLater(group: number, range: FrameRange, lease: number): Promise<LaterFrames> {
    return await openLaterFrames(this.#find(group).handle, range, lease)
  }

  #find(group: number): { readonly handle: GroupHandle; readonly machine: BackedUpMachine } {
    const { nodeId, catalogue, replicas } = this.#parts
    if (group === CATALOGUE_GROUP) return catalogue
    const found = replicas.get(group)
    if (found?.core.hasJoined === true) return found
    const state = found === undefined ? 'does not run on' : 'is still moving to'
    throw new MillraceError('UNKNOWN_PARTITION', `group ${group} ${state} node ${nodeId}`, { details: { group } })
  }
}
