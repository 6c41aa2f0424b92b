/**
 * Remembers recently applied acknowledgements with results. A member that retries after a lost response finds its job
 * done, and must learn whether its own acknowledgement did that. Every replica tracks this during apply, but it is not
 * checkpointed, so after a restart the outcome may be unknown.
 */
import { RESULT_LIMITS } from './result-limits.ts'

export class CountedJobs {
  readonly #byFence = new Map<number, Set<number>>()
  #size = 0
  /** All applied acknowledgements with results are remembered for hand-outs with fences above this one. */
  #completeAbove: number

  /** @param lastFence the highest fence in the state that this replica started from */
  constructor(lastFence: number) {
    this.#completeAbove = lastFence
  }

  /** Whether a job's acknowledgement with results was applied; undefined if unknown. */
  has(fence: number, offset: number): boolean | undefined {
    if (this.#byFence.get(fence)?.has(offset) === true) return true
    return fence > this.#completeAbove ? false : undefined
  }

  add(fence: number, offset: number): void {
    this.#byFence.set(fence, (this.#byFence.get(fence) ?? new Set()).add(offset))
    if (++this.#size <= RESULT_LIMITS.countedJobs) return
    const [oldest, offsets] = this.#byFence.entries().next().value!
    this.#byFence.delete(oldest)
    this.#size -= offsets.size
    this.missed(oldest)
  }

  /**
   * Notes that this cache of applied acknowledgements may be incomplete for hand-outs up to `fence`, so that a miss
   * means "unknown".
   */
  missed(fence: number): void {
    this.#completeAbove = Math.max(this.#completeAbove, fence)
  }
}
