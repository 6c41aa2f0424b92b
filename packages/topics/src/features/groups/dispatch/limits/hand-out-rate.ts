/** The token bucket for a consumer group's hand-out rate. The caller supplies the time. */

/** The token bucket holds this many seconds' worth of records. */
const BURST_SECONDS = 0.1

/** The burst size in records. */
export function burstOf(perSecond: number): number {
  return Math.max(1, perSecond * BURST_SECONDS)
}

export class HandOutRate {
  /** Tokens left in the rate limiter's bucket, one per record; may be fractional. */
  #left = 1
  #nowMs = 0
  #perSecond = 0

  /** @param perSecond the hand-out rate limit, or 0 for none */
  advance(nowMs: number, perSecond: number): void {
    this.#left = Math.min(burstOf(perSecond), this.#left + ((nowMs - this.#nowMs) / 1_000) * perSecond)
    this.#nowMs = nowMs
    this.#perSecond = perSecond
  }

  get allowed(): number {
    return this.#perSecond === 0 ? Number.POSITIVE_INFINITY : Math.floor(this.#left)
  }

  took(records: number): void {
    // Consume no tokens while the rate is unlimited, so that a rate limit set later does not start in debt.
    if (this.#perSecond > 0) this.#left -= records
  }

  /** Returns the tokens of records that never reached a member. */
  refund(records: number): void {
    if (this.#perSecond > 0) this.#left = Math.min(burstOf(this.#perSecond), this.#left + records)
  }

  /** When the next record may be handed out, on the clock of {@link advance}; Infinity if a token is available now. */
  get nextMs(): number {
    if (this.#perSecond === 0 || this.#left >= 1) return Number.POSITIVE_INFINITY
    return this.#nowMs + ((1 - this.#left) / this.#perSecond) * 1_000
  }
}
