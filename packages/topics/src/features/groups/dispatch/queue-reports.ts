/** How far the keys of a consumer group have come in this partition: for other partitions, and for the count of lag. */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { Blockers } from './blockers.ts'
import type { FailureShare } from './failure-share.ts'
import type { Holdings } from './holdings.ts'
import type { KeyRates } from './key-rates.ts'
import type { KeyDispatcher, KeyProgress } from './moved-keys.ts'
import type { RecordQueues } from './record-queues.ts'

interface ReportParts {
  readonly state: Pick<ConsumerGroupState, 'listed'>
  readonly queues: Pick<RecordQueues, 'keys' | 'locks' | 'offerAgain'>
  readonly held: Pick<Holdings, 'size'>
  readonly blockers: Pick<Blockers, 'inTransit' | 'cancelled' | 'retryingLocks'>
  readonly rates: Pick<KeyRates, 'isRefilling' | 'hasRefilling' | 'refusedKeys'>
  readonly share: Pick<FailureShare, 'refused'>
  /** Whether other partitions ask about the keys of a group without key locks. */
  readonly isUnordered: boolean
}

export class QueueReports implements KeyDispatcher {
  readonly #parts: ReportParts
  /** The keys that were postponed when this leader began; undefined stands for one that was not stored. */
  readonly #postponedAtStart = new Set<number | undefined>()

  constructor(parts: ReportParts) {
    this.#parts = parts
    if (parts.isUnordered)
      for (const { holdsKey, key } of parts.state.listed.values()) if (holdsKey) this.#postponedAtStart.add(key)
  }

  /** A key counts as begun until its rate allows a full burst again, because the next partition starts with one. */
  progressOf(key: number): KeyProgress {
    const { queues, rates } = this.#parts
    const progress = (queues.keys ?? queues.locks).progressOf(key)
    const uncounted = this.#uncountedPostponed
    const hasBegun = rates.isRefilling(key) || this.#holdsUnknownKeys || uncounted.has(key) || uncounted.has(undefined)
    return hasBegun ? { ...progress, hasBegun } : progress
  }

  /** Whether any key that matches the predicate has begun, or has records that are neither done nor parked. */
  hasOpen(test: (key: number) => boolean): boolean {
    const { queues, rates } = this.#parts
    if (this.#holdsUnknownKeys || queues.keys?.hasOpen(test) || rates.hasRefilling(test)) return true
    if ([...this.#uncountedPostponed].some(key => key === undefined || test(key))) return true
    return queues.locks.some(lock => {
      if (!test(lock)) return false
      const { hasBegun, next } = this.progressOf(lock)
      return hasBegun || next !== undefined
    })
  }

  offerAgain(key: number): void {
    this.#parts.queues.offerAgain(key)
  }

  /** Counts the scanned records that are blocked by a retry of their key or by a per-key limit. */
  countBehindWaiting(): number {
    const { queues, rates } = this.#parts
    return queues.keys?.countHeldBack() ?? this.countBehindRetries(rates.refusedKeys())
  }

  /**
   * Counts the scanned records that are blocked by a retry of their key.
   * @param others further locks whose records count
   */
  countBehindRetries(others: Iterable<number> = []): number {
    const { queues, blockers, share } = this.#parts
    if (queues.keys !== undefined) return queues.keys.countBehindRetries()
    const locks = new Set([...others, ...blockers.retryingLocks(), ...share.refused])
    return [...locks].reduce((sum, lock) => sum + queues.locks.lengthOf(lock), 0)
  }

  /** The postponed keys that the per-key queues do not know yet. */
  get #uncountedPostponed(): ReadonlySet<number | undefined> {
    if (this.#parts.queues.keys?.hasCounted === true) this.#postponedAtStart.clear()
    return this.#postponedAtStart
  }

  /** Whether an unordered consumer group has begun records, and has no per-key queues that know their keys. */
  get #holdsUnknownKeys(): boolean {
    const { isUnordered, queues, held, blockers } = this.#parts
    return isUnordered && queues.keys === undefined && held.size + blockers.inTransit.size + blockers.cancelled.size > 0
  }
}
