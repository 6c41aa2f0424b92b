import { Fifo } from './fifo.ts'

/** Limits the number of concurrent tasks. Waiting tasks run in FIFO order. */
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

  /** Number of running and waiting tasks. */
  get size(): number {
    return this.#max - this.#free + this.#waiting.length
  }

  /** Acquires a permit. The caller must call `release` once. */
  async take(): Promise<void> {
    if (this.#free > 0) this.#free--
    // `release` passes its permit directly to the next waiter, so that a newcomer cannot take it.
    else await new Promise<void>(resolve => this.#waiting.push(resolve))
  }

  release(): void {
    const next = this.#waiting.shift()
    if (next === undefined) this.#free++
    else next()
  }

  /** Runs a task with a permit, starting it synchronously if one is free. */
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
