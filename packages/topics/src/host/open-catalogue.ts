/** Opens this node's replica of the catalogue. Never creates one: a data folder without it is refused. */
import type { UnfitCause } from '@millrace/log-store'
import { LogError, REPLACE_NODE_ADVICE } from '@millrace/log-store'
import { type GroupHandle, UnfitError } from '@millrace/raft-node'
import { CATALOGUE_GROUP, CatalogueMachine } from '../catalogue/catalogue-machine.ts'
import { RECOVERY_LEVEL } from '../catalogue/feature-levels.ts'
import { loadState } from '../checkpoints/stored-state.ts'
import { NoticedGroups } from '../replicas/noticed-groups.ts'
import { unfitReplica } from '../replicas/unfit-replicas.ts'
import type { TopicsOptions } from './topics-options.ts'

export interface LocalCatalogue {
  readonly machine: CatalogueMachine
  readonly handle: GroupHandle
}

type Listeners = Pick<ConstructorParameters<typeof CatalogueMachine>[0], 'onApplied' | 'onLeadership' | 'onNodeUpdated'>

/** @throws LogError REPLICA_LOST when the log store has no catalogue, or refuses it; StateStoreError */
export async function openCatalogue(
  options: TopicsOptions,
  listeners: Listeners,
): Promise<LocalCatalogue & { readonly noticed: NoticedGroups }> {
  const { logStore, node, stateStore, snapshots } = options
  const refused = logStore.refused().find(entry => entry.group === CATALOGUE_GROUP)?.reason
  if (refused?.code === 'FORMAT_VERSION') throw refused
  const unfit = unfitReplica(logStore, CATALOGUE_GROUP)
  if (unfit !== undefined)
    throw new LogError(refused?.code ?? 'REPLICA_LOST', `${unfit.reason}. Restore the file, or ${REPLACE_NODE_ADVICE}`)
  const log = logStore.groups().find(candidate => candidate.group === CATALOGUE_GROUP)
  if (log === undefined) {
    throw new LogError(
      'REPLICA_LOST',
      `this data folder has served, but holds no catalogue (group 0). If its folder log/ is on a disk that is not mounted, mount it. If it is lost, ${REPLACE_NODE_ADVICE}. A single node needs a backup`,
    )
  }
  const snapshotStore = await snapshots.open(CATALOGUE_GROUP)
  const stored = await loadState(options, snapshotStore, log)
  const machine = new CatalogueMachine({ stateStore, stored, snapshotStore, base: log.base, ...listeners })
  const noticed = await NoticedGroups.open(options.groupNotes, options.log)
  const handle = await node.open(CATALOGUE_GROUP, machine).catch(async (error: unknown) => {
    if (error instanceof UnfitError) await markUnfit(options, machine, CATALOGUE_GROUP, error.unfit)
    throw error
  })
  return { machine, handle, noticed }
}

/** Durably records that a replica is unfit, if the node can rebuild it. Never rejects. */
export async function markUnfit(
  { logStore, rebuilds, log }: Pick<TopicsOptions, 'logStore' | 'rebuilds' | 'log'>,
  { state }: CatalogueMachine,
  group: number,
  cause: UnfitCause,
): Promise<void> {
  if (rebuilds === undefined || state.counters.featureLevel < RECOVERY_LEVEL) return
  try {
    await logStore.peerRecovery?.markUnfit([group], cause)
    if (group === CATALOGUE_GROUP) rebuilds.onCatalogueUnfit()
  } catch (error) {
    log({ level: 'error', group, message: `the replica could not be marked as unfit: ${String(error)}` })
  }
}
