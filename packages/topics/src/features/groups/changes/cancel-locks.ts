/**
 * Decides when the key of a record that a cancel or a seek has taken is unlocked, on the partition's leader: once its
 * member has reported that no handler runs for it, once that member is lost, or after {@link CANCEL_LOCK_MS}.
 * No I/O and no clock.
 */

import type { PartitionSettings } from '../../../catalogue/group-settings.ts'
import type { GroupChange } from '../state/consumer-change.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { CANCEL_LOCK_MS, NO_LOCK } from '../tables/consumer-limits.ts'
import type { Cancellation } from './exclusive-requests.ts'
import { type TakeBack, takeBackOf } from './take-backs.ts'

/** The cancelled records whose keys a change unlocks, each with the request that takes it back, if any. */
export type Unlocks = ReadonlyMap<number, TakeBack | undefined>

type State = Pick<ConsumerGroupState, 'lockedByCancel' | 'handOuts'>

export class CancelLocks {
  readonly #state: State
  /** When each record's key is to be unlocked, by offset, on the clock of the member deadlines. */
  readonly #dueMs = new Map<number, number>()

  /** @param timeMs wall-clock time at which the clock of the member deadlines is 0 */
  constructor(state: State, timeMs: number) {
    this.#state = state
    // Cap the wait, because the clock of the earlier leader may have been ahead.
    for (const [offset, { cancelledMs }] of state.lockedByCancel)
      this.#dueMs.set(offset, CANCEL_LOCK_MS - Math.max(0, timeMs - cancelledMs))
  }

  /** Starts the time limit of a record whose cancellation was just applied. */
  begin(offset: number, nowMs: number): void {
    this.#dueMs.set(offset, nowMs + CANCEL_LOCK_MS)
  }

  /** Makes the unlocking of a record's key due, if the record locks one. */
  end(offset: number): void {
    if (this.#dueMs.has(offset)) this.#dueMs.set(offset, Number.NEGATIVE_INFINITY)
  }

  /** A settlement under the fence of the cancelled hand-out shows that the handler has ended. */
  settled(fence: number, offsets: readonly number[]): void {
    for (const offset of offsets) if (this.#state.lockedByCancel.get(offset)?.fence === fence) this.end(offset)
  }

  /** Selects the cancelled records that keep their keys. */
  toKeep(cancels: readonly Cancellation[], settings: PartitionSettings): Pick<GroupChange, 'keepsLocked'> {
    const sent = new Set(cancels.flatMap(({ offset, isUnsent }) => (isUnsent === true ? [] : offset)))
    if (settings.locksCancelled !== true || sent.size === 0) return {}
    return this.#holdingKeys(settings, offset => sent.has(offset))
  }

  /** Selects the records that keep their keys when a seek takes them from their members. */
  toKeepAtSeek(settings: PartitionSettings): Pick<GroupChange, 'keepsLocked'> {
    return settings.mayBlockKeys === true ? this.#holdingKeys(settings, () => true) : {}
  }

  /** The records that a member holds, and behind which other records of their keys would wait. */
  #holdingKeys(
    { keyConcurrency = 0 }: PartitionSettings,
    isTaken: (offset: number) => boolean,
  ): Pick<GroupChange, 'keepsLocked'> {
    const offsets = [...this.#state.handOuts.values()].flatMap(({ records }) =>
      records.offsets().filter(offset => isTaken(offset) && (keyConcurrency > 0 || records.lockOf(offset) !== NO_LOCK)),
    )
    return offsets.length === 0 ? {} : { keepsLocked: offsets.sort((a, b) => a - b) }
  }

  /**
   * The records whose keys are to be unlocked now, by ascending offset.
   *
   * @param gone the members that have left or timed out
   * @param isInFlight whether a proposed change unlocks the record already
   */
  due(
    nowMs: number,
    gone: ReadonlyMap<number, unknown>,
    takeBacks: readonly TakeBack[],
    isInFlight: (offset: number) => boolean,
  ): Unlocks {
    const unlocks: [number, TakeBack | undefined][] = []
    for (const [offset, dueMs] of this.#dueMs) {
      const member = this.#state.lockedByCancel.get(offset)?.member
      if (member === undefined) {
        this.#dueMs.delete(offset)
        continue
      }
      const takeBack = takeBackOf(takeBacks, member, offset)
      const isDue = dueMs <= nowMs || gone.has(member) || takeBack !== undefined
      if (isDue && !isInFlight(offset)) unlocks.push([offset, takeBack])
    }
    return new Map(unlocks.sort(([a], [b]) => a - b))
  }
}
