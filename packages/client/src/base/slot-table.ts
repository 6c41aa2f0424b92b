/** The slot of an item that is in no table. */
export const NO_SLOT = -1

/**
 * A collection whose items come and go quickly. Its caller keeps each item's slot. A `Set` would hash every item, and
 * allocate a new table every few items.
 */
export class SlotTable<T> {
  readonly #items: (T | undefined)[] = []
  readonly #free: number[] = []

  get size(): number {
    return this.#items.length - this.#free.length
  }

  /** The items by slot. A free slot is undefined. */
  get slots(): readonly (T | undefined)[] {
    return this.#items
  }

  /** @returns the item's slot */
  add(item: T): number {
    const slot = this.#free.pop() ?? this.#items.length
    this.#items[slot] = item
    return slot
  }

  at(slot: number): T | undefined {
    return slot === NO_SLOT ? undefined : this.#items[slot]
  }

  /** @param slot must be in use */
  delete(slot: number): void {
    this.#items[slot] = undefined
    this.#free.push(slot)
  }
}
