/** A send queue that batches the items of one event loop iteration into one message. */
import { Fifo } from './fifo.ts'
import { nextTurn } from './real-timers.ts'

/** A batched message is full at this many items or bytes. */
const MESSAGE_ITEMS_MAX = 256
const MESSAGE_BYTES = 262_144

export class SendQueue<T> {
  readonly #items = new Fifo<{ readonly item: T; readonly bytes: number }>()
  #wake: (() => void) | undefined
  #isEnded = false

  add(item: T, bytes: number): void {
    this.#items.push({ item, bytes })
    this.#wake?.()
  }

  /** Ends the queue: `take` returns the remaining items, and then empty batches. */
  end(): void {
    this.#isEnded = true
    this.#wake?.()
  }

  /**
   * Waits for the next batch. One caller at a time.
   * @returns an empty array once the queue has ended and is drained
   */
  async take(): Promise<T[]> {
    if (this.#items.length === 0 && !this.#isEnded) {
      await new Promise<void>(resolve => {
        this.#wake = resolve
      })
      this.#wake = undefined
      await nextTurn()
    }
    const items: T[] = []
    for (let bytes = 0; this.#items.length > 0 && items.length < MESSAGE_ITEMS_MAX && bytes < MESSAGE_BYTES; ) {
      const next = this.#items.shift()!
      items.push(next.item)
      bytes += next.bytes
    }
    return items
  }
}
