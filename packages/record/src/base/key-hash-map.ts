/**
 * A map from unsigned 32-bit hashes. It stores them signed, because V8 allocates a number above 2^31 and looks it up
 * several times more slowly.
 */
export class KeyHashMap<V> {
  readonly #values = new Map<number, V>()
  /** The entry of the last lookup, since the steps that handle one record each ask for its key. */
  #lastHash = 0
  #lastValue: V | undefined

  get size(): number {
    return this.#values.size
  }

  get(hash: number): V | undefined {
    if ((hash | 0) !== this.#lastHash) {
      this.#lastHash = hash | 0
      this.#lastValue = this.#values.get(hash | 0)
    }
    return this.#lastValue
  }

  set(hash: number, value: V): void {
    this.#values.set(hash | 0, value)
    if ((hash | 0) === this.#lastHash) this.#lastValue = value
  }

  delete(hash: number): void {
    this.#values.delete(hash | 0)
    if ((hash | 0) === this.#lastHash) this.#lastValue = undefined
  }

  values(): Iterable<V> {
    return this.#values.values()
  }

  *[Symbol.iterator](): Generator<[hash: number, value: V]> {
    for (const [hash, value] of this.#values) yield [hash >>> 0, value]
  }
}
