/**
 * Per-key queues of an unordered consumer group. A dispatcher has them only while per-key limits are set, or after a
 * key was postponed or paused.
 *
 * A record that postpones its key counts against the key's concurrency until it is due, and so do a job in transit and
 * a cancelled record whose handler may still run.
 *
 * A key has one *ticket* in a ready queue for each record that it could start now. Tickets only decide the order: the
 * limits are rechecked when one is used, so a stale ticket is harmless.
 *
 * An unordered group has no key locks, so neither members nor the replicated state know its keys. New queues therefore
 * read the keys of handed-out records from the log, and hand out no keyed record until those are counted. A record
 * that erasure, compaction or retention has removed may have had any key, so it counts against the concurrency of all.
 */
import { Fifo, invariants } from '@millrace/record'
import { PendingOffsets } from '../tables/pending-offsets.ts'
import {
  type HandOutRefusal,
  type LimitedKey,
  type RuleParts,
  reusedCandidate,
  type Taker,
} from './hand-out-candidate.ts'
import { firstRefusal } from './hand-out-rules.ts'
import type { KeyRates } from './limits/key-rates.ts'
import type { QueuedKey, Ready } from './locks.ts'
import type { KeyProgress } from './moved-keys.ts'

/** Sentinel used in place of a key hash for keyless records, which are exempt from per-key limits. */
export const NO_KEY = 0

interface KeyQueue extends LimitedKey {
  /** Records that were not tried yet. */
  readonly fresh: PendingOffsets
  /** Records to redeliver. They go first, because a group at its limit on open records can still hand them out. */
  again: PendingOffsets | undefined
  postponing: number
  held: number
  tickets: number
}

export interface KeyQueuesOptions {
  readonly rules: RuleParts
  readonly rates: Pick<KeyRates, 'took'>
  /**
   * The dispatcher's queue of work to hand out. An item is a keyless record's offset, or a key that stands for its next
   * record. Keys that a per-key limit has delayed use a separate queue.
   */
  readonly ready: Fifo<Ready>
  /** The records that members hold now. */
  readonly held: Iterable<number>
  /** Offsets of the postponed records that currently block their whole key. */
  readonly postponing: readonly number[]
  /** Whether a record can still be handed out. */
  readonly isOpen: (offset: number) => boolean
  /** Whether a record whose key cannot be read still counts against every key. */
  readonly countsWithoutKey: (offset: number) => boolean
}

export class KeyQueues {
  readonly #state: RuleParts['state']
  readonly #rules: RuleParts
  readonly #candidate = reusedCandidate()
  readonly #rates: KeyQueuesOptions['rates']
  readonly #ready: Fifo<Ready>
  readonly #isOpen: (offset: number) => boolean
  readonly #countsWithoutKey: KeyQueuesOptions['countsWithoutKey']
  readonly #queues = new Map<number, KeyQueue>()
  /** Ready queue for keys that a limit had delayed. */
  readonly #resumed = new Fifo<Ready>()
  #isResumedNext = false
  /** By offset: the keys of records that members hold, and of those that wait for another attempt. */
  readonly #heldKeys = new Map<number, number>()
  readonly #waitingKeys = new Map<number, number>()
  /** Offsets of held records whose keys are not known yet, as a set and as a descending array. */
  readonly #uncounted: Set<number>
  readonly #toCount: number[]
  /** Offsets of the held records that count against every key, because the log no longer has them. */
  readonly #unreadable = new Set<number>()
  /** Offsets of the postponed records that block their whole key. */
  readonly #postponing: Set<number>
  /** Whether members must still be asked to return their records of keys that are postponed or paused. */
  #isRecallDue: boolean
  /** Queued records whose keys are not known yet. */
  readonly #unknown = new PendingOffsets()
  /** The limit for each key, less the unreadable records. */
  readonly #limit = { concurrency: Number.POSITIVE_INFINITY }

  /**
   * Takes over the records that the dispatcher has ready for hand-out. They are requeued by key once their keys have
   * been read from the log.
   */
  constructor({ rules, rates, ready, held, postponing, isOpen, countsWithoutKey }: KeyQueuesOptions) {
    this.#state = rules.state
    this.#rules = rules
    this.#rates = rates
    this.#ready = ready
    this.#isOpen = isOpen
    this.#countsWithoutKey = countsWithoutKey
    this.#postponing = new Set(postponing)
    this.#isRecallDue = rules.state.paused.size > 0
    this.#uncounted = new Set([...held, ...postponing])
    this.#toCount = [...this.#uncounted].sort((a, b) => b - a)
    for (const offset of drain(ready).sort((a, b) => a - b)) this.#unknown.add(offset)
  }

