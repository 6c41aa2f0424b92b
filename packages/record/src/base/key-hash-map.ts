/**
 * A map from unsigned 32-bit hashes. It stores them signed, because V8 allocates a number above 2^31 and looks it up
 * several times more slowly.
 */
export class KeyHashMap<V> {
  readonly #values = new Map<number, V>()

  get size(): number {
    return this.#values.size
  }

  get(hash: number): V | undefined {
    return this.#values.get(hash | 0)
  }

  set(hash: number, value: V): void {
    this.#values.set(hash | 0, value)
  }

  delete(hash: number): void {
    this.#values.delete(hash | 0)
  }

  values(): Iterable<V> {
    return this.#values.values()
  }

  *[Symbol.iterator](): Generator<[hash: number, value: V]> {
    for (const [hash, value] of this.#values) yield [hash >>> 0, value]
  }
}
