/** How far the keys of a consumer group have come in this partition: for other partitions, for the count of lag, and for operators. */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { Blockers } from './blockers.ts'
import type { Holdings } from './holdings.ts'
import type { FailureShare } from './limits/failure-share.ts'
import type { KeyRates } from './limits/key-rates.ts'
import type { QueuedKey } from './locks.ts'
import type { KeyDispatcher, KeyProgress, MovedKeys } from './moved-keys.ts'
import type { RecordQueues } from './record-queues.ts'
import type { SetAside, StoppedKeys } from './stopped-keys.ts'

interface ReportParts {
  readonly state: Pick<ConsumerGroupState, 'listed' | 'paused'>
  readonly queues: Pick<RecordQueues, 'keys' | 'locks' | 'offerAgain'>
  readonly held: Pick<Holdings, 'size'>
  readonly blockers: Pick<Blockers, 'inTransit' | 'cancelled' | 'retryingLocks'>
  readonly stopped: Pick<StoppedKeys, 'countAside' | 'parked' | 'recordsBehindParked' | 'isWholePartition'>
  readonly moved: Pick<MovedKeys, 'waits'> | undefined
  readonly rates: Pick<KeyRates, 'isRefilling' | 'hasRefilling' | 'refusedKeys'>
  readonly share: Pick<FailureShare, 'refused'>
  /** Whether other partitions ask about the keys of a group without key locks. */
  readonly isUnordered: boolean
}

/** The reason why the queued records of a key wait, unless the key is stopped. */
export type Obstacle = 'retry' | 'rate' | 'failures' | 'otherPartition' | 'handler'

export interface BlockedKey extends QueuedKey {
  readonly obstacle: Obstacle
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

  /**
   * A key counts as begun until its rate allows a full burst again, because the next partition starts with one. A stopped key
   * counts too, because partitions that were added later know neither its pause nor its parked record.
   */
  progressOf(key: number): KeyProgress {
    const { state, queues, rates, stopped } = this.#parts
    const progress = (queues.keys ?? queues.locks).progressOf(key)
    const uncounted = this.#uncountedPostponed
    const isStopped = state.paused.hasHash(key) || stopped.parked.has(key)
    const isPostponed = uncounted.has(key) || uncounted.has(undefined)
    const hasBegun = isStopped || isPostponed || rates.isRefilling(key) || this.#holdsUnknownKeys
    return hasBegun ? { ...progress, hasBegun } : progress
  }

  /** Whether any key that matches the predicate has begun, is stopped, or has records to hand out. */
  hasOpen(test: (key: number) => boolean): boolean {
    const { state, queues, rates, stopped } = this.#parts
    for (const { hash } of state.paused.all()) if (test(hash)) return true
    for (const lock of stopped.parked.locks()) if (test(lock)) return true
    if (this.#holdsUnknownKeys || queues.keys?.hasOpen(test) || rates.hasRefilling(test)) return true
    if ([...this.#uncountedPostponed].some(key => key === undefined || test(key))) return true
    return queues.locks.some(lock => {
      if (!test(lock)) return false
      const { hasBegun, next } = this.progressOf(lock)
      return hasBegun || next !== undefined
    })
  }

  queuedAhead(key: number, count: number): number | undefined {
    return this.#parts.queues.locks.pendingOf(key)?.ahead(count)
  }

  offerAgain(key: number): void {
    this.#parts.queues.offerAgain(key)
  }

  /** Counts the scanned records that are blocked because their key is stopped or awaits a retry, or by a per-key limit. */
  countBehindWaiting(): number {
    const { queues, stopped, rates } = this.#parts
    if (queues.keys === undefined) return this.countBehindRetries(rates.refusedKeys())
    return queues.keys.countHeldBack() + stopped.countAside()
  }

  /**
   * Counts the scanned records that are blocked because their key is stopped or awaits a retry.
   * @param others further locks whose records count
   */
  countBehindRetries(others: Iterable<number> = []): number {
    const { queues, blockers, stopped, share } = this.#parts
    if (queues.keys !== undefined) return queues.keys.countBehindRetries() + stopped.countAside()
    const locks = new Set([...others, ...blockers.retryingLocks(), ...share.refused])
    if (stopped.isWholePartition) for (const lock of stopped.parked.locks()) locks.add(lock)
    return [...locks].reduce((sum, lock) => sum + queues.locks.lengthOf(lock), stopped.countAside())
  }

  /** The scanned records that wait behind the parked records of a lock. */
  behindParked(lock: number): SetAside {
    const { queues, stopped } = this.#parts
    if (!stopped.isWholePartition) return stopped.recordsBehindParked(lock)
    const pending = queues.locks.pendingOf(lock)
    return { count: pending?.length ?? 0, first: pending?.first, last: pending?.last }
  }

  /** The keys whose scanned records cannot be handed out now, in no order. Records of stopped keys do not count. */
  blockedKeys(): readonly BlockedKey[] {
    const { state, queues, blockers, rates, share, moved, stopped } = this.#parts
    const retrying = new Set(blockers.retryingLocks())
    for (const { key, holdsKey } of state.listed.values()) if (holdsKey === true && key !== undefined) retrying.add(key)
    const limited = new Set(rates.refusedKeys())
    const obstacleOf = ({ key, isHeld }: QueuedKey): Obstacle => {
      if (retrying.has(key)) return 'retry'
      if (moved?.waits(key) === true) return 'otherPartition'
      if (share.refused.has(key)) return 'failures'
      return limited.has(key) && (!isHeld || queues.keys !== undefined) ? 'rate' : 'handler'
    }
    const blocked = [...(queues.keys ?? queues.locks).blocked()].filter(({ key }) => !stopped.parked.has(key))
    return blocked.map(key => ({ ...key, obstacle: obstacleOf(key) }))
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
