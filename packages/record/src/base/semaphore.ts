import { Fifo } from './fifo.ts'

/** Lets a bounded number of tasks run at a time. The others wait, and go on in the order in which they came. */
export class Semaphore {
  #free: number
  readonly #max: number
  readonly #waiting = new Fifo<() => void>()

  constructor(max: number) {
    this.#max = max
    this.#free = max
  }

  /** Whether the next task would have to wait. */
  get isFull(): boolean {
    return this.#free === 0
  }

  /** Tasks that run, and those that wait. */
  get size(): number {
    return this.#max - this.#free + this.#waiting.length
  }

  /** Resolves when it is the caller's turn. The caller must call `release` once. */
  async take(): Promise<void> {
    if (this.#free > 0) this.#free--
    // Whoever ends passes the place on: nobody who comes meanwhile gets it.
    else await new Promise<void>(resolve => this.#waiting.push(resolve))
  }

  release(): void {
    const next = this.#waiting.shift()
    if (next === undefined) this.#free++
    else next()
  }

  /** Runs a task when it is its turn: at once where there is a place. */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.isFull) await this.take()
    else this.#free--
    try {
      return await task()
    } finally {
      this.release()
    }
  }
}
