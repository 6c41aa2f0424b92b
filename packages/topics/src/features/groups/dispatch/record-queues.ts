/**
 * The records of a consumer group that wait for a member, and the choice of the next one.
 *
 * The ready queue holds records without a key, and keys that stand for their next records. The records of keys wait in
 * `LockQueues` if the group is ordered, and in `KeyQueues` if it is unordered and has per-key limits.
 */
import type { Fifo } from '@millrace/record'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import type { PendingOffsets } from '../tables/pending-offsets.ts'
import { type HandOutRefusal, type RuleParts, reusedCandidate, type Taker } from './hand-out-candidate.ts'
import { firstRefusal } from './hand-out-rules.ts'
import type { Holders } from './holders.ts'
import type { Holdings } from './holdings.ts'
import { KeyQueues, type KeyQueuesOptions } from './key-queues.ts'
import type { KeyRates } from './limits/key-rates.ts'
import { LockQueues } from './lock-queues.ts'
import { lockOf, type Ready } from './locks.ts'
import { leadOffsets } from './scan-demand.ts'
import type { QueuesByKey } from './stopped-keys.ts'

interface QueueParts {
  readonly ready: Fifo<Ready>
  readonly held: Holdings
  readonly holders: Holders
  readonly rates: KeyRates
  readonly rules: RuleParts
}

export class RecordQueues implements QueuesByKey {
  readonly locks: LockQueues
  readonly #ready: Fifo<Ready>
  readonly #held: Holdings
  readonly #holders: Holders
  readonly #rates: KeyRates
  readonly #rules: RuleParts
  readonly #candidate = reusedCandidate()
  #keys: KeyQueues | undefined
  #refusedCount = 0

  constructor({ ready, held, holders, rates, rules }: QueueParts) {
    this.locks = new LockQueues(ready, held, holders, rules)
    this.#ready = ready
    this.#held = held
    this.#holders = holders
    this.#rates = rates
    this.#rules = rules
  }

  /** Undefined if the consumer group is ordered, or has no per-key limits and never postponed or paused a key. */
  get keys(): KeyQueues | undefined {
    return this.#keys
  }

