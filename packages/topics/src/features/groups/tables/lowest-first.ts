/** A handle to an item in the heap. */
export interface QueuedItem {
  readonly at: number
  readonly item: number
  readonly queue: LowestFirst
}

interface Entry extends QueuedItem {
  at: number
  /** Index in the heap array. */
  index: number
}

/** A binary min-heap that supports removing any item. */
export class LowestFirst {
  readonly #entries: Entry[] = []

  get length(): number {
    return this.#entries.length
  }

  /** The item with the lowest sort key. */
  get first(): QueuedItem | undefined {
    return this.#entries[0]
  }

  add(at: number, item: number): QueuedItem {
    const entry = { at, item, queue: this, index: 0 }
    this.#rise(entry, this.#entries.length)
    return entry
  }

  /** Removes `item`, which must be in this heap. */
  remove(item: QueuedItem): void {
    const { index } = item as Entry
    const last = this.#entries.pop()!
    if (last === item) return
    this.#sink(last, index)
  }

  /**
   * Raises the sort key of an item in this heap.
   * @param at the new sort key, not lower than the old one
   */
  raise(item: QueuedItem, at: number): void {
    const entry = item as Entry
    entry.at = at
    this.#sink(entry, entry.index)
  }

  #rise(entry: Entry, from: number): void {
    const entries = this.#entries
    let index = from
    for (; index > 0; ) {
      const above = entries[(index - 1) >>> 1]!
      if (above.at <= entry.at) break
      this.#put(above, index)
      index = (index - 1) >>> 1
    }
    this.#put(entry, index)
  }

  /** Most entries end near the bottom. So the gap sinks all the way, with one comparison per level, and the entry rises. */
  #sink(entry: Entry, from: number): void {
    const entries = this.#entries
    const last = entries.length - 1
    let index = from
    for (let below = index * 2 + 1; below <= last; below = index * 2 + 1) {
      if (below < last) below += Number(entries[below + 1]!.at < entries[below]!.at)
      this.#put(entries[below]!, index)
      index = below
    }
    this.#rise(entry, index)
  }

  #put(entry: Entry, index: number): void {
    this.#entries[index] = entry
    entry.index = index
  }
}
