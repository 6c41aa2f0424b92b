/** When a consumer host works: before the node's next turn if something has happened, and else after a while. */
import type { Clock } from '@millrace/raft-node'
import { queueMicrotask } from '@millrace/record/real-timers'

/** The shortest wait. */
const REST_MIN_MS = 5

export class WorkSchedule {
  readonly #clock: Pick<Clock, 'setTimer'>
  readonly #work: () => void
  #isDue = false
  #timer: { cancel(): void } | undefined

  constructor(clock: Pick<Clock, 'setTimer'>, work: () => void) {
    this.#clock = clock
    this.#work = work
  }

  /** Entries of everything that happens in the same moment share the node's next turn. */
  soon(): void {
    if (this.#isDue) return
    this.#isDue = true
    queueMicrotask(() => {
      this.#isDue = false
      this.#work()
    })
  }

  /** Replaces the call that an earlier one asked for. */
  after(ms: number, run: () => void): void {
    this.cancel()
    this.#timer = this.#clock.setTimer(Math.max(ms, REST_MIN_MS), run)
  }

  /** Only of what was to come after a while. */
  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }
}
