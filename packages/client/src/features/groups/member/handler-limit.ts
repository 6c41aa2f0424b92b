/**
 * The time limit of the handlers of one member. It is the same for all, so they reach it in the order in which they have
 * begun, and one timer serves them. Each is told at most once.
 */
import { runningMs, type TimeLimit, timeLimit } from '../../../base/running-clock.ts'

export class HandlerLimit<H> {
  readonly #limitMs: number
  readonly #reached: (handler: H) => void
  /** When the handlers that run began, in that order. */
  readonly #begunMs = new Map<H, number>()
  /** Until the first one may have reached its limit. It may have ended by then: most are too quick for a timer each. */
  #timer: TimeLimit | undefined

  /** @param limitMs `Infinity`: there is none */
  constructor(limitMs: number, reached: (handler: H) => void) {
    this.#limitMs = limitMs
    this.#reached = reached
  }

  begin(handler: H): void {
    if (this.#limitMs === Number.POSITIVE_INFINITY) return
    this.#timer ??= timeLimit(this.#limitMs, () => this.#check())
    this.#begunMs.set(handler, runningMs())
  }

  end(handler: H): void {
    this.#begunMs.delete(handler)
  }

  /** No handler is told any more. */
  close(): void {
    this.#begunMs.clear()
    this.#timer?.cancel()
  }

  #check(): void {
    this.#timer = undefined
    const nowMs = runningMs()
    const late: H[] = []
    for (const [handler, begunMs] of this.#begunMs) {
      const leftMs = begunMs + this.#limitMs - nowMs
      if (leftMs > 0) {
        this.#timer = timeLimit(leftMs, () => this.#check())
        break
      }
      late.push(handler)
    }
    // The first one may end another one, or close the member.
    for (const handler of late) if (this.#begunMs.delete(handler)) this.#reached(handler)
  }
}
