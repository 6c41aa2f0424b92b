/**
 * The records that block their keys although no member holds them: retries that are not due yet, acknowledged jobs whose
 * results are in transit, and cancelled records whose handlers may still run.
 */
import type { CancelledRecord, ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { GroupTransit } from '../state/jobs-in-transit.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { RecordQueues } from './record-queues.ts'

type State = Pick<ConsumerGroupState, 'listed' | 'lockedByCancel' | 'isFree' | 'removed'>
type Queues = Pick<RecordQueues, 'locks' | 'keys' | 'offer'>

export class Blockers {
  readonly #state: State
  readonly #queues: Queues
  readonly #retries = new Map<number, { readonly lock: number; readonly dueMs: number }>()
  readonly #inTransit = new Map<number, number>()
  readonly #cancelled = new Map<number, CancelledRecord>()
  /** The number of cancelled records, by member. */
  readonly #cancelledOfMember = new Map<number, number>()
  #hasPostponedKey = false
  #nextDueMs = Number.POSITIVE_INFINITY
  #nowMs: number
  /** The state's count of removed records when the retries were last compared with it. */
  #removed: number

  constructor(state: State, queues: Queues, nowMs: number) {
    this.#state = state
    this.#queues = queues
    this.#nowMs = nowMs
    this.#removed = state.removed
  }

  /** When the earliest retry is due. */
  get nextDueMs(): number {
    return this.#nextDueMs
  }

  /** The locks of the jobs in transit, by offset. */
  get inTransit(): ReadonlyMap<number, number> {
    return this.#inTransit
  }

  /** The cancelled records that keep their keys locked, by offset. */
  get cancelled(): ReadonlyMap<number, CancelledRecord> {
    return this.#cancelled
  }

  /** Whether a member has ever delayed a whole key. */
  get hasPostponedKey(): boolean {
    return this.#hasPostponedKey
  }

  /** Whether the record is in transit or cancelled, and so still counts as running. */
  hasEnded(offset: number): boolean {
    return this.#inTransit.has(offset) || this.#cancelled.has(offset)
  }

  hasCancelledOf(member: number): boolean {
    return this.#cancelledOfMember.has(member)
  }

  /** The locks of the records that await a retry. */
  retryingLocks(): readonly number[] {
    return Array.from(this.#retries.values(), ({ lock }) => lock)
  }

  /** The offsets of the retries that delay their whole keys. */
  postponing(): readonly number[] {
    return [...this.#retries.keys()].filter(offset => this.#state.listed.get(offset)?.holdsKey)
  }

  /** Advances the clock, queues the retries that are due, and drops those that retention has removed. */
  advance(nowMs: number): void {
    this.#nowMs = nowMs
    const { removed, listed } = this.#state
    if (removed !== this.#removed) this.dropRetries([...this.#retries.keys()].filter(offset => !listed.has(offset)))
    this.#removed = removed
    if (nowMs < this.#nextDueMs) return
    this.#nextDueMs = Number.POSITIVE_INFINITY
    for (const [offset, { lock, dueMs }] of this.#retries) {
      if (dueMs > nowMs) {
        this.#nextDueMs = Math.min(this.#nextDueMs, dueMs)
        continue
      }
      this.#retries.delete(offset)
      if (lock === NO_LOCK) this.#queues.offer(offset, lock)
      else this.#queues.locks.unblock(lock, offset)
    }
  }

  awaitRetry(offset: number, lock: number, waitMs: number): void {
    const dueMs = this.#nowMs + waitMs
    this.#retries.set(offset, { lock, dueMs })
    this.#hasPostponedKey ||= this.#state.listed.get(offset)?.holdsKey === true
    this.#nextDueMs = Math.min(this.#nextDueMs, dueMs)
    this.#queues.locks.block(lock)
  }

  /** Schedules parked records that were released for another attempt. */
  released(offsets: readonly number[]): void {
    for (const offset of offsets) {
      const record = this.#state.listed.get(offset)
      if (record?.dueMs !== undefined && !this.#retries.has(offset)) this.awaitRetry(offset, record.lock, 0)
    }
  }

  /** Makes pending retries due immediately. Retries that were already due are already queued. */
  endWait(offsets: readonly number[]): void {
    for (const offset of offsets) {
      const retry = this.#retries.get(offset)
      if (retry === undefined) continue
      this.#retries.set(offset, { lock: retry.lock, dueMs: this.#nowMs })
      this.#nextDueMs = this.#nowMs
    }
  }

  /** Drops the pending retries of records that have ended. */
  dropRetries(offsets: readonly number[]): void {
    for (const offset of offsets) {
      const retry = this.#retries.get(offset)
      if (retry === undefined) continue
      this.#retries.delete(offset)
      this.#queues.keys?.cancelled(offset)
      this.#queues.locks.unblock(retry.lock)
    }
  }

  awaitResults(offset: number, lock: number): void {
    this.#inTransit.set(offset, lock)
    this.#queues.locks.block(lock)
  }

  /**
   * Frees the keys of the jobs that are no longer in transit.
   * @param scannedTo the scan of the log has skipped the jobs below it that a seek replays
   */
  resultsArrived(stillInTransit: GroupTransit, scannedTo: number): void {
    for (const [offset, lock] of this.#inTransit) {
      if (stillInTransit.has(offset)) continue
      this.#inTransit.delete(offset)
      const wasSkipped = lock === NO_LOCK && offset < scannedTo && this.#state.isFree(offset)
      this.#queues.keys?.releaseHeld(offset, wasSkipped)
      if (wasSkipped) this.#queues.offer(offset, lock)
      this.#queues.locks.unblock(lock)
    }
  }

  /** Blocks the key of a record in the state's `lockedByCancel`. Must precede the end of its hand-out. */
  keepLocked(offset: number): void {
    const record = this.#state.lockedByCancel.get(offset)!
    const { lock, member } = record
    this.#cancelled.set(offset, record)
    this.#cancelledOfMember.set(member, (this.#cancelledOfMember.get(member) ?? 0) + 1)
    this.#queues.locks.block(lock)
  }

  /** Frees the key that a cancelled record has blocked. */
  unlock(offset: number): void {
    const record = this.#cancelled.get(offset)
    if (record === undefined) return
    this.#cancelled.delete(offset)
    const others = this.#cancelledOfMember.get(record.member)! - 1
    if (others > 0) this.#cancelledOfMember.set(record.member, others)
    else this.#cancelledOfMember.delete(record.member)
    this.#queues.keys?.releaseHeld(offset, false)
    this.#queues.locks.unblock(record.lock)
  }
}
