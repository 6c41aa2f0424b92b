/** A process clock that can be advanced, so that tests with an in-memory broker need not wait. */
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

  /** Timers run in real time; advancing the clock does not fire them. */
  setTimer(delayMs: number, run: () => void): { cancel(): void } {
    return processClock.setTimer(delayMs, run)
  }
}
