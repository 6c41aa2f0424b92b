/**
 * Per-key token buckets for a consumer group's hand-out rate. The caller supplies the time.
 *
 * A key earns one token per interval, up to its burst. Only the time at which its bucket is full again is stored, and
 * only until then, so rarely used keys cost nothing.
 */

import { LowestFirst, type QueuedItem } from '../../tables/lowest-first.ts'
import { burstOf } from './hand-out-rate.ts'

/**
 * A key's rate state is kept at least until this many other keys were handed out. At most twice as many keys are kept.
 */
export const RATE_KEYS_MAX = 65_536

const NO_KEYS: readonly number[] = []

export class KeyRates {
  #perSecond = 0
  #intervalMs = 0
  #burst = 1
  #nowMs = 0
  #recent = new Generation()
  /** The previous generation of per-key token buckets, dropped as a whole. The current generation takes precedence. */
  #older = new Generation()
  /** Rate-limited keys, ordered by the time at which they may continue. */
  readonly #wakes = new LowestFirst()
  readonly #refused = new Map<number, QueuedItem>()
  /** Whether all rate-limited keys must be rechecked, because their wake-up times may be stale. */
  #mustWakeAll = false

  /** The rate limit per key, or 0 for none. */
  get perSecond(): number {
    return this.#perSecond
  }

  /** Number of token buckets. */
  get size(): number {
    return this.#recent.fullAtMs.size + this.#older.fullAtMs.size
  }

  /** Whether no key has rate state, so that this object can be discarded. */
  get isIdle(): boolean {
    return this.size === 0
  }

  /** When {@link advance} next has keys to return; Infinity if no key is rate-limited. */
  get nextMs(): number {
    return this.#mustWakeAll ? this.#nowMs : (this.#wakes.first?.at ?? Number.POSITIVE_INFINITY)
  }

  /**
   * @param perSecond the rate per key; 0 means unlimited
   * @returns keys that {@link allows} refused and that should be rechecked now
   */
  advance(nowMs: number, perSecond: number): readonly number[] {
    this.#nowMs = nowMs
    if (perSecond !== this.#perSecond) this.#change(perSecond)
    if (!this.isIdle && this.#older.untilMs <= nowMs) this.#forgetOlder()
    if (this.nextMs > nowMs) return NO_KEYS
    const keys: number[] = []
    for (let { first } = this.#wakes; first !== undefined; { first } = this.#wakes) {
      if (first.at > nowMs && !this.#mustWakeAll) break
      this.#wakes.remove(first)
      this.#refused.delete(first.item)
      keys.push(first.item)
    }
    this.#mustWakeAll = false
    return keys
  }

  /**
   * Whether the key's rate allows `records` more records now. If it will later, {@link advance} returns the key then.
   */
  allows(key: number, records = 1): boolean {
    if (this.#perSecond === 0) return true
    if (records > this.#burst) return false
    const dueMs = this.#fullAtMs(key) - (this.#burst - records) * this.#intervalMs
    if (dueMs <= this.#nowMs) return true
    const known = this.#refused.get(key)
    if (known !== undefined && known.at <= dueMs) return false
    if (known !== undefined) this.#wakes.remove(known)
    this.#refused.set(key, this.#wakes.add(dueMs, key))
    return false
  }

  /** Whether the key's token bucket is not full, so that another partition's full bucket would exceed its rate. */
  isRefilling(key: number): boolean {
    return this.#fullAtMs(key) > this.#nowMs
  }

  /** Whether any key that matches the predicate {@link isRefilling}. */
  hasRefilling(test: (key: number) => boolean): boolean {
    for (const { fullAtMs } of [this.#recent, this.#older])
      for (const key of fullAtMs.keys()) if (this.isRefilling(key) && test(key)) return true
    return false
  }

  /** The keys that are currently rate-limited. */
  refusedKeys(): Iterable<number> {
    return this.#refused.keys()
  }

  /** Charges one record to the key. A key never owes more than its burst. */
  took(key: number): void {
    if (this.#perSecond === 0) return
    const owedMs = Math.min(this.#fullAtMs(key) - this.#nowMs + this.#intervalMs, this.#burst * this.#intervalMs)
    this.#recent.set(key, this.#nowMs + owedMs)
    if (this.#recent.fullAtMs.size <= RATE_KEYS_MAX) return
    this.#forgetOlder()
    // Token buckets were just evicted to bound memory. Wake all throttled keys too, since the set that tracks them has
    // no size limit of its own.
    this.#mustWakeAll = true
  }

  /**
   * Refunds the rate limit token of a record that was handed out at `tookMs` but never started. The part of the token
   * that has refilled since then is not refunded, as later records may have used it.
   */
  refund(key: number, tookMs: number): void {
    const unusedMs = tookMs + this.#intervalMs - this.#nowMs
    const { fullAtMs } = this.#recent.fullAtMs.has(key) ? this.#recent : this.#older
    const beforeMs = fullAtMs.get(key)
    if (beforeMs !== undefined && unusedMs > 0) fullAtMs.set(key, beforeMs - unusedMs)
  }

  /** When the key's token bucket is full again; never earlier than now. */
  #fullAtMs(key: number): number {
    return Math.max(this.#nowMs, this.#recent.fullAtMs.get(key) ?? this.#older.fullAtMs.get(key) ?? 0)
  }

  #forgetOlder(): void {
    this.#older = this.#recent
    this.#recent = new Generation()
  }

  /**
   * Changes the per-key rate. Each bucket lacks as many tokens as before, up to the new burst, and refills at the new
   * rate.
   */
  #change(perSecond: number): void {
    const beforeMs = this.#intervalMs
    this.#perSecond = perSecond
    this.#burst = burstOf(perSecond)
    this.#intervalMs = Math.min(1_000 / perSecond, Number.MAX_SAFE_INTEGER)
    this.#mustWakeAll = true
    const converted = ({ fullAtMs }: Generation): Generation => {
      const generation = new Generation()
      for (const [key, atMs] of perSecond === 0 ? [] : fullAtMs) {
        const owed = Math.min((atMs - this.#nowMs) / beforeMs, this.#burst)
        if (owed > 0) generation.set(key, this.#nowMs + owed * this.#intervalMs)
      }
      return generation
    }
    this.#older = converted(this.#older)
    this.#recent = converted(this.#recent)
  }
}

/** The token buckets of the keys that had a hand-out during one period. They are evicted together. */
class Generation {
  /** When each key's token bucket is full again. */
  readonly fullAtMs = new Map<number, number>()
  /** When the last of these keys' token buckets is full again. */
  untilMs = 0

  set(key: number, fullAtMs: number): void {
    this.fullAtMs.set(key, fullAtMs)
    this.untilMs = Math.max(this.untilMs, fullAtMs)
  }
}
