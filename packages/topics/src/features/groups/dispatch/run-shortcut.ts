/**
 * A shortcut around hand-out-rules.ts. It queues, hands out and releases consecutive records as ranges, so that
 * a group without order pays for each hand-out instead of each record.
 *
 * It applies only to records that have no key lock and have never failed, in a group without per-key limits. Of all rules,
 * only `openLimit` can refuse such a record. Each method does nothing where that does not hold, and its caller then takes
 * the records one by one. run-shortcut.test.ts shows that both ways decide alike.
 */
import type { Fifo } from '@millrace/record'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import { hasNoLocks, isRun } from '../tables/offset-run.ts'
import type { Taker } from './hand-out-candidate.ts'
import type { Holders } from './holders.ts'
import type { Holdings } from './holdings.ts'
import { lockOf, type Ready } from './locks.ts'

interface ShortcutParts {
  readonly state: Pick<ConsumerGroupState, 'areFree' | 'arePast'>
  readonly ready: Fifo<Ready>
  readonly held: Holdings
  readonly holders: Holders
  /** Whether the group has per-key limits, jobs whose results are in transit, or interrupted handlers. */
  readonly needsEachRecord: () => boolean
  readonly roomForNew: () => number
}

export class RunShortcut {
  readonly #parts: ShortcutParts

  constructor(parts: ShortcutParts) {
    this.#parts = parts
  }

  get applies(): boolean {
    return !this.#parts.needsEachRecord() && !this.#parts.held.hasTimes
  }

  /**
   * Queues the records from the offset `from` on, if all are free and have no locks.
   * @returns whether it did
   */
  queue(from: number, locks: ArrayLike<number>): boolean {
    const to = from + locks.length
    if (!this.applies || !hasNoLocks(locks) || !this.#areFree(from, to)) return false
    const { ready } = this.#parts
    for (let offset = from; offset < to; offset++) ready.push(offset)
    return true
  }

  /** Gives the taker a run of free records without locks from the front of the ready queue. */
  take({ member, offsets }: Taker, countMax: number): void {
    const { ready, held, holders, roomForNew } = this.#parts
    const from = ready.first
    if (from === undefined || lockOf(from) !== NO_LOCK || !this.applies) return
    const most = Math.min(countMax, roomForNew())
    let count = 0
    while (count < most && ready.at(count) === from + count) count++
    if (count === 0 || !this.#areFree(from, from + count)) return
    for (let i = 0; i < count; i++) offsets.push(from + i)
    ready.drop(count)
    held.addRun(from, from + count)
    holders.holdUnlocked(member, count)
  }

  /**
   * Releases completed records, if they are a run without locks.
   * @returns whether it did
   */
  release(offsets: readonly number[], member: number): boolean {
    const { state, held, holders } = this.#parts
    if (!this.applies || !isRun(offsets) || holders.hasSuspects(member)) return false
    const from = offsets[0]!
    const to = from + offsets.length
    if (!state.arePast(from, to) || !held.areUnlocked(from, to)) return false
    held.deleteRun(from, to)
    holders.releaseUnlocked(member, offsets.length)
    return true
  }

  #areFree(from: number, to: number): boolean {
    return this.#parts.state.areFree(from, to) && !this.#parts.held.hasAnyOf(from, to)
  }
}
