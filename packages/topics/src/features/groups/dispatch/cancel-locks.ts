/**
 * Decides when the key of a cancelled record is unlocked, on the partition's leader: once its member has reported that
 * no handler runs for it, once that member is lost, or after {@link CANCEL_LOCK_MS}. No I/O and no clock.
 */
import type { CancelledRecord, ConsumerGroupState } from '../state/consumer-group-state.ts'

/** The longest time for which a cancelled record locks its key. Earlier SDKs never report the end of its handler. */
export const CANCEL_LOCK_MS = 45_000

export class CancelLocks {
  readonly #state: Pick<ConsumerGroupState, 'lockedByCancel'>
  /** When each record's key is to be unlocked, by offset, on the clock of the member deadlines. */
  readonly #dueMs = new Map<number, number>()

  /** @param timeMs wall-clock time at which the clock of the member deadlines is 0 */
  constructor(state: Pick<ConsumerGroupState, 'lockedByCancel'>, timeMs: number) {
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

  /** The ascending offsets of the records whose keys are to be unlocked now. */
  due(nowMs: number, isGivenUp: (offset: number, record: CancelledRecord) => boolean): number[] {
    const offsets: number[] = []
    for (const [offset, dueMs] of this.#dueMs) {
      const record = this.#state.lockedByCancel.get(offset)
      if (record === undefined) this.#dueMs.delete(offset)
      else if (dueMs <= nowMs || isGivenUp(offset, record)) offsets.push(offset)
    }
    return offsets.sort((a, b) => a - b)
  }
}
