/**
 * A map from offsets to values, for thousands of clustered offsets that are soon deleted. It keeps short-lived arrays
 * of adjacent offsets, because inserting into a `Map` and deleting from it costs more than a fast handler.
 */
const PAGE_OFFSETS = 64

interface Page<V> {
  readonly number: number
  readonly values: (V | undefined)[]
  size: number
}

export class OffsetTable<V extends object> {
  readonly #pages = new Map<number, Page<V>>()
  /** The most recently used page, which usually serves the next call too. */
  #last: Page<V> | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  get(offset: number): V | undefined {
    return this.#pageOf(offset)?.values[offset % PAGE_OFFSETS]
  }

  /** @param offset must not be in the table */
  add(offset: number, value: V): void {
    let page = this.#pageOf(offset)
    if (page === undefined) {
      page = { number: Math.floor(offset / PAGE_OFFSETS), values: new Array(PAGE_OFFSETS), size: 0 }
      this.#pages.set(page.number, page)
    }
    page.values[offset % PAGE_OFFSETS] = value
    page.size++
    this.#size++
  }

  /** @param offset must be in the table */
  delete(offset: number): void {
    const page = this.#pageOf(offset)!
    page.values[offset % PAGE_OFFSETS] = undefined
    this.#size--
    if (--page.size > 0) return
    this.#pages.delete(page.number)
    this.#last = undefined
  }

  /** All values, in no particular order. */
  values(): V[] {
    return [...this.#pages.values()].flatMap(({ values }) => values.filter(value => value !== undefined))
  }

  #pageOf(offset: number): Page<V> | undefined {
    const number = Math.floor(offset / PAGE_OFFSETS)
    if (this.#last?.number !== number) this.#last = this.#pages.get(number)
    return this.#last
  }
}
