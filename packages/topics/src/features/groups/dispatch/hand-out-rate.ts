/** How many records a group may hand out now, where it has a limit per second. No clock of its own. */

/** Part of a second whose records may go out at once. */
const BURST_SECONDS = 0.1

/** How many records may go out at once. */
export function burstOf(perSecond: number): number {
  return Math.max(1, perSecond * BURST_SECONDS)
}

export class HandOutRate {
  /** Records that may go out now; a fraction is left over. */
  #left = 1
  #nowMs = 0
  #perSecond = 0

  /** @param perSecond 0: no limit */
  advance(nowMs: number, perSecond: number): void {
    this.#left = Math.min(burstOf(perSecond), this.#left + ((nowMs - this.#nowMs) / 1_000) * perSecond)
    this.#nowMs = nowMs
    this.#perSecond = perSecond
  }

  get allowed(): number {
    return this.#perSecond === 0 ? Number.POSITIVE_INFINITY : Math.floor(this.#left)
  }

  took(records: number): void {
    // What went out without a limit is no debt once there is one.
    if (this.#perSecond > 0) this.#left -= records
  }

  /** When the next record may go out, on the clock of {@link advance}; infinite: nothing has to wait. */
  get nextMs(): number {
    if (this.#perSecond === 0 || this.#left >= 1) return Number.POSITIVE_INFINITY
    return this.#nowMs + ((1 - this.#left) / this.#perSecond) * 1_000
  }
}
