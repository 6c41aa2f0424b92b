/** Limits the bytes per second of all callers together, first come, first served. Idle time is not saved up. */
import type { Clock } from './clock.ts'

/** Paces transfers that share a limit of bytes per second. */
export class RateLimit {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'setTimer'>
  readonly #bytesPerSecondMax: number
  /** The time at which all bandwidth granted so far is used up. */
  #freeAtMs = 0

  constructor(clock: Pick<Clock, 'monotonicMs' | 'setTimer'>, bytesPerSecondMax: number) {
    this.#clock = clock
    this.#bytesPerSecondMax = bytesPerSecondMax
  }

  /** Calls `run` when `bytes` may be sent, after all earlier requests. @returns a handle that cancels the request */
  after(bytes: number, run: () => void): { cancel(): void } {
    return this.#clock.setTimer(this.reserve(bytes), run)
  }

  /**
   * Reserves bandwidth for `bytes`.
   * @returns how many milliseconds the caller has to wait before it may send `bytes`
   */
  reserve(bytes: number): number {
    const nowMs = this.#clock.monotonicMs()
    const startMs = Math.max(nowMs, this.#freeAtMs)
    this.#freeAtMs = startMs + (bytes / this.#bytesPerSecondMax) * 1_000
    return startMs - nowMs
  }
}
