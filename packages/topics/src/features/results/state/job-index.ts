/** Finds the flow of an offset. Derived from the flows, and never stored. */
import { firstWhere } from '@millrace/record'

interface Range<F> {
  readonly first: number
  end: number
  readonly flow: F
}

export class JobIndex<F> {
  /** Ascending offset ranges of jobs. May include those of removed flows. */
  #ranges: Range<F>[]
  #gone = 0
  readonly #isLive: (flow: F) => boolean

  constructor(flows: Iterable<F>, boundsOf: (flow: F) => readonly number[], isLive: (flow: F) => boolean) {
    this.#isLive = isLive
    this.#ranges = []
    for (const flow of flows) {
      const bounds = boundsOf(flow)
      for (let at = 0; at < bounds.length; at += 2)
        this.#ranges.push({ first: bounds[at]!, end: bounds[at + 1]!, flow })
    }
    this.#ranges.sort((a, b) => a.first - b.first)
  }

  /** Number of offset ranges of live flows. */
  get size(): number {
    return this.#ranges.length - this.#gone
  }

  /**
   * Indexes a job of `flow`.
   * @param offset must be above all indexed offsets
   */
  add(offset: number, flow: F): void {
    const last = this.#ranges.at(-1)
    if (last?.flow === flow && last.end === offset) last.end++
    else this.#ranges.push({ first: offset, end: offset + 1, flow })
  }

  /** Accounts for the offset ranges of a removed flow, and compacts the job index once half of it is stale. */
  removed(ranges: number): void {
    this.#gone += ranges
    if (this.#gone * 2 < this.#ranges.length) return
    this.#ranges = this.#ranges.filter(({ flow }) => this.#isLive(flow))
    this.#gone = 0
  }

  flowOf(offset: number): F | undefined {
    const range = this.#ranges[this.#firstEndingAbove(offset)]
    return range !== undefined && range.first <= offset && this.#isLive(range.flow) ? range.flow : undefined
  }

  /** Visits the ranges of jobs in [from, end). */
  each(from: number, end: number, visit: (first: number, end: number, flow: F) => void): void {
    for (let at = this.#firstEndingAbove(from); at < this.#ranges.length; at++) {
      const range = this.#ranges[at]!
      if (range.first >= end) return
      if (this.#isLive(range.flow)) visit(Math.max(range.first, from), Math.min(range.end, end), range.flow)
    }
  }

  #firstEndingAbove(offset: number): number {
    return firstWhere(0, this.#ranges.length, at => this.#ranges[at]!.end > offset)
  }
}
