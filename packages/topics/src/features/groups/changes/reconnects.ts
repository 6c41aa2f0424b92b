/** Brings a member up to date that has opened a stream, after a lost connection or a change of leaders. */
import { invariants } from '@millrace/record'
import type { KeyQueues } from '../dispatch/key-queues.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { MemberTable } from './member-table.ts'
import type { Recalls } from './recalls.ts'

interface ReconnectParts {
  readonly state: Pick<ConsumerGroupState, 'handOuts' | 'lockedByCancel'>
  readonly members: Pick<MemberTable, 'notify'>
  readonly recalls: Recalls
  readonly keys: Pick<KeyQueues, 'recallAgain' | 'takeRecalled'> | undefined
}

/**
 * Repeats what the member may have missed. It may start records after any of these messages, so they keep their original
 * order: a recall affects only hand-outs that the member has, and `holds` frees the key of a cancelled record.
 *
 * @param fences the hand-outs that the member holds, including those with unconfirmed settlements
 */
export function repeatMissed(member: number, fences: readonly number[], parts: ReconnectParts): void {
  const { state, members, recalls, keys } = parts
  const own = [...state.handOuts.values()].filter(handOut => handOut.member === member)
  for (const handOut of own) {
    if (fences.includes(handOut.fence)) continue
    invariants?.reached('a member has missed a hand-out')
    // Copy the hand-out, because it is sent in parts and its records may be settled meanwhile.
    members.notify(member, { type: 'handOut', handOut: { ...handOut, records: handOut.records.copy() } })
  }
  if (own.length > 0) keys?.recallAgain()
  recalls.ofPostponedKeys(keys)
  recalls.ofPausedLocks(member)
  const cancelled = [...state.lockedByCancel].filter(([, record]) => record.member === member)
  recalls.ofCancelled(cancelled.map(([offset]) => offset))
  for (const fence of fences) {
    const handOut = state.handOuts.get(fence)
    const offsets = handOut?.member === member ? handOut.records.offsets() : []
    members.notify(member, { type: 'holds', fence, offsets })
  }
}
