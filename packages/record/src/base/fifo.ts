/** Empty places at the front from which on they are removed, once they are half of all. */
const COMPACT_AT = 1_024

/** First in, first out, in constant time. Never keeps an item that was taken: it may hold megabytes. */
export class Fifo<T> {
  /** The places before `#head` are empty. */
  #items: (T | undefined)[] = []
  #head = 0

  get length(): number {
    return this.#items.length - this.#head
  }

  get first(): T | undefined {
    return this.#items[this.#head]
  }

  get last(): T | undefined {
    return this.#items.at(-1)
  }

  push(item: T): void {
    this.#items.push(item)
  }

  shift(): T | undefined {
    if (this.length === 0) return undefined
    const item = this.#items[this.#head]
    this.#items[this.#head++] = undefined
    if (this.#head >= COMPACT_AT && this.#head * 2 >= this.#items.length) {
      this.#items = this.#items.slice(this.#head)
      this.#head = 0
    }
    return item
  }

  clear(): void {
    this.#items = []
    this.#head = 0
  }

  /** @param index from the first item on */
  at(index: number): T | undefined {
    return this.#items[this.#head + index]
  }

  /** Puts an item before those that are after it. Most items come last, so it looks from the end. */
  insert(item: T, isAfter: (other: T) => boolean): void {
    let at = this.#items.length
    while (at > this.#head && isAfter(this.#items[at - 1]!)) at--
    this.#items.splice(at, 0, item)
  }
}

/** The last item that passes the test, which all items before it must pass as well. */
export function lastWhere<T>(fifo: Fifo<T>, passes: (item: T) => boolean): T | undefined {
  let from = 0
  for (let to = fifo.length; from < to; ) {
    const middle = (from + to) >>> 1
    if (passes(fifo.at(middle)!)) from = middle + 1
    else to = middle
  }
  return from === 0 ? undefined : fifo.at(from - 1)
}
