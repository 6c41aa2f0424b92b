/**
 * The per-key queues of an ordered consumer group. Records of one key share a lock, and one member at a time holds
 * records of a lock.
 *
 * A lock that nobody holds stands in the ready queue, for any member. A lock that a member holds stands in that member's
 * own queue, so that it can get the key's next records early.
 */
import { type Fifo, invariants, KeyHashMap } from '@millrace/record'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import { PendingOffsets } from '../tables/pending-offsets.ts'
import { type HandOutRefusal, type RuleParts, reusedCandidate, type Taker } from './hand-out-candidate.ts'
import { firstRefusal, wasTried } from './hand-out-rules.ts'
import type { Holders } from './holders.ts'
import type { Holdings } from './holdings.ts'
import { dequeue, type Lock, type QueuedKey, type Ready } from './locks.ts'
import type { KeyProgress } from './moved-keys.ts'

export class LockQueues {
  readonly #locks = new KeyHashMap<Lock>()
  readonly #ready: Fifo<Ready>
  readonly #held: Pick<Holdings, 'isOpen'>
  readonly #holders: Holders
  readonly #rules: RuleParts
  readonly #candidate = reusedCandidate()
  readonly #refusedOwn: [lock: number, queue: Lock][] = []

  constructor(ready: Fifo<Ready>, held: Pick<Holdings, 'isOpen'>, holders: Holders, rules: RuleParts) {
    this.#ready = ready
    this.#held = held
    this.#holders = holders
    this.#rules = rules
  }

  /** Whether no key lock is held, blocked or awaited. */
  get isEmpty(): boolean {
    return this.#locks.size === 0
  }

  /** Number of key locks that are held, blocked or awaited. */
  get size(): number {
    return this.#locks.size
  }

  /** The member that holds records of the key lock, counting hand-outs in flight. */
  holderOf(lock: number): number | undefined {
    const queue = this.#locks.get(lock)
    return queue !== undefined && queue.held > 0 ? queue.holder : undefined
  }

  /** Number of the key lock's queued records. */
  lengthOf(lock: number): number {
    return this.#locks.get(lock)?.pending.length ?? 0
  }

  /** The first of the key lock's queued records, which may have been settled meanwhile. */
  firstOf(lock: number): number | undefined {
    return this.#locks.get(lock)?.pending.first
  }

  /** Whether more records of this key lock are queued behind the ones that a member holds. */
  isAwaited(lock: number): boolean {
    return lock !== NO_LOCK && this.lengthOf(lock) > 0
  }

  /** The key lock's queued records, if there are any. The first one is open. */
  pendingOf(lock: number): PendingOffsets | undefined {
    const queue = this.#locks.get(lock)
    return queue !== undefined && this.#firstOpen(lock, queue) !== undefined ? queue.pending : undefined
  }

  /** The key locks whose queued records cannot be handed out now. */
  *blocked(): Generator<QueuedKey> {
    for (const [key, queue] of this.#locks) {
      const first = queue.isReady ? undefined : this.#firstOpen(key, queue)
      if (first !== undefined)
        yield { key, first, last: queue.pending.last, count: queue.pending.length, isHeld: queue.held > 0 }
    }
  }

  offer(offset: number, lock: number): void {
    const queue = this.#queueOf(lock)
    queue.pending.add(offset)
    this.#enqueue(lock, queue)
  }

  /** Rechecks a key that a rule has blocked. */
  offerAgain(lock: number): void {
    const queue = this.#locks.get(lock)
    if (queue === undefined) return
    this.#enqueue(lock, queue)
    this.#forgetIfIdle(lock, queue)
  }

  /** Counts a record that blocks its key although no member holds it. */
  block(lock: number): void {
    if (lock !== NO_LOCK) this.#queueOf(lock).waiting++
  }

  /** Undoes {@link block}. @param retry the record, if it is to be handed out again */
  unblock(lock: number, retry?: number): void {
    const queue = this.#locks.get(lock)
    if (queue === undefined) return
    invariants?.check(queue.waiting > 0, 'a key is unblocked only as often as it was blocked', { lock })
    queue.waiting--
    if (retry !== undefined) queue.pending.add(retry)
    this.#enqueue(lock, queue)
    this.#forgetIfIdle(lock, queue)
  }

