/** An index of the parked records that block their keys, by key lock. It is derived from the listed records. */

export class BlockingRecords {
  /** Created with the first record, because every group has this index in every partition. */
  #byLock: Map<number, readonly number[]> | undefined
  #version = 0

  /** Number of key locks that are blocked. */
  get size(): number {
    return this.#byLock?.size ?? 0
  }

  /** Rises with each change. It is not replicated. */
  get version(): number {
    return this.#version
  }

  /** The offsets of each lock's records, as {@link of} returns them. */
  all(): Iterable<readonly [lock: number, offsets: readonly number[]]> {
    return this.#byLock ?? []
  }

  /** The lock's records, ascending; undefined if it has none. Each change replaces the array. */
  of(lock: number): readonly number[] | undefined {
    return this.#byLock?.get(lock)
  }

  add(offset: number, lock: number): void {
    const offsets = [...(this.of(lock) ?? []), offset]
    offsets.sort((a, b) => a - b)
    this.#set(lock, offsets)
  }

  delete(offset: number, lock: number): void {
    const others = this.of(lock)?.filter(other => other !== offset) ?? []
    this.#set(lock, others)
  }

  #set(lock: number, offsets: readonly number[]): void {
    this.#byLock ??= new Map()
    if (offsets.length > 0) this.#byLock.set(lock, offsets)
    else this.#byLock.delete(lock)
    this.#version++
  }
}