  /**
   * Number of records that a per-key limit had delayed and that may now be handed out. They are not in the dispatcher's
   * ready queue.
   */
  get resumed(): number {
    return this.#resumed.length
  }

  /** Number of keys with held or queued records. */
  get size(): number {
    return this.#queues.size
  }

  /** Whether the keys of the records that were held or postponed at the start are known. */
  get hasCounted(): boolean {
    return this.#uncounted.size === 0
  }

  /** The offset whose key must be passed to {@link learned} next; undefined if all keys are known. */
  get unknownAt(): number | undefined {
    while (this.#toCount.length > 0 && !this.#uncounted.has(this.#toCount.at(-1)!)) this.#toCount.pop()
    return this.#toCount.at(-1) ?? this.#unknown.first
  }

  /** Supplies the key of the record at {@link unknownAt}; undefined if the log no longer has the record. */
  learned(read: number | undefined): void {
    const offset = this.#toCount.pop()
    if (offset === undefined) {
      this.offer(this.#unknown.shift()!, read ?? NO_KEY)
      return
    }
    const key = read ?? this.#state.listed.get(offset)?.key
    if (key === undefined && this.#countsWithoutKey(offset)) {
      this.#unreadable.add(offset)
      this.#limit.concurrency--
    }
    this.#hold(offset, key ?? NO_KEY)
    if (this.#postponing.has(offset)) this.#postponeKey(offset)
    this.#counted(offset)
  }

  /**
   * Applies the limits, and drops the unreadable records that no longer count. Must precede each round of hand-outs.
   *
   * @param concurrency the per-key limit, or 0 for none
   * @param hasNewRate whether the per-key rate has changed since the last call
   */
  limit(concurrency: number, hasNewRate: boolean): void {
    const before = this.#limit.concurrency
    for (const offset of this.#unreadable) if (!this.#countsWithoutKey(offset)) this.#unreadable.delete(offset)
    this.#limit.concurrency = concurrency === 0 ? Number.POSITIVE_INFINITY : concurrency - this.#unreadable.size
    if (hasNewRate || this.#limit.concurrency > before) this.#resumeAll()
  }

  /** The key hash of a record that a member holds, if it is known yet. */
  keyOf(offset: number): number | undefined {
    return this.#heldKeys.get(offset)
  }

  /** The key's lists of queued records, in the order in which they are handed out. Each begins with an open record. */
  pendingOf(key: number): readonly PendingOffsets[] {
    const queue = this.#queues.get(key)
    if (queue === undefined || this.#firstOpen(queue) === undefined) return []
    return queue.again === undefined ? [queue.fresh] : [queue.again, queue.fresh]
  }

  /** The keys with queued records of which none can be handed out now. */
  *blocked(): Generator<QueuedKey> {
    for (const [key, queue] of this.#queues) {
      const first = queue.tickets > 0 ? undefined : this.#firstOpen(queue)
      if (first !== undefined)
        yield { key, first, last: queue.fresh.last, count: lengthOf(queue), isHeld: queue.held > queue.postponing }
    }
  }

  /** Queues a record to be handed out once the limits of its key allow it. */
  offer(offset: number, knownKey?: number): void {
    this.#endPostponement(offset)
    const key = knownKey ?? this.#waitingKeys.get(offset)
    this.#waitingKeys.delete(offset)
    if (key === undefined) this.#unknown.add(offset)
    else if (key === NO_KEY) this.#ready.push(offset)
    else {
      const queue = this.#queueOf(key)
      if (this.#state.listed.has(offset)) {
        queue.again ??= new PendingOffsets()
        queue.again.add(offset)
      } else queue.fresh.add(offset)
      this.#issueTickets(key, queue, this.#ready)
    }
  }

  /**
   * Dequeues the next record or key that is ready to be handed out. Delayed keys alternate with the others, so that
   * neither kind starves.
   */
  shift(): Ready | undefined {
    this.#isResumedNext = !this.#isResumedNext
    if (this.#isResumedNext) return this.#resumed.shift() ?? this.#ready.shift()
    return this.#ready.shift() ?? this.#resumed.shift()
  }

  /**
   * The next record of a dequeued key. The caller must call {@link took}, or requeue the key after `notNow`. After
   * `blocked` the key has lost this position in the ready queue.
   */
  nextOf(key: number, taker: Taker): number | HandOutRefusal {
    const queue = this.#queues.get(key)!
    const offset = this.#firstOpen(queue)
    const next = offset === undefined ? 'blocked' : (this.#refusal(offset, key, queue, 1, taker) ?? offset)
    if (next !== 'blocked') return next
    queue.tickets--
    this.#forgetIfIdle(key, queue)
    return next
  }

  /** Marks the record as held by a member. */
  took(offset: number, key: number): void {
    this.#hold(offset, key)
    const queue = this.#queues.get(key)
    if (queue === undefined) return
    queue.tickets--
    // This call removes the record from its key's queue.
    this.#firstOpen(queue)
    this.#issueTickets(key, queue, this.#resumed)
  }

  /** @param isRedelivered whether the record will be offered again, unless it is {@link cancelled} */
  releaseHeld(offset: number, isRedelivered: boolean): void {
    if (this.#state.listed.get(offset)?.holdsKey === true) this.#postponeKey(offset)
    else this.#release(offset, isRedelivered)
  }

  /** The records that members should return because their keys were postponed or paused; undefined if nothing has changed. */
  takeRecalled(): ReadonlySet<number> | undefined {
    if (!this.#isRecallDue || this.#uncounted.size > 0) return undefined
    this.#isRecallDue = false
    const offsets = new Set<number>()
    for (const [offset, key] of this.#heldKeys)
      if ((this.#queues.get(key)?.postponing ?? 0) > 0 || this.#state.paused.hasHash(key)) offsets.add(offset)
    return offsets
  }

  /**
   * Asks members again to return their records of postponed and paused keys. A reconnecting member may have
   * missed the request.
   */
  recallAgain(): void {
    this.#isRecallDue = this.#postponing.size + this.#state.paused.size > 0
  }

  /**
   * Blocks hand-outs of a record's key until that record's delay ends. If the key has yet to be read from the log,
   * {@link learned} calls this again.
   */
  #postponeKey(offset: number): void {
    this.#postponing.add(offset)
    const queue = this.#queues.get(this.keyOf(offset) ?? NO_KEY)
    if (queue !== undefined && queue.postponing++ === 0) this.#isRecallDue = true
  }

  #endPostponement(offset: number): void {
    if (!this.#postponing.delete(offset)) return
    const queue = this.#queues.get(this.keyOf(offset) ?? NO_KEY)
    if (queue !== undefined) queue.postponing--
    this.#release(offset, true)
  }

  #release(offset: number, isRedelivered: boolean): void {
    const key = this.#heldKeys.get(offset)
    if (key === undefined) {
      this.#counted(offset)
      return
    }
    this.#heldKeys.delete(offset)
    if (isRedelivered) this.#waitingKeys.set(offset, key)
    if (key === NO_KEY) return
    invariants?.check(this.#queues.get(key)!.held > 0, 'a key releases no more records than it holds', { offset })
    this.#queues.get(key)!.held--
    this.resume(key)
  }

  /** Forgets a record whose pending retry was cancelled. */
  cancelled(offset: number): void {
    this.#endPostponement(offset)
    this.#waitingKeys.delete(offset)
  }

  /** Rechecks a key whose limits may now allow more records. */
  resume(key: number): void {
    const queue = this.#queues.get(key)
    if (queue === undefined) return
    this.#issueTickets(key, queue, this.#resumed)
    this.#forgetIfIdle(key, queue)
  }

  /** Whether this held record blocks the next record of its key. */
  isAwaited(offset: number): boolean {
    if (this.#uncounted.has(offset) || this.#unreadable.has(offset)) return true
    const queue = this.#queues.get(this.#heldKeys.get(offset) ?? NO_KEY)
    return queue !== undefined && queue.held + queue.tickets >= this.#limit.concurrency
  }

  /** The key's progress in this partition. It has begun while it is postponed or uses a limit on concurrency. */
  progressOf(key: number): KeyProgress {
    const queue = this.#queues.get(key)
    const next = queue && this.#firstOpen(queue)
    const running =
      this.#uncounted.size + this.#unreadable.size + (queue === undefined ? 0 : queue.held - queue.postponing)
    return {
      hasBegun: (running > 0 && Number.isFinite(this.#limit.concurrency)) || (queue?.postponing ?? 0) > 0,
      next: queue !== undefined && this.#eligible(key, queue) > 0 ? next : undefined,
    }
  }

  /** Whether any key that matches the predicate may have held or queued records. */
  hasOpen(test: (key: number) => boolean): boolean {
    if (this.#uncounted.size + this.#unreadable.size > 0) return true
    for (const [key, queue] of this.#queues) if (queue.held + lengthOf(queue) > 0 && test(key)) return true
    return false
  }

  /** Counts the queued records that per-key limits hold back. */
  countHeldBack(): number {
    let count = 0
    for (const queue of this.#queues.values()) count += Math.max(0, lengthOf(queue) - queue.tickets)
    return count
  }

  /** Counts the queued records that wait for failed or postponed records of their keys. */
  countBehindRetries(): number {
    let count = 0
    for (const [key, queue] of this.#queues) count += lengthOf(queue) - this.#eligible(key, queue)
    return count
  }

  /** Drops queued records that no longer need a hand-out, for example because retention has removed them. */
  dropPassed(): void {
    for (const [key, queue] of this.#queues) {
      this.#firstOpen(queue)
      this.#forgetIfIdle(key, queue)
    }
  }

  /**
   * Moves the records of the per-key queues back to the dispatcher's queue, once the consumer group no longer limits
   * rate or concurrency per key. This object is unusable afterwards.
   */
  dissolve(): void {
    const offsets = drain(this.#ready).filter(ready => ready >= 0)
    const lists = [...this.#queues.values()].flatMap(({ fresh, again }) => (again ? [again, fresh] : [fresh]))
    for (const list of [this.#unknown, ...lists]) while (list.length > 0) offsets.push(list.shift()!)
    for (const offset of offsets.sort((a, b) => a - b)) this.#ready.push(offset)
  }

  #hold(offset: number, key: number): void {
    this.#heldKeys.set(offset, key)
    if (key === NO_KEY) return
    this.#queueOf(key).held++
    this.#rates.took(key)
  }

  #counted(offset: number): void {
    if (this.#uncounted.delete(offset) && this.#uncounted.size === 0) this.#resumeAll()
  }

  #resumeAll(): void {
    for (const key of this.#queues.keys()) this.resume(key)
  }

  #issueTickets(key: number, queue: KeyQueue, to: Fifo<Ready>): void {
    if (this.#uncounted.size > 0) return
    const next = this.#firstOpen(queue)
    while (queue.tickets < lengthOf(queue) && this.#refusal(next!, key, queue, queue.tickets + 1) === undefined) {
      queue.tickets++
      to.push(-key)
    }
  }

  /** Asks the rules whether the first `count` records of a key may start. @param offset that of the first one */
  #refusal(offset: number, key: number, limited: KeyQueue, count: number, taker?: Taker): HandOutRefusal | undefined {
    const candidate = this.#candidate
    candidate.offset = offset
    candidate.key = key
    candidate.isListed = count <= (limited.again?.length ?? 0)
    candidate.limited = limited
    candidate.count = count
    candidate.taker = taker
    return firstRefusal(candidate, this.#rules)
  }

  /** How many records of the key wait only for its concurrency and rate. */
  #eligible(key: number, queue: KeyQueue): number {
    if (queue.postponing > 0) return 0
    return this.#rules.share.allows(key, queue.held) ? lengthOf(queue) : (queue.again?.length ?? 0)
  }

  #firstOpen({ again, fresh }: KeyQueue): number | undefined {
    if (again !== undefined) this.#dropClosed(again)
    this.#dropClosed(fresh)
    return again?.first ?? fresh.first
  }

  #dropClosed(offsets: PendingOffsets): void {
    while (offsets.first !== undefined && !this.#isOpen(offsets.first)) offsets.shift()
  }

  #queueOf(key: number): KeyQueue {
    let queue = this.#queues.get(key)
    if (queue === undefined) {
      queue = { fresh: new PendingOffsets(), again: undefined, postponing: 0, held: 0, tickets: 0, limit: this.#limit }
      this.#queues.set(key, queue)
    }
    return queue
  }

  #forgetIfIdle(key: number, queue: KeyQueue): void {
    if (queue.held + queue.tickets + lengthOf(queue) === 0) this.#queues.delete(key)
  }
}

function lengthOf({ fresh, again }: KeyQueue): number {
  return fresh.length + (again?.length ?? 0)
}

function drain(ready: Fifo<Ready>): Ready[] {
  return Array.from({ length: ready.length }, () => ready.shift()!)
}
