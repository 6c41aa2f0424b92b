/** A handle to an item in the heap. */
export interface QueuedItem {
  readonly at: number
  readonly item: number
  readonly queue: LowestFirst
}

interface Entry extends QueuedItem {
  at: number
  /** Index in the heap array. */
  place: number
}

/** A binary min-heap that supports removing any item. */
export class LowestFirst {
  readonly #entries: Entry[] = []

  get length(): number {
    return this.#entries.length
  }

  /** The item with the lowest `at`. */
  get first(): QueuedItem | undefined {
    return this.#entries[0]
  }

  add(at: number, item: number): QueuedItem {
    const entry = { at, item, queue: this, place: 0 }
    this.#rise(entry, this.#entries.length)
    return entry
  }

  /** @param item must be in this queue */
  remove(item: QueuedItem): void {
    const { place } = item as Entry
    const last = this.#entries.pop()!
    if (last === item) return
    // The moved entry may need to sift either up or down.
    this.#rise(last, place)
    this.#sink(last, last.place)
  }

  /**
   * @param item must be in this queue
   * @param at not lower than before
   */
  raise(item: QueuedItem, at: number): void {
    const entry = item as Entry
    entry.at = at
    this.#sink(entry, entry.place)
  }

  #rise(entry: Entry, from: number): void {
    const entries = this.#entries
    let place = from
    for (; place > 0; ) {
      const above = entries[(place - 1) >>> 1]!
      if (above.at <= entry.at) break
      this.#put(above, place)
      place = (place - 1) >>> 1
    }
    this.#put(entry, place)
  }

  #sink(entry: Entry, from: number): void {
    const entries = this.#entries
    let place = from
    for (;;) {
      let below = place * 2 + 1
      if (below + 1 < entries.length && entries[below + 1]!.at < entries[below]!.at) below++
      if (below >= entries.length || entries[below]!.at >= entry.at) break
      this.#put(entries[below]!, place)
      place = below
    }
    this.#put(entry, place)
  }

  #put(entry: Entry, place: number): void {
    this.#entries[place] = entry
    entry.place = place
  }
}
