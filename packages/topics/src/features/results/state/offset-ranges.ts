import { firstWhere } from '@millrace/record'

/** A set of offsets as ranges. Small where offsets follow each other, and quick where they are added near the end. */
export class OffsetRanges {
  /** The first offset and the end of each range, rising. Ranges do not touch. */
  readonly #bounds: number[]
  #size = 0

  /** @param bounds as {@link bounds} gives them */
  constructor(bounds: readonly number[] = []) {
    this.#bounds = [...bounds]
    for (let at = 0; at < bounds.length; at += 2) this.#size += bounds[at + 1]! - bounds[at]!
  }

  /** @param runs as {@link runs} gives them */
  static ofRuns(runs: readonly bigint[]): OffsetRanges {
    const bounds: number[] = []
    for (const length of runs) bounds.push((bounds.at(-1) ?? 0) + Number(length))
    return new OffsetRanges(bounds)
  }

  /** The distances between its bounds, which take a byte each where flows alternate. */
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

  /** @returns whether it is new */
  add(offset: number): boolean {
    const bounds = this.#bounds
    const at = this.#boundsUpTo(offset)
    if (at % 2 === 1) return false
    const joinsLower = bounds[at - 1] === offset
    const joinsUpper = bounds[at] === offset + 1
    if (joinsLower && joinsUpper) bounds.splice(at - 1, 2)
    else if (joinsLower) bounds[at - 1] = offset + 1
    else if (joinsUpper) bounds[at] = offset
    else bounds.splice(at, 0, offset, offset + 1)
    this.#size++
    return true
  }

  *[Symbol.iterator](): Generator<number> {
    const bounds = this.#bounds
    for (let at = 0; at < bounds.length; at += 2)
      for (let offset = bounds[at]!; offset < bounds[at + 1]!; offset++) yield offset
  }

  /** How many bounds are at most `offset`. */
  #boundsUpTo(offset: number): number {
    return firstWhere(0, this.#bounds.length, at => this.#bounds[at]! > offset)
  }
}