  /** The next record of a key lock that has just left the ready queue. The caller must requeue it after `notNow`. */
  nextOf(lock: number, taker: Taker): number | HandOutRefusal {
    const queue = this.#locks.get(lock)
    if (queue === undefined) return 'blocked'
    const offset = this.#firstOpen(lock, queue)
    const next = offset === undefined ? 'blocked' : (this.#refusal(offset, lock, queue, taker) ?? offset)
    if (next === 'blocked') queue.isReady = false
    return next
  }

  /** The next record of the keys that the taker holds already. {@link endRound} must follow. */
  nextOfOwn(taker: Taker): { readonly offset: number; readonly lock: number } | undefined {
    const locks = this.#holders.locksOf(taker.member)
    if (locks === undefined) return undefined
    let found: { readonly offset: number; readonly lock: number } | undefined
    for (let { first } = locks; found === undefined && first !== undefined; { first } = locks) {
      const { at, item: lock } = first
      const queue = this.#locks.get(lock)!
      const offset = this.#firstOpen(lock, queue)
      const refusal = offset === undefined ? 'blocked' : this.#refusal(offset, lock, queue, taker, at)
      if (refusal === 'noCredit') break
      if (refusal === undefined) found = { offset: offset!, lock }
      else if (refusal === 'overtaken') locks.raise(first, offset!)
      else dequeue(queue)
      if (refusal === 'notNow') this.#refusedOwn.push([lock, queue])
    }
    return found
  }

  /** Offers members the own keys again that were refused in this round, so that a round examines each only once. */
  endRound(): void {
    for (let own = this.#refusedOwn.pop(); own !== undefined; own = this.#refusedOwn.pop()) this.#holders.offer(...own)
  }

  /** Removes the record that {@link nextOf} or {@link nextOfOwn} has returned from its queue. */
  took(lock: number): void {
    const queue = this.#locks.get(lock)!
    const { pending, queued } = queue
    queue.isReady = false
    pending.shift()
    // Otherwise the next search would apply all rules to this key only to find it overtaken.
    const next = pending.first
    if (queued !== undefined && next !== undefined && next > queued.at) queued.queue.raise(queued, next)
  }

  /** Counts a record as held by the member. */
  hold(offset: number, lock: number, member: number): void {
    const queue = lock === NO_LOCK ? undefined : this.#queueOf(lock)
    if (queue !== undefined) queue.lastHeld = queue.held === 0 ? offset : Math.max(queue.lastHeld, offset)
    if (queue !== undefined && queue.held > 0) this.#rules.behind.count(1)
    this.#holders.hold(member, lock, queue)
  }

  /** Undoes {@link hold}. {@link released} must follow, once the record is queued or blocking if it is not settled. */
  release(offset: number, lock: number, member: number): void {
    const queue = lock === NO_LOCK ? undefined : this.#queueOf(lock)
    if (queue !== undefined && queue.held > 1) this.#rules.behind.count(-1)
    this.#holders.releaseHeld(member, offset, queue)
  }

  /** Passes the key lock on if its last held record has ended. */
  released(lock: number): void {
    const queue = lock === NO_LOCK ? undefined : this.#locks.get(lock)
    if (queue === undefined) return
    this.#readyIfFree(lock, queue)
    this.#forgetIfIdle(lock, queue)
  }

  progressOf(lock: number): KeyProgress {
    const queue = this.#locks.get(lock)
    if (queue === undefined) return { hasBegun: false, next: undefined }
    const hasBegun = queue.held + queue.waiting > 0
    const next = this.#firstOpen(lock, queue)
    const isRetry = next !== undefined && wasTried(this.#rules.state, next)
    return isRetry ? { hasBegun: true, next: undefined } : { hasBegun, next }
  }

  /** Whether a key lock that is held, blocked or awaited matches the predicate. */
  some(test: (lock: number) => boolean): boolean {
    for (const [lock] of this.#locks) if (test(lock)) return true
    return false
  }

  /** Drops queued records that no longer need a hand-out, for example because retention has removed them. */
  dropPassed(): void {
    for (const [lock, queue] of this.#locks) if (queue.held === 0) this.#firstOpen(lock, queue)
  }

  #refusal(offset: number, key: number, lock: Lock, taker?: Taker, queuedAt?: number): HandOutRefusal | undefined {
    const candidate = this.#candidate
    candidate.offset = offset
    candidate.key = key
    candidate.isListed = this.#rules.state.listed.has(offset)
    candidate.ordered = lock
    candidate.taker = taker
    candidate.queuedAt = queuedAt
    return firstRefusal(candidate, this.#rules)
  }

  #enqueue(lock: number, queue: Lock): void {
    this.#holders.offer(lock, queue)
    this.#readyIfFree(lock, queue)
  }

  #readyIfFree(lock: number, queue: Lock): void {
    if (queue.isReady || queue.held > 0 || queue.pending.length === 0) return
    if (this.#refusal(queue.pending.first!, lock, queue) !== undefined) return
    queue.isReady = true
    this.#ready.push(-lock)
  }

  #firstOpen(lock: number, queue: Lock): number | undefined {
    let offset = queue.pending.first
    for (; offset !== undefined && !this.#held.isOpen(offset); offset = queue.pending.first) queue.pending.shift()
    if (offset === undefined) this.#forgetIfIdle(lock, queue)
    return offset
  }

  #queueOf(lock: number): Lock {
    let queue = this.#locks.get(lock)
    if (queue === undefined) {
      queue = {
        pending: new PendingOffsets(),
        waiting: 0,
        held: 0,
        holder: 0,
        lastHeld: 0,
        isReady: false,
        queued: undefined,
      }
      this.#locks.set(lock, queue)
    }
    return queue
  }

  #forgetIfIdle(lock: number, queue: Lock): void {
    if (queue.held + queue.waiting + queue.pending.length === 0) this.#locks.delete(lock)
  }
}
