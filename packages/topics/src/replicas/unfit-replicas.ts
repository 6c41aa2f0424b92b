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

/** Undefined if the data folder has no replica of the Raft group, or a fit one. */
export function unfitReplica(logStore: LogStore, group: number): UnfitReplica | undefined {
  const cause = logStore.peerRecovery?.unfitCause(group)
  if (cause !== undefined) return { cause, reason: REASONS[cause] }
  const refusal = logStore.refused().find(refused => refused.group === group)?.reason
  return refusal === undefined || refusal.code === 'FORMAT_VERSION'
    ? undefined
    : { cause: 'damaged', reason: refusal.message }
}

/** The Raft groups of all unfit replicas. */
export function unfitGroups(logStore: LogStore): number[] {
  const refused = logStore.refused().flatMap(({ group, reason }) => (reason.code === 'FORMAT_VERSION' ? [] : group))
  return [...new Set([...refused, ...(logStore.peerRecovery?.unfitGroups() ?? [])])]
}
