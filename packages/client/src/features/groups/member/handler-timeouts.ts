/**
 * Enforces the handler timeout of one member. All handlers have the same timeout, so they expire in start order and one
 * timer suffices. Each handler expires at most once.
 */
import { runningMs, type TimeLimit, timeLimit } from '../../../base/running-clock.ts'

export class HandlerTimeouts<H> {
  readonly #limitMs: number
  readonly #reached: (handler: H) => void
  /** Start times of the running handlers, oldest first. */
  readonly #begunMs = new Map<H, number>()
  /**
   * Fires at the oldest handler's deadline. Not reset when that handler ends: a timer per handler would cost too much.
   */
  #timer: TimeLimit | undefined

  /** @param limitMs the timeout, or `Infinity` for none */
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
    // Even an empty map would compute the handler's hash.
    if (this.#begunMs.size > 0) this.#begunMs.delete(handler)
  }

  /** Cancels all pending handler timeouts. */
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
    // One timeout callback may end another handler or close the member, so recheck each handler.
    for (const handler of late) if (this.#begunMs.delete(handler)) this.#reached(handler)
  }
}
