/**
 * How long free places of a worker wait for records that a node seems to have, before less preferred topics take them: twice
 * as long as such records usually take to come. They may have gone to another worker. Without a clock of its own.
 */

/** Until it was measured. */
const USUAL_MS = 100
const USUAL_MAX_MS = 200
/** Part that the last measurement has in what is usual. */
const LAST_SHARE = 0.25

export class Patience {
  #usualMs = USUAL_MS
  #sinceMs: number | undefined

  get limitMs(): number {
    return 2 * this.#usualMs
  }

  /** Whether places are kept free now. */
  isOn(nowMs: number): boolean {
    return this.#sinceMs !== undefined && nowMs - this.#sinceMs < this.limitMs
  }

  /** Whether a node that had a backlog `agoMs` ago has had no time yet to send more. */
  isEarly(agoMs: number): boolean {
    return agoMs < this.#usualMs
  }

  /** There are free places, and a node seems to have records. @returns false where that is known: time runs only once */
  begin(nowMs: number): boolean {
    if (this.#sinceMs !== undefined) return false
    this.#sinceMs = nowMs
    return true
  }

  /** Records have come. */
  came(nowMs: number): void {
    if (this.#sinceMs !== undefined) {
      const tookMs = Math.min(nowMs - this.#sinceMs, USUAL_MAX_MS)
      this.#usualMs += (tookMs - this.#usualMs) * LAST_SHARE
    }
    this.end()
  }

  /** There is no free place any more. */
  end(): void {
    this.#sinceMs = undefined
  }
}
