/**
 * Lets a search use the time that a node does not need: it works for some milliseconds, and then rests the longer the busier
 * the node is.
 */
import { MillraceError, Semaphore } from '@millrace/record'
import { nextTurn, performance, sleep } from '@millrace/record/real-timers'
import type { Steps } from '../../base/pieces/in-pieces.ts'

/** How long other work of the node may have to wait. */
const WORK_MS = 4
/** Rests are so many times as long as the turn of the event loop that others took. */
const REST_FACTOR = 40
const REST_MS_MAX = 200
/** Searches that run at the same time on this node. */
const SEARCHES_MAX = 2

export class SearchPace {
  readonly #endMs: number
  readonly #signal: AbortSignal
  #workSinceMs: number

  /**
   * @param forMs time until {@link isOver}
   * @param signal fires when nobody waits for the answer any more
   */
  constructor(forMs: number, signal: AbortSignal) {
    this.#signal = signal
    this.#workSinceMs = performance.now()
    this.#endMs = this.#workSinceMs + forMs
  }

  get isOver(): boolean {
    return performance.now() >= this.#endMs
  }

  /** Rests between the steps when it is time. @throws MillraceError CANCELLED */
  async run<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      if (performance.now() - this.#workSinceMs >= WORK_MS) await this.#rest()
      const step = steps.next()
      if (step.done) return step.value
    }
  }

  async #rest(): Promise<void> {
    if (this.#signal.aborted) throw new MillraceError('CANCELLED', 'the search was cancelled')
    const nowMs = performance.now()
    await nextTurn()
    const othersMs = performance.now() - nowMs
    if (othersMs > 0.5) await sleep(Math.min(REST_MS_MAX, othersMs * REST_FACTOR))
    this.#workSinceMs = performance.now()
  }
}

/** Runs searches when it is their turn. */
export const searches: Semaphore = new Semaphore(SEARCHES_MAX)
