/** Proposes a command to a replicated state machine and returns its result as a promise. */
import { FrameKind, MillraceError } from '@millrace/record'
import { clearTimeout, setTimeout } from '@millrace/record/real-timers'
import { plainBody } from './group/entry-frame.ts'
import type { GroupHandle } from './group/group-handle.ts'
import { lostLeadership, proposalRefusal } from './group/proposal-refusals.ts'

/** Options for applying a command. */
export interface ApplyOptions {
  /** Timeout in milliseconds. Default 10,000. A command that times out may still be applied. */
  readonly timeoutMs?: number
}

const TIMEOUT_MS = 10_000

/**
 * Proposes a command and waits until it is applied. This node must lead the Raft group.
 *
 * @param command at most 8 MiB; the node takes ownership of the bytes
 * @returns the local state machine's result
 * @throws MillraceError whose `outcome` says whether the command was not stored and never will be (`NOT_LEADER`,
 * `NO_LEADER`, `LEADER_STARTING`, `THROTTLED`, `DISK_FULL`, `RECORD_TOO_LARGE`, `PARTITION_HALTED`) or may be stored
 * (`APPEND_TIMEOUT`, `LEADERSHIP_LOST`)
 */
export function applyCommand(group: GroupHandle, command: Uint8Array, options: ApplyOptions = {}): Promise<unknown> {
  const { timeoutMs = TIMEOUT_MS } = options
  return new Promise((resolve, reject) => {
    const taken = group.propose(plainBody(FrameKind.command, command), {
      applied(_frame, result) {
        clearTimeout(timer)
        resolve(result)
      },
      failed(outcome, reason) {
        clearTimeout(timer)
        reject(outcome === 'not_stored' ? lostLeadership(group, reason) : new MillraceError('LEADERSHIP_LOST', reason))
      },
    })
    const timer = setTimeout(() => {
      reject(new MillraceError('APPEND_TIMEOUT', `no majority has stored the command within ${timeoutMs} ms`))
    }, timeoutMs)
    if (taken.type === 'accepted') return
    clearTimeout(timer)
    reject(proposalRefusal(group, taken))
  })
}
