/**
 * A latency histogram of fixed size, with a relative error of at most 1/256. It has the HDR layout: exact below 512 µs,
 * then 256 buckets for each power of two.
 */
/** Latency percentiles. NaN if there are no samples. */
export interface Latency {
  readonly p50Ms: number
  readonly p99Ms: number
  readonly p999Ms: number
  readonly maxMs: number
}

const EXACT = 512
const PER_OCTAVE = EXACT / 2
/** Latencies are clamped to this many microseconds (71 minutes). */
const VALUE_MAX = 2 ** 32 - 1
const BUCKETS = EXACT + PER_OCTAVE * (32 - Math.log2(EXACT))

export class Histogram {
  readonly #counts = new Uint32Array(BUCKETS)
  #total = 0
  #maxMs = 0

  /** Number of recorded samples. */
  get count(): number {
    return this.#total
  }

  /** The exact maximum latency, or NaN if there are no samples. */
  get maxMs(): number {
    return this.#total === 0 ? Number.NaN : this.#maxMs
  }

  /** @throws RangeError for a negative latency or NaN, which means that two different clocks were compared */
  record(ms: number): void {
    if (!(ms >= 0)) throw new RangeError(`a latency of ${ms} ms`)
    this.#counts[bucketOf(Math.min(VALUE_MAX, Math.round(ms * 1_000)))]!++
    this.#total++
    if (ms > this.#maxMs) this.#maxMs = ms
  }

  /** Returns the latency at quantile `share` (0 to 1), rounded up by at most 1/256. NaN if there are no samples. */
  percentileMs(share: number): number {
    if (this.#total === 0) return Number.NaN
    const rank = Math.max(1, Math.ceil(share * this.#total))
    let seen = 0
    for (const [bucket, count] of this.#counts.entries()) {
      seen += count
      if (seen >= rank) return Math.min(this.#maxMs, highestOf(bucket) / 1_000)
    }
    return this.#maxMs
  }

  /**
   * Counts the samples between consecutive edges, and ignores those above the last edge. A sample less than 1/256 above
   * an edge may be counted below it.
   *
   * @param edgesMs inclusive upper bounds, ascending
   */
  countsUpTo(edgesMs: readonly number[]): number[] {
    const counts = edgesMs.map(() => 0)
    let at = 0
    for (const [bucket, count] of this.#counts.entries()) {
      while (at < edgesMs.length && lowestOf(bucket) / 1_000 > edgesMs[at]!) at++
      if (at === edgesMs.length) break
      counts[at]! += count
    }
    return counts
  }

  summary(): Latency {
    return {
      p50Ms: this.percentileMs(0.5),
      p99Ms: this.percentileMs(0.99),
      p999Ms: this.percentileMs(0.999),
      maxMs: this.maxMs,
    }
  }
}

function bucketOf(us: number): number {
  if (us < EXACT) return us
  const shift = 31 - Math.clz32(us) - Math.log2(PER_OCTAVE)
  return EXACT + PER_OCTAVE * (shift - 1) + (us >>> shift) - PER_OCTAVE
}

/** The largest value, in microseconds, that falls into the bucket. */
function highestOf(bucket: number): number {
  if (bucket < EXACT) return bucket
  const shift = Math.floor((bucket - EXACT) / PER_OCTAVE) + 1
  const mantissa = ((bucket - EXACT) % PER_OCTAVE) + PER_OCTAVE
  return (mantissa + 1) * 2 ** shift - 1
}

function lowestOf(bucket: number): number {
  return bucket === 0 ? 0 : highestOf(bucket - 1) + 1
}
