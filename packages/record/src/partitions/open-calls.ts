/** Numbers one caller's `AppendAll` calls to one coordinating partition, so that retries are deduplicated. */
import { MillraceError } from '../base/errors.ts'
import { LIMITS } from '../base/limits.ts'

export class OpenCalls {
  readonly caller: Uint8Array = crypto.getRandomValues(new Uint8Array(16))
  /** Numbers of the pending calls, in ascending order. */
  readonly #open = new Set<number>()
  #next = 1

  /** The lowest call number that may still be retried. */
  get openFrom(): number {
    return this.#open.values().next().value ?? this.#next
  }

  /** Whether the oldest call has to end before another one begins. */
  get isFull(): boolean {
    return this.#next - this.openFrom >= LIMITS.openCallsMax
  }

  /** @returns the number of a new call. @throws THROTTLED while {@link isFull} */
  begin(): number {
    if (this.isFull)
      throw new MillraceError(
        'THROTTLED',
        `a call is still open after ${LIMITS.openCallsMax} later ones (openCallsMax)`,
      )
    this.#open.add(this.#next)
    return this.#next++
  }

  /** Marks a call as completed or abandoned. */
  end(number: number): void {
    this.#open.delete(number)
  }
}
