/** Items that wait to be sent. Those of one turn of the event loop share a message. */
import { Fifo } from './fifo.ts'
import { nextTurn } from './real-timers.ts'

/** A message is full at either of these. */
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

  /** `take` returns what is left, and then nothing. */
  end(): void {
    this.#isEnded = true
    this.#wake?.()
  }

  /** Only one call at a time. @returns the items of the next message; none after the end */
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
