/**
 * How many records of each key a group may hand out now, where it has a limit per second. No clock of its own.
 *
 * A key may use a burst at once, and earns one record back in each interval. Only the time at which it has its whole burst
 * again is kept, and only until then, so keys that are seldom used cost nothing.
 */
import { burstOf } from './hand-out-rate.ts'
import { LowestFirst, type QueuedItem } from './lowest-first.ts'

/** A key is remembered at least until records of so many other keys were handed out. Twice as many are kept at most. */
export const RATE_KEYS_MAX = 65_536

const NO_KEYS: readonly number[] = []

export class KeyRates {
  #perSecond = 0
  #intervalMs = 0
  #burst = 1
  #nowMs = 0
  #recent = new Generation()
  /** Is forgotten as a whole. A key that is in both counts as `#recent` has it. */
  #older = new Generation()
  /** Keys that were refused, by the time at which that ends. */
  readonly #wakes = new LowestFirst()
  readonly #refused = new Map<number, QueuedItem>()
  /** Whether the times in `#wakes` may be too late. */
  #mustWakeAll = false

  /** 0: no limit. */
  get perSecond(): number {
    return this.#perSecond
  }

  /** Whether nothing would be lost with this object. */
  get isIdle(): boolean {
    return this.#recent.fullAtMs.size + this.#older.fullAtMs.size === 0
  }

  /** When {@link advance} has keys to return; infinite: none was refused. */
  get nextMs(): number {
    return this.#mustWakeAll ? this.#nowMs : (this.#wakes.first?.at ?? Number.POSITIVE_INFINITY)
  }

  /**
   * @param perSecond for each key; 0: no limit
   * @returns keys that {@link allows} has refused, and for which it is worth asking again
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

  /** Whether so many records of the key may go out now. If they may later, {@link advance} returns the key then. */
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

  /** Keys that wait for their time. */
  refusedKeys(): Iterable<number> {
    return this.#refused.keys()
  }

  /** A record of the key was handed out. A key never owes more than its burst. */
  took(key: number): void {
    if (this.#perSecond === 0) return
    const owedMs = Math.min(this.#fullAtMs(key) - this.#nowMs + this.#intervalMs, this.#burst * this.#intervalMs)
    this.#recent.set(key, this.#nowMs + owedMs)
    if (this.#recent.fullAtMs.size <= RATE_KEYS_MAX) return
    this.#forgetOlder()
    // Otherwise the keys that wait would have no bound.
    this.#mustWakeAll = true
  }

  /**
   * A record that was handed out at `tookMs` never began. The key gets back the part of its interval that has not passed, since
   * later records may have used the rest.
   */
  refund(key: number, tookMs: number): void {
    const unusedMs = tookMs + this.#intervalMs - this.#nowMs
    const { fullAtMs } = this.#recent.fullAtMs.has(key) ? this.#recent : this.#older
    const beforeMs = fullAtMs.get(key)
    if (beforeMs !== undefined && unusedMs > 0) fullAtMs.set(key, beforeMs - unusedMs)
  }

  /** Not before now. */
  #fullAtMs(key: number): number {
    return Math.max(this.#nowMs, this.#recent.fullAtMs.get(key) ?? this.#older.fullAtMs.get(key) ?? 0)
  }

  #forgetOlder(): void {
    this.#older = this.#recent
    this.#recent = new Generation()
  }

  /** Keys owe as many records as before, and earn them back at the new rate. */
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

/** The keys of which records were handed out in a span of time. */
class Generation {
  /** When each key has its whole burst again. */
  readonly fullAtMs = new Map<number, number>()
  /** The latest of these times. */
  untilMs = 0

  set(key: number, fullAtMs: number): void {
    this.fullAtMs.set(key, fullAtMs)
    this.untilMs = Math.max(this.untilMs, fullAtMs)
  }
}
