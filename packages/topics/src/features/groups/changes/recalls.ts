/**
 * Asks members to return records that they have not started, because their key is now blocked. The leader
 * cannot just revoke them: only the member knows which have started.
 */
import type { KeyQueues } from '../dispatch/key-queues.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { MemberTable } from './member-table.ts'

type State = Pick<ConsumerGroupState, 'handOuts' | 'lockedByCancel' | 'paused'>

export class Recalls {
  readonly #state: State
  readonly #members: Pick<MemberTable, 'notify'>

  constructor(state: State, members: Pick<MemberTable, 'notify'>) {
    this.#state = state
    this.#members = members
  }

  /** Recalls the records of the keys of an unordered group that were postponed or paused since the last call. */
  ofPostponedKeys(keys: Pick<KeyQueues, 'takeRecalled'> | undefined): void {
    const recalled = keys?.takeRecalled()
    if (recalled === undefined) return
    for (const { fence, member, records } of this.#state.handOuts.values()) {
      const offsets = records.offsets().filter(offset => recalled.has(offset))
      if (offsets.length > 0) this.#members.notify(member, { type: 'recalled', fence, offsets })
    }
  }

  /** Recalls the records of the paused keys of an ordered group. @param only default: from all members */
  ofPausedLocks(only?: number): void {
    const { handOuts, paused } = this.#state
    if (paused.size === 0) return
    for (const { fence, member, records } of [...handOuts.values()].reverse()) {
      if (only !== undefined && member !== only) continue
      const offsets = records.offsets().filter(offset => paused.hasHash(records.lockOf(offset)!))
      if (offsets.length > 0) this.#members.notify(member, { type: 'recalled', fence, offsets })
    }
  }

  /**
   * Tells members that these records are cancelled and lock their keys. A member would then start its next record of
   * the key, so it is first asked to return those that it has not started. The cancelled records are among them, which
   * makes earlier SDKs report at least the unstarted ones.
   */
  ofCancelled(offsets: readonly number[]): void {
    if (offsets.length === 0) return
    const { lockedByCancel, handOuts } = this.#state
    const locks = new Set(offsets.map(offset => lockedByCancel.get(offset)!.lock))
    locks.delete(NO_LOCK)
    for (const { fence, member, records } of [...handOuts.values()].reverse()) {
      const waiting = records.offsets().filter(offset => locks.has(records.lockOf(offset)!))
      if (waiting.length > 0) this.#members.notify(member, { type: 'recalled', fence, offsets: waiting })
    }
    const ascending = offsets.toSorted((a, b) => a - b)
    const byFence = Map.groupBy(ascending, offset => lockedByCancel.get(offset)!.fence)
    // Newest first, or a member would go on with a key's later record before it learns that a seek has taken that too.
    for (const [fence, own] of [...byFence].sort(([a], [b]) => b - a)) {
      const { member } = lockedByCancel.get(own[0]!)!
      this.#members.notify(member, { type: 'recalled', fence, offsets: own })
      this.#members.notify(member, { type: 'ended', fence, offsets: own, as: 'taken', awaitsReturn: true })
    }
  }
}
