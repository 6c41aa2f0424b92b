/**
 * Decides how long a worker reserves free handler slots for a high-priority topic that appears to have records: twice
 * their usual delivery latency. The wait is bounded because the records may have gone to another worker. The caller
 * supplies the time.
 */

/** Assumed delivery latency before the first measurement. */
const USUAL_MS = 100
const USUAL_MAX_MS = 200
/** Weight of the latest sample in the moving average of the latency. */
const LAST_SHARE = 0.25

export class PriorityWait {
  #usualMs = USUAL_MS
  #sinceMs: number | undefined

  get limitMs(): number {
    return 2 * this.#usualMs
  }

  /** Whether handler slots are currently reserved. */
  isActive(nowMs: number): boolean {
    return this.#sinceMs !== undefined && nowMs - this.#sinceMs < this.limitMs
  }

  /** Whether a node that had a backlog `agoMs` ago has had no time yet to send more. */
  isEarly(agoMs: number): boolean {
    return agoMs < this.#usualMs
  }

  /**
   * Starts reserving handler slots for expected records.
   * @returns false, changing nothing, if that has already started
   */
  begin(nowMs: number): boolean {
    if (this.#sinceMs !== undefined) return false
    this.#sinceMs = nowMs
    return true
  }

  /** Stops reserving handler slots because the expected records have arrived, and samples their latency. */
  recordsArrived(nowMs: number): void {
    if (this.#sinceMs !== undefined) {
      const tookMs = Math.min(nowMs - this.#sinceMs, USUAL_MAX_MS)
      this.#usualMs += (tookMs - this.#usualMs) * LAST_SHARE
    }
    this.end()
  }

  /**
   * Stops reserving handler slots for higher-priority records, without updating the estimate of how long those take to
   * arrive.
   */
  end(): void {
    this.#sinceMs = undefined
  }
}