  get keyCount(): number {
    return (this.#keys ?? this.locks).size
  }

  /** Number of records and keys that can probably be handed out as soon as a member has credit. */
  get readyCount(): number {
    return this.#ready.length + (this.#keys?.resumed ?? 0)
  }

  /** Number of ready records and keys that the last taker could not get, although they keep their place. */
  get refusedCount(): number {
    return this.#refusedCount
  }

  /** Starts to queue the records of an unordered group by key. */
  openKeys(open: Pick<KeyQueuesOptions, 'held' | 'postponing' | 'countsWithoutKey'>): KeyQueues {
    const isOpen = (offset: number): boolean => this.#held.isOpen(offset)
    this.#keys = new KeyQueues({ ...open, rates: this.#rates, rules: this.#rules, ready: this.#ready, isOpen })
    return this.#keys
  }

  closeKeys(): void {
    this.#keys?.dissolve()
    this.#keys = undefined
  }

  /** @param key the record's key hash, if the caller knows it */
  offer(offset: number, lock: number, key?: number): void {
    if (this.#keys !== undefined) this.#keys.offer(offset, key)
    else if (lock === NO_LOCK) this.#ready.push(offset)
    else this.locks.offer(offset, lock)
  }

  requeue(offset: number, key: number): void {
    this.offer(offset, this.#keys === undefined ? key : NO_LOCK, key)
  }

  firstQueued(key: number): number | undefined {
    const firsts = this.#pendingOf(key).flatMap(({ first }) => first ?? [])
    return firsts.length === 0 ? undefined : Math.min(...firsts)
  }

  queuedBelow(key: number, end: number): readonly number[] {
    return this.#pendingOf(key).flatMap(pending => pending.below(end).filter(offset => this.#held.isOpen(offset)))
  }

  takeQueued(key: number, test: (offset: number) => boolean): readonly number[] {
    return this.#pendingOf(key).flatMap(pending => pending.takeWhile(test, offset => this.#held.isOpen(offset)))
  }

  /** Rechecks a key that a rule has blocked. */
  offerAgain(key: number): void {
    this.#keys?.resume(key)
    this.locks.offerAgain(key)
  }

  /**
   * Gives the taker the first ready record that the rules allow, or else the next one of a key that it holds. A taker that
   * has its share of the keys tries its own first.
   * @returns false if there is none
   */
  takeOne(taker: Taker): boolean {
    // Return early at the limit on open records, or every ready record would be examined and refused.
    if (this.#rules.roomForNew() <= 0 && this.#rules.state.listed.size === 0) return false
    if (this.#prefersOwn(taker) && this.#takeOwn(taker)) return true
    let refused: Ready[] | undefined
    let ready: Ready | undefined
    let next: number | HandOutRefusal = 'blocked'
    while (typeof next !== 'number') {
      ready = (this.#keys ?? this.#ready).shift()
      if (ready === undefined) break
      next = this.#nextOf(ready, taker)
      if (next !== 'notNow') continue
      refused ??= []
      refused.push(ready)
    }
    this.#refusedCount = refused?.length ?? 0
    if (refused !== undefined) for (const item of refused) this.#ready.push(item)
    if (typeof next === 'number') {
      this.#give(next, lockOf(ready!), taker)
      return true
    }
    return this.#takeOwn(taker)
  }

  /** Counts a record as held by the member. @param deaths how many members were lost while holding it */
  hold(offset: number, lock: number, member: number, deaths: number, nowMs: number): void {
    this.#held.add(offset, lock, this.#rates.perSecond > 0 ? nowMs : undefined)
    this.locks.hold(offset, lock, member)
    if (deaths > 0) this.#holders.suspect(member, offset, deaths, nowMs)
  }

  /**
   * Whether the first ready key is left to a member that is below its share. A key that is far from the taker's own in the
   * log is not: it has fallen behind, or the scan has found it behind a backlog.
   */
  #prefersOwn({ member, keysMax, handlers = 0 }: Taker): boolean {
    const key = lockOf(this.#ready.first ?? 0)
    const own = key === NO_LOCK ? undefined : this.#holders.firstQueued(member)
    if (own === undefined || this.#holders.parallelismOf(member) < Math.max(handlers, keysMax)) return false
    return Math.abs(own - (this.locks.firstOf(key) ?? Number.POSITIVE_INFINITY)) < leadOffsets()
  }

  #takeOwn(taker: Taker): boolean {
    const own = this.locks.nextOfOwn(taker)
    if (own !== undefined) this.#give(own.offset, own.lock, taker)
    return own !== undefined
  }

  #pendingOf(key: number): readonly PendingOffsets[] {
    return this.#keys?.pendingOf(key) ?? [this.locks.pendingOf(key) ?? []].flat()
  }

  /** The offset for an item of the ready queue, which is a record or a key. */
  #nextOf(ready: Ready, taker: Taker): number | HandOutRefusal {
    const key = lockOf(ready)
    if (key !== NO_LOCK) return (this.#keys ?? this.locks).nextOf(key, taker)
    if (!this.#held.isOpen(ready)) return 'blocked'
    const candidate = this.#candidate
    candidate.offset = ready
    candidate.isListed = this.#rules.state.listed.has(ready)
    candidate.taker = taker
    return firstRefusal(candidate, this.#rules) ?? ready
  }

  #give(offset: number, key: number, { member, offsets, round }: Taker): void {
    const lock = this.#keys === undefined ? key : NO_LOCK
    if (lock !== NO_LOCK) {
      this.#rates.took(lock)
      this.locks.took(lock)
    }
    this.hold(offset, lock, member, this.#rules.state.listed.get(offset)?.deaths ?? 0, round.nowMs)
    this.#keys?.took(offset, key)
    offsets.push(offset)
  }
}
