/**
 * The latest acknowledgements with results that have counted. A member whose answer was lost sends its acknowledgement again,
 * and finds its job done: by itself, or by somebody else. Every replica notes this as it applies entries. It is no part of the
 * state, so after a restart the answer may be unknown.
 */
import { RESULT_LIMITS } from './result-limits.ts'

export class CountedJobs {
  readonly #byFence = new Map<number, Set<number>>()
  #size = 0
  /** Nothing is missing of hand-outs with higher fences. */
  #completeAbove: number

  /** @param lastFence of the state that this replica has begun with */
  constructor(lastFence: number) {
    this.#completeAbove = lastFence
  }

  /** @returns undefined: it is not known */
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

  /** Acknowledgements of hand-outs up to this fence may be missing. */
  missed(fence: number): void {
    this.#completeAbove = Math.max(this.#completeAbove, fence)
  }
}
