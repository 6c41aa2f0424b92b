/**
 * A token bucket that may go into debt: excess usage is paid for by waiting afterwards, so large requests need not be
 * split.
 */

const SECOND_MS = 1_000

export class RateLimit {
  readonly #perSecond: number
  readonly #nowMs: () => number
  /** Balance of the token bucket; negative after an overdraft. */
  #left: number
  #updatedMs: number

  /** @param perSecond refill rate and burst size; 0 means unlimited */
  constructor(perSecond: number, nowMs: () => number) {
    this.#perSecond = perSecond
    this.#nowMs = nowMs
    this.#left = perSecond
    this.#updatedMs = nowMs()
  }

  use(amount: number): void {
    this.#refill()
    this.#left -= amount
  }

  /** Time until the token bucket's balance is back to zero; 0 if it is not negative. */
  get waitMs(): number {
    if (this.#perSecond === 0) return 0
    this.#refill()
    return this.#left >= 0 ? 0 : Math.ceil((-this.#left / this.#perSecond) * SECOND_MS)
  }

  #refill(): void {
    const nowMs = this.#nowMs()
    const earned = ((nowMs - this.#updatedMs) / SECOND_MS) * this.#perSecond
    this.#left = Math.min(this.#perSecond, this.#left + earned)
    this.#updatedMs = nowMs
  }
}
