/** The clocks of this process, which can be put forward: for brokers in memory, whose tests have no time to wait. */
import { processClock } from './timing.ts'

export class MovableClock implements Required<typeof processClock> {
  #aheadMs = 0

  advance(ms: number): void {
    this.#aheadMs += ms
  }

  wallMs(): number {
    return processClock.wallMs() + this.#aheadMs
  }

  monotonicMs(): number {
    return processClock.monotonicMs() + this.#aheadMs
  }

  uptimeMs(): number {
    return processClock.uptimeMs() + this.#aheadMs
  }

  nextTurn(run: () => void): void {
    processClock.nextTurn(run)
  }

  /** Timers take the time that they say. */
  setTimer(delayMs: number, run: () => void): { cancel(): void } {
    return processClock.setTimer(delayMs, run)
  }
}
