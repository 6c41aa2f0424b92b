/** Deletes the damaged files of the state store once no replica can need them. */
import type { GroupStatus } from '@millrace/raft-node'
import { sleep } from '@millrace/record/real-timers'
import { storedGroups } from '@millrace/topics'
import type { BrokerContext } from '../core/cluster/broker-context.ts'
import type { Storage } from '../core/storage/node-storage.ts'

const POLL_MS = 500

/** Resolves when no such file is left, or the node stops. Never rejects. */
export async function releaseAsideStates({ asideStates, logStore }: Storage, context: BrokerContext): Promise<void> {
  if (asideStates === undefined || asideStates.paths.length === 0) return
  const { topics, members, readiness, stopping, log } = context
  const logEnds = new Map(logStore.groups().map(({ group, end }) => [group, end.index]))
  const haveStates = (): boolean => {
    const stored = new Set(storedGroups(logStore))
    const running = new Map(topics.replicas().map(({ handle }) => [handle.group, handle]))
    return members
      .groups()
      .every(({ group }) => !stored.has(group) || hasState(running.get(group)?.status(), logEnds.get(group) ?? 0))
  }
  // An older catalogue would not list all Raft groups.
  await readiness.watch()
  let lastFailure = ''
  while (asideStates.paths.length > 0 && !stopping.aborted) {
    try {
      if (haveStates()) await asideStates.clear()
      else await asideStates.refresh()
    } catch (error) {
      const reason = String(error)
      if (reason !== lastFailure) log.warn({ reason }, 'a damaged state file cannot be deleted yet')
      lastFailure = reason
    }
    await sleep(POLL_MS, stopping)
  }
}

/**
 * Whether a replica's state is at least as new as the damaged one. A replay that has not reached it may still meet a
 * damaged entry.
 *
 * @param status undefined if the replica is closed
 * @param logEnd the last index of its log when the node started
 */
function hasState(status: GroupStatus | undefined, logEnd: number): boolean {
  if (status === undefined || status.halted !== undefined || status.state?.missing === true) return false
  return status.hasLostEnd !== true && status.applied >= Math.min(logEnd, status.lastIndex)
}
