/**
 * Bounds the bytes of a client's unacknowledged appends. When the buffer is full, appends fail immediately; callers can
 * wait with `writable()`.
 */
import { Condition, invariants, MillraceError } from '@millrace/record'
import { cancelled } from '../base/cancellation.ts'

export class AppendBuffer {
  readonly #bytesMax: number
  #bytes = 0
  readonly #given = new Condition()

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /**
   * Checks the capacity without reserving it. An empty buffer accepts any size, since the caller already holds the
   * records.
   * @throws BUFFER_FULL
   */
  check(bytes: number): void {
    if (this.#bytes === 0 || this.#bytes + bytes <= this.#bytesMax) return
    const advice =
      bytes > this.#bytesMax / 2
        ? 'await flush(), or append fewer at a time'
        : 'await writable(), or append more slowly'
    throw new MillraceError(
      'BUFFER_FULL',
      `${this.#bytes} bytes wait to be acknowledged, and ${bytes} more are above bufferBytesMax (${this.#bytesMax}): ${advice}`,
      { details: { bufferBytesMax: this.#bytesMax, bufferedBytes: this.#bytes } },
    )
  }

  take(bytes: number): void {
    this.#bytes += bytes
  }

  give(bytes: number): void {
    this.#bytes -= bytes
    invariants?.check(this.#bytes >= 0, 'an append leaves the buffer once')
    this.#given.notify()
  }

  /**
   * Resolves once the buffer is at most half full, so that a waiting writer is not woken for every record.
   *
   * @throws CANCELLED
   */
  async writable(signal?: AbortSignal): Promise<void> {
    const hasCapacity = (): boolean => this.#bytes <= this.#bytesMax / 2
    // Other waiters may have refilled the buffer meanwhile.
    while (!hasCapacity()) {
      if (signal?.aborted) throw cancelled(signal)
      await this.#given.until(hasCapacity, { signal })
    }
  }
}
