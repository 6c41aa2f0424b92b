/** One time series: three hours at 30 s resolution and a day at 5 min resolution. No clock and no I/O. */

export interface Resolution {
  readonly stepMs: number
  readonly count: number
}

export const SHORT: Resolution = { stepMs: 30_000, count: 360 }
export const LONG: Resolution = { stepMs: 300_000, count: 288 }

/** Estimated memory of one time series, including its name. */
export const SERIES_BYTES: number = 4 * (SHORT.count + LONG.count) + 300

/** Ring buffer with one metric value per sampling interval; NaN marks a missing value. */
class Ring {
  readonly #steps: Resolution
  readonly #values: Float32Array
  /** Index of the latest sampling interval with a value, counted from the Unix epoch. */
  #last = Number.NEGATIVE_INFINITY

  constructor(steps: Resolution) {
    this.#steps = steps
    this.#values = new Float32Array(steps.count).fill(Number.NaN)
  }

  put(timeMs: number, value: number): void {
    const { stepMs, count } = this.#steps
    const step = Math.floor(timeMs / stepMs)
    if (step < this.#last) return
    for (let skipped = Math.max(this.#last + 1, step - count); skipped < step; skipped++)
      this.#values[skipped % count] = Number.NaN
    this.#values[step % count] = value
    this.#last = step
  }

  at(step: number): number {
    const { count } = this.#steps
    return step > this.#last || step <= this.#last - count ? Number.NaN : this.#values[step % count]!
  }
}

export class Series {
  readonly #short = new Ring(SHORT)
  readonly #long = new Ring(LONG)
  /**
   * The current 5 min interval of the downsampled metric: its index since the epoch, followed by its running
   * aggregates.
   */
  #step = Number.NEGATIVE_INFINITY
  #sum = 0
  #count = 0
  #max = 0
  /** When the time series last had a value above 0. */
  activeMs = 0

  /** @param byMax downsample the time series by maximum instead of mean */
  put(timeMs: number, value: number, byMax: boolean): void {
    const step = Math.floor(timeMs / LONG.stepMs)
    if (step !== this.#step) {
      this.#step = step
      this.#sum = 0
      this.#count = 0
      this.#max = 0
    }
    this.#sum += value
    this.#count++
    this.#max = Math.max(this.#max, value)
    this.#short.put(timeMs, value)
    this.#long.put(timeMs, byMax ? this.#max : this.#sum / this.#count)
    if (value > 0) this.activeMs = timeMs
  }

  /** Returns the time series' values from `fromMs` to `toMs`, inclusive, one per sampling interval. */
  read(steps: Resolution, fromMs: number, toMs: number): number[] {
    const ring = steps === SHORT ? this.#short : this.#long
    const values: number[] = []
    for (let step = Math.floor(fromMs / steps.stepMs); step <= Math.floor(toMs / steps.stepMs); step++)
      values.push(ring.at(step))
    return values
  }
}
