/** In-memory time series of the last hours. At the memory limit, the longest-idle series is evicted. */
import { SERIES_BYTES, Series, SHORT } from './series.ts'

export interface Sample {
  /** Name of the time series, such as `topic/orders/appended`. */
  readonly series: string
  readonly value: number
}

/** Whether a time series aggregates by maximum. Others are summed across nodes and averaged over time. */
export function isMaximum(series: string): boolean {
  return /\/(oldest|members|p99)$/.test(series)
}

export class History {
  readonly #series = new Map<string, Series>()
  readonly #seriesMax: number
  #isCut = false

  constructor(bytesMax: number) {
    this.#seriesMax = Math.floor(bytesMax / SERIES_BYTES)
  }

  /** Whether any time series was evicted for lack of memory. */
  get isCut(): boolean {
    return this.#isCut
  }

  get bytes(): number {
    return this.#series.size * SERIES_BYTES
  }

  get(name: string): Series | undefined {
    return this.#series.get(name)
  }

  /** Mean of a time series over its last two sampling intervals; 0 without data. */
  recent(name: string, nowMs: number): number {
    const steps = this.#series.get(name)?.read(SHORT, nowMs - SHORT.stepMs, nowMs) ?? []
    const known = steps.filter(value => !Number.isNaN(value))
    return known.reduce((sum, value) => sum + value / known.length, 0)
  }

  /** Appends metric samples. A time series is created on its first non-zero value. */
  add(timeMs: number, samples: Iterable<Sample>): void {
    for (const { series: name, value } of samples) {
      let series = this.#series.get(name)
      if (series === undefined) {
        if (value === 0 || this.#seriesMax === 0) continue
        if (this.#series.size >= this.#seriesMax) this.#dropQuietest()
        series = new Series()
        this.#series.set(name, series)
      }
      series.put(timeMs, value, isMaximum(name))
    }
  }

  #dropQuietest(): void {
    this.#isCut = true
    let quietest = ''
    let activeMs = Number.POSITIVE_INFINITY
    for (const [name, series] of this.#series) {
      if (series.activeMs >= activeMs) continue
      quietest = name
      activeMs = series.activeMs
    }
    this.#series.delete(quietest)
  }
}
