import { Fifo } from '@millrace/record'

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
