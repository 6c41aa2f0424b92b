/**
 * Time-slices long computations so that heartbeats and other calls can run. All computations of the process share one
 * slice per event loop iteration, so a hundred large calls block the loop no longer than one does.
 *
 *     for (const name of names) {
 *       await yieldIfDue()
 *       // work that takes well under a millisecond
 *     }
 */
import { nextTurn, performance, queueMicrotask } from '@millrace/record/real-timers'

const SLICE_MS = 8

/** Gives one kind of work a time slice in each event loop iteration. */
export class TimeSlices {
  /** End of the current time slice. Undefined while no such work runs. */
  #endMs: number | undefined
  readonly #waiting = new Set<() => void>()

  /**
   * @returns undefined while the current time slice lasts; otherwise a promise that resolves in a later slice, in FIFO
   * order
   */
  yieldIfDue(): Promise<void> | undefined {
    if (this.#endMs === undefined) return this.#begin()
    return this.#lasts() ? undefined : new Promise(resolve => this.#waiting.add(resolve))
  }

  #lasts(): boolean {
    return this.#endMs !== undefined && performance.now() < this.#endMs
  }

  #begin(): undefined {
    this.#endMs = performance.now() + SLICE_MS
    void nextTurn().then(() => this.#end())
  }

  #end(): void {
    this.#endMs = undefined
    if (this.#waiting.size === 0) return
    this.#begin()
    this.#wakeNext()
  }

  /** Resumes waiters one by one while the slice lasts, so that short tasks do not each need an event loop iteration. */
  #wakeNext(): void {
    const [next] = this.#waiting
    if (next === undefined) return
    this.#waiting.delete(next)
    next()
    // A `nextTick` queued from a microtask runs after all microtasks, when the resumed task has finished or is waiting
    // again.
    queueMicrotask(() =>
      process.nextTick(() => {
        if (this.#lasts()) this.#wakeNext()
      }),
    )
  }
}

const computations = new TimeSlices()

/** See {@link TimeSlices.yieldIfDue}. */
export function yieldIfDue(): Promise<void> | undefined {
  return computations.yieldIfDue()
}
