/** Names the calls of `AppendAll` that one caller makes to one deciding partition, so that each counts once. */
import { MillraceError } from '../base/errors.ts'
import { LIMITS } from '../base/limits.ts'

export class OpenCalls {
  readonly caller: Uint8Array = crypto.getRandomValues(new Uint8Array(16))
  /** In rising order. */
  readonly #open = new Set<number>()
  #next = 1

  /** No call with a lower number is sent again. */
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

  /** The call has its answer, or was given up. */
  end(number: number): void {
    this.#open.delete(number)
  }
}
