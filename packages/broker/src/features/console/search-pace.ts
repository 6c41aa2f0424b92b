/**
 * Throttles a search to the node's spare CPU time: it works for a few milliseconds, then sleeps in proportion to the
 * node's load.
 */
import { MillraceError, Semaphore } from '@millrace/record'
import { nextTurn, performance, sleep } from '@millrace/record/real-timers'
import type { Steps } from '../../base/slicing/run-sliced.ts'

/** Longest time that a search blocks the event loop. */
const WORK_MS = 4
/** A search sleeps for this multiple of the time that other work took in one event loop iteration. */
const PAUSE_FACTOR = 40
const PAUSE_MS_MAX = 200
/** Maximum concurrent searches on this node. */
const SEARCHES_MAX = 2

export class SearchPace {
  readonly #endMs: number
  readonly #signal: AbortSignal
  #workSinceMs: number

  /**
   * @param forMs the search's time budget
   * @param signal cancels the search
   */
  constructor(forMs: number, signal: AbortSignal) {
    this.#signal = signal
    this.#workSinceMs = performance.now()
    this.#endMs = this.#workSinceMs + forMs
  }

  get isOver(): boolean {
    return performance.now() >= this.#endMs
  }

  /**
   * Runs a search's generator, pausing between yields whenever its time slice is used up.
   * @throws MillraceError CANCELLED
   */
  async run<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      if (performance.now() - this.#workSinceMs >= WORK_MS) await this.#pause()
      const step = steps.next()
      if (step.done) return step.value
    }
  }

  async #pause(): Promise<void> {
    if (this.#signal.aborted) throw new MillraceError('CANCELLED', 'the search was cancelled')
    const nowMs = performance.now()
    await nextTurn()
    const othersMs = performance.now() - nowMs
    if (othersMs > 0.5) await sleep(Math.min(PAUSE_MS_MAX, othersMs * PAUSE_FACTOR))
    this.#workSinceMs = performance.now()
  }
}

export const searches: Semaphore = new Semaphore(SEARCHES_MAX)
