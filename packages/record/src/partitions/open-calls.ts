/** Numbers one caller's `AppendAll` calls to one coordinating partition, so that retries are deduplicated. */
import { MillraceError } from '../base/errors.ts'
import { LIMITS } from '../base/limits.ts'

export class OpenCalls {
  readonly caller: Uint8Array = crypto.getRandomValues(new Uint8Array(16))
  /** Sequence numbers of the pending `appendAll` calls, in ascending order. */
  readonly #open = new Set<number>()
  #next = 1

  /** The lowest sequence number of an `appendAll` call that may still be retried. */
  get openFrom(): number {
    return this.#open.values().next().value ?? this.#next
  }

  /** Whether the oldest pending `appendAll` call has to end before another one begins. */
  get isFull(): boolean {
    return this.#next - this.openFrom >= LIMITS.openCallsMax
  }

  /**
   * Registers an `appendAll` call.
   * @returns its sequence number
   * @throws THROTTLED if the oldest pending call must end first
   */
  begin(): number {
    if (this.isFull)
      throw new MillraceError(
        'THROTTLED',
        `a call is still open after ${LIMITS.openCallsMax} later ones (openCallsMax)`,
      )
    this.#open.add(this.#next)
    return this.#next++
  }

  /** Marks an `appendAll` call as completed or abandoned. */
  end(number: number): void {
    this.#open.delete(number)
  }
}
