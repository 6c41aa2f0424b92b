import { Fifo, firstWhere } from '@millrace/record'

/**
 * The deliverable offsets of one key lock, lowest first. Redeliveries have a separate list: when a member is lost,
 * thousands may be inserted in front of hundreds of thousands.
 */
export class PendingOffsets {
  readonly #inOrder = new Fifo<number>()
  #again: Fifo<number> | undefined

  get length(): number {
    return this.#inOrder.length + (this.#again?.length ?? 0)
  }

  get first(): number | undefined {
    return this.#next.first
  }

  shift(): number | undefined {
    return this.#next.shift()
  }

  get last(): number | undefined {
    return this.#inOrder.last ?? this.#again?.last
  }

  /** An offset about `count` after the first one, or the last. */
  ahead(count: number): number | undefined {
    return this.#inOrder.at(Math.min(count, this.#inOrder.length - 1)) ?? this.first
  }

  has(offset: number): boolean {
    return includes(this.#inOrder, offset) || (this.#again !== undefined && includes(this.#again, offset))
  }

  /** The offsets below `end`, ascending. */
  below(end: number): readonly number[] {
    const found: number[] = []
    for (const list of this.#again === undefined ? [this.#inOrder] : [this.#inOrder, this.#again])
      for (let i = 0; i < list.length && list.at(i)! < end; i++) found.push(list.at(i)!)
    return found.sort((a, b) => a - b)
  }

  /** Removes and returns the lowest offsets while they pass the test. Those that are not open are dropped on the way. */
  takeWhile(test: (offset: number) => boolean, isOpen: (offset: number) => boolean): readonly number[] {
    const taken: number[] = []
    for (let { first } = this; first !== undefined && (test(first) || !isOpen(first)); { first } = this) {
      this.shift()
      if (isOpen(first)) taken.push(first)
    }
    return taken
  }

  add(offset: number): void {
    if (offset > (this.#inOrder.last ?? -1)) {
      this.#inOrder.push(offset)
      return
    }
    this.#again ??= new Fifo()
    this.#again.insert(offset, other => other > offset)
  }

  /** Whichever of the two offset queues starts with the lower offset. */
  get #next(): Fifo<number> {
    const again = this.#again?.first
    return again !== undefined && again < (this.#inOrder.first ?? Number.POSITIVE_INFINITY)
      ? this.#again!
      : this.#inOrder
  }
}

function includes(ascending: Fifo<number>, offset: number): boolean {
  return ascending.at(firstWhere(0, ascending.length, i => ascending.at(i)! >= offset)) === offset
}
