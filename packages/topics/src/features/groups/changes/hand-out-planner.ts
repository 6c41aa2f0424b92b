/** Plans the hand-outs of a consumer group within its rate and its members' credit, and refunds both for unused ones. */
import type { PartitionSettings } from '../../../catalogue/group-settings.ts'
import type { Dispatcher } from '../dispatch/dispatcher.ts'
import { HandOutRate } from '../dispatch/limits/hand-out-rate.ts'
import type { EndedRecords } from '../state/change-effect.ts'
import { type HandOutEnd, type HandOutStart, revokesLater } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { HandOut } from '../state/hand-out-table.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { Cancellation } from './exclusive-requests.ts'
import type { MemberTable } from './member-table.ts'

interface HandOutParts {
  readonly state: Pick<ConsumerGroupState, 'handOuts' | 'stoppedAt'>
  /** A seek replaces the dispatcher. */
  readonly dispatcher: () => Pick<Dispatcher, 'plan' | 'ended' | 'hasReady' | 'held' | 'limiter'>
  readonly members: MemberTable
}

export class HandOutPlanner {
  readonly #parts: HandOutParts
  readonly #rate = new HandOutRate()

  constructor(parts: HandOutParts) {
    this.#parts = parts
  }

  /** When the group's rate allows the next record; Infinity if it does now. */
  get nextMs(): number {
    return this.#rate.nextMs
  }

  /** The key locks of the records that hold up their keys after these ends. */
  returnedLocks(ends: readonly HandOutEnd[]): ReadonlySet<number> {
    const locks = new Set<number>()
    for (const { fence, offsets } of ends.filter(revokesLater)) {
      const records = this.#parts.state.handOuts.get(fence)?.records
      for (const offset of offsets ?? records?.keys() ?? []) locks.add(records?.get(offset)?.lock ?? NO_LOCK)
    }
    return locks
  }

  /**
   * Chooses records for the members that have credit, and tells the others of a backlog. {@link charge} must follow if
   * there are any.
   *
   * @param isAllowed false if the partition or a pending change stops the whole group
   * @param returning the key locks that this change and those in flight return for redelivery
   */
  plan(isAllowed: boolean, settings: PartitionSettings, returning: ReadonlySet<number>): readonly HandOutStart[] {
    const { state, members } = this.#parts
    const dispatcher = this.#parts.dispatcher()
    const { isPaused, deathsMax, ratePerSecond = 0 } = settings
    const isOpen = isAllowed && state.stoppedAt === 0 && !isPaused
    this.#rate.advance(members.nowMs, ratePerSecond)
    const starts = isOpen ? dispatcher.plan(members.withCredit(), returning, deathsMax, this.#rate.allowed) : []
    members.notifyOfBacklog(isOpen && dispatcher.hasReady)
    return starts
  }

  charge(starts: readonly HandOutStart[]): void {
    for (const { member, offsets } of starts) {
      this.#parts.members.gave(member, offsets.length)
      this.#rate.took(offsets.length)
    }
  }

  /** Refunds the rates for the records of an applied change that no handler has started. Must precede their ends. */
  refundRates(ended: readonly EndedRecords[], cancels: readonly Cancellation[] = []): void {
    const { held, limiter } = this.#parts.dispatcher()
    const unsent = cancels.flatMap(({ offset, isUnsent }) => (isUnsent === true ? offset : []))
    this.#rate.refund(unsent.length)
    held.notBegun(unsent)
    for (const { member, offsets, outcome } of ended)
      if (outcome === 'returned' || outcome === 'superseded')
        limiter.refund(offsets, this.#parts.members.areStartsKnown(member))
  }

  /** Rolls back planned hand-outs that did not take effect. */
  rollBack(starts: readonly HandOutStart[]): void {
    const dispatcher = this.#parts.dispatcher()
    for (const { member, offsets } of starts) {
      this.#parts.members.refundCredit(member, offsets.length)
      dispatcher.limiter.refund(offsets, true)
      dispatcher.ended([{ fence: 0, member, offsets, outcome: 'superseded' }])
    }
  }
}

/**
 * The records of proposed hand-outs that were left out at apply time, because retention had removed them or the
 * consumer group was stopped.
 */
export function notStarted(planned: readonly HandOutStart[], started: readonly HandOut[]): readonly HandOutStart[] {
  const count = planned.reduce((sum, { offsets }) => sum + offsets.length, 0)
  if (started.reduce((sum, { records }) => sum + records.size, 0) === count) return []
  const there = new Set(started.flatMap(({ records }) => [...records.keys()]))
  return planned.map(start => ({ ...start, offsets: start.offsets.filter(offset => !there.has(offset)) }))
}
