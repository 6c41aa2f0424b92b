/** Lists the replicas of a data folder that must not run under their ids, and that only a rebuild can help. */
import type { LogStore, UnfitCause } from '@millrace/log-store'

export interface UnfitReplica {
  /** `damaged` if the log store refuses its files. */
  readonly cause: UnfitCause | 'damaged'
  readonly reason: string
}

const REASONS: Readonly<Record<UnfitCause, string>> = {
  lostEntries: 'it has lost entries that it had acknowledged',
  stateDiffers: 'its state contradicts its log',
  forked: 'its log has another history than that of the majority',
  olderFolder: 'the data folder was put back from an older copy',
}

/** @returns the unfit replicas by Raft group */
export function unfitReplicas(logStore: LogStore): ReadonlyMap<number, UnfitReplica> {
  const unfit = new Map<number, UnfitReplica>()
  for (const { group, reason } of logStore.refused())
    if (reason.code !== 'FORMAT_VERSION') unfit.set(group, { cause: 'damaged', reason: reason.message })
  for (const [group, cause] of logStore.peerRecovery?.unfit ?? []) unfit.set(group, { cause, reason: REASONS[cause] })
  return unfit
}
