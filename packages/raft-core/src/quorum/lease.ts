/**
 * A leader's read lease (Raft thesis, section 6.4.1). While it is valid, no other replica can have been elected, so the
 * leader may answer reads without asking its peers. It starts at the *send* time of the newest round of heartbeats that
 * a quorum has acknowledged, because each of these voters refuses votes for an election timeout from a later time on.
 */
export class Lease {
  readonly #durationMs: number
  #untilMs = Number.NEGATIVE_INFINITY
  #ended = false

  /**
   * @param durationMs must be below the shortest election timeout, with a margin for clocks that run at different
   *   speeds
   */
  constructor(durationMs: number) {
    this.#durationMs = durationMs
  }

  /** End of the lease on the monotonic clock; −Infinity without a lease. */
  get untilMs(): number {
    return this.#ended ? Number.NEGATIVE_INFINITY : this.#untilMs
  }

  renew(sentMs: number): void {
    this.#untilMs = Math.max(this.#untilMs, sentMs + this.#durationMs)
  }

  /** Ends the lease for this term, because the target of a transfer can be elected immediately. */
  end(): void {
    this.#ended = true
  }

  reset(): void {
    this.#untilMs = Number.NEGATIVE_INFINITY
    this.#ended = false
  }

  valid(nowMs: number | undefined): boolean {
    return nowMs !== undefined && nowMs < this.untilMs
  }
}
