/** Applies a consumer group's current per-key limits to its queues. An unordered group gets queues by key only for them. */
import type { ConsumerOrder, KeyLimits } from '../../../catalogue/group-settings.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { CANCEL_LOCK_MS, CONSUMER_LIMITS, NO_LOCK } from '../tables/consumer-limits.ts'
import type { Blockers } from './blockers.ts'
import type { Holdings } from './holdings.ts'
import type { KeyQueues } from './key-queues.ts'
import type { FailureShare } from './limits/failure-share.ts'
import type { KeyRates } from './limits/key-rates.ts'
import type { RecordQueues } from './record-queues.ts'
import type { StoppedKeys } from './stopped-keys.ts'

interface LimiterParts {
  readonly state: Pick<ConsumerGroupState, 'cursor' | 'paused' | 'removed'>
  readonly rates: KeyRates
  readonly share: FailureShare
  readonly held: Holdings
  readonly blockers: Pick<Blockers, 'hasPostponedKey' | 'inTransit' | 'cancelled' | 'postponing' | 'hasEnded'>
  readonly queues: RecordQueues
  readonly stopped: Pick<StoppedKeys, 'dropPassed'>
}

export class KeyLimiter {
  readonly #parts: LimiterParts
  /** The consumer group's cursor and its count of removed records at the last sweep of blocked records. */
  #swept: { readonly cursor: number; readonly removed: number }
  #nowMs = 0
  #hasPausedKey = false

  constructor(parts: LimiterParts) {
    this.#parts = parts
    this.#swept = { cursor: parts.state.cursor, removed: parts.state.removed }
  }

  /**
   * Follows the settings and the clock, and offers the keys that may continue.
   * @param openMax the limit on open records
   */
  follow(
    order: ConsumerOrder,
    { keyConcurrency = 0, keyRatePerSecond = 0 }: KeyLimits,
    openMax: number,
    nowMs: number,
  ): void {
    const { state, rates, share, held, blockers, queues } = this.#parts
    this.#nowMs = nowMs
    const before = rates.perSecond
    // With order `partition`, all records share one lock.
    const shared = order === 'partition' ? Number.POSITIVE_INFINITY : openMax
    const due = [...rates.advance(nowMs, keyRatePerSecond), ...share.follow(shared)]
    // After a postponed or paused key the queues stay, because rebuilding them would read the keys of the whole backlog.
    this.#hasPausedKey ||= order === 'none' && state.paused.size > 0
    const isLimited = keyConcurrency + keyRatePerSecond > 0 || blockers.hasPostponedKey || this.#hasPausedKey
    if (order !== 'none') {
      // The hand-out times of held records are unknown, so they count against the rate from now.
      if (before === 0 && isLimited) for (const offset of held.offsets()) this.#charge(held.lockOf(offset)!)
    } else if (isLimited) (queues.keys ?? this.#openKeys()).limit(keyConcurrency, keyRatePerSecond !== before)
    else queues.closeKeys()
    for (const key of due) queues.offerAgain(key)
    const hasMovedFar = state.cursor - this.#swept.cursor >= CONSUMER_LIMITS.offsetsAheadMax
    if (hasMovedFar || state.removed !== this.#swept.removed) this.#dropPassed()
  }

  /**
   * Refunds the per-key rate for records that were never started. Must precede the end of their hand-outs.
   *
   * @param areStartsKnown whether the member reports every record that it starts
   */
  refund(offsets: readonly number[], areStartsKnown: boolean): void {
    const { rates, held, queues } = this.#parts
    if (rates.perSecond === 0) return
    for (const offset of offsets) {
      const mayHaveBegun = held.hasBegun(offset) ?? !areStartsKnown
      const key = queues.keys?.keyOf(offset) ?? held.lockOf(offset) ?? NO_LOCK
      if (!mayHaveBegun) rates.refund(key, held.tookMs(offset))
    }
  }

  #charge(lock: number): void {
    if (lock !== NO_LOCK) this.#parts.rates.took(lock)
  }

  #openKeys(): KeyQueues {
    const { held, blockers, queues } = this.#parts
    return queues.openKeys({
      held: [...held.offsets(), ...blockers.inTransit.keys(), ...blockers.cancelled.keys()],
      postponing: blockers.postponing(),
      countsWithoutKey: this.#watchRunning(),
    })
  }

  /**
   * Returns a test of whether a record whose handler may run now is still unfinished. It fails after
   * {@link CANCEL_LOCK_MS}, because a handler may run for hours.
   */
  #watchRunning(): (offset: number) => boolean {
    const { held, blockers } = this.#parts
    const untilMs = this.#nowMs + CANCEL_LOCK_MS
    // A group without members gets a new dispatcher for each poll, so these jobs would have no time limit.
    const acknowledged = new Set(blockers.inTransit.keys())
    return offset =>
      this.#nowMs < untilMs && !acknowledged.has(offset) && (held.has(offset) || blockers.hasEnded(offset))
  }

  /**
   * Drops held-back records that retention has moved the cursor past. Otherwise their keys would keep
   * the memory that the scan needs to continue.
   */
  #dropPassed(): void {
    const { state, queues, stopped } = this.#parts
    this.#swept = { cursor: state.cursor, removed: state.removed }
    queues.keys?.dropPassed()
    queues.locks.dropPassed()
    stopped.dropPassed()
  }
}
