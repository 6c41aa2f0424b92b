/** Schedules a host's work: before the node's next turn after an event, and otherwise on a timer. */
import type { Clock } from '@millrace/raft-node'
import { queueMicrotask } from '@millrace/record/real-timers'

const DELAY_MIN_MS = 5

export class WorkSchedule {
  readonly #clock: Pick<Clock, 'setTimer'>
  readonly #work: () => void
  #isDue = false
  #timer: { cancel(): void } | undefined

  constructor(clock: Pick<Clock, 'setTimer'>, work: () => void) {
    this.#clock = clock
    this.#work = work
  }

  /** Runs the work in a microtask, so that the entries for simultaneous events share the node's next turn. */
  soon(): void {
    if (this.#isDue) return
    this.#isDue = true
    queueMicrotask(() => {
      this.#isDue = false
      this.#work()
    })
  }

  /** Sets the timer, replacing any earlier one. */
  after(ms: number, run: () => void): void {
    this.cancel()
    this.#timer = this.#clock.setTimer(Math.max(ms, DELAY_MIN_MS), run)
  }

  /** Cancels the timer. Work requested with {@link soon} still runs. */
  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }
}
