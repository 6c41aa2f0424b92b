import { firstWhere } from '@millrace/record'

/** A set of offsets as ranges. Small where offsets follow each other, and quick where they are added near the end. */
export class OffsetRanges {
  /** The first offset and the end of each range, rising. Ranges do not touch. */
  readonly #bounds: number[]
  #size = 0

  constructor(bounds: readonly number[] = []) {
    this.#bounds = [...bounds]
    for (let at = 0; at < bounds.length; at += 2) this.#size += bounds[at + 1]! - bounds[at]!
  }

  /** Builds the offset set from the delta-encoded bounds that {@link runs} returns. */
  static ofRuns(runs: readonly bigint[]): OffsetRanges {
    const bounds: number[] = []
    for (const length of runs) bounds.push((bounds.at(-1) ?? 0) + Number(length))
    return new OffsetRanges(bounds)
  }

  /** The delta-encoded bounds of the offset ranges. Each takes one byte when the jobs of flows are interleaved. */
  get runs(): bigint[] {
    return this.#bounds.map((bound, at) => BigInt(bound - (this.#bounds[at - 1] ?? 0)))
  }

  get bounds(): readonly number[] {
    return this.#bounds
  }

  get size(): number {
    return this.#size
  }

  has(offset: number): boolean {
    return this.#boundsUpTo(offset) % 2 === 1
  }

  /**
   * Adds the non-empty offset range [from, to) to the set.
   * @returns how many offsets are new
   */
  add(from: number, to: number = from + 1): number {
    const bounds = this.#bounds
    const first = this.#boundsUpTo(from - 1)
    const last = this.#boundsUpTo(to)
    let added = to - from
    for (let at = first & ~1; at < last; at += 2) added -= Math.min(bounds[at + 1]!, to) - Math.max(bounds[at]!, from)
    const isExtension = first % 2 === 1 && last === first + 1
    if (isExtension) bounds[first] = to
    else bounds.splice(first, last - first, ...(first % 2 === 0 ? [from] : []), ...(last % 2 === 0 ? [to] : []))
    this.#size += added
    return added
  }

  removeBelow(offset: number): void {
    for (const [first, end] of this.ranges(0, offset)) this.#size -= end - first
    const at = this.#boundsUpTo(offset)
    this.#bounds.splice(0, at, ...(at % 2 === 1 ? [offset] : []))
  }

  /** The set's offset ranges, clipped to [from, to). */
  *ranges(from = 0, to: number = Number.POSITIVE_INFINITY): Generator<readonly [first: number, end: number]> {
    const bounds = this.#bounds
    for (let at = this.#boundsUpTo(from) & ~1; at < bounds.length && bounds[at]! < to; at += 2)
      yield [Math.max(bounds[at]!, from), Math.min(bounds[at + 1]!, to)]
  }

  /** Counts the range boundaries at or below `offset`. */
  #boundsUpTo(offset: number): number {
    return firstWhere(0, this.#bounds.length, at => this.#bounds[at]! > offset)
  }
}
