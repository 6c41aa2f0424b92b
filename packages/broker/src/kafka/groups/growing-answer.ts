/** Counts an answer about groups while it is put together. It may be far larger than its request. */
import { nextTurn } from '@millrace/record/real-timers'
import type { Allowance, Hold } from '../../access/allowance.ts'

/** Smaller answers pass whatever the caller's readers hold: a member must not lose its place for them. */
const PASSING_BYTES = 262_144

export class GrowingAnswer {
  readonly #held: Allowance
  readonly #hold: Hold
  #bytes = 0

  constructor(held: Allowance) {
    this.#held = held
    this.#hold = held.count('answer', 0)
  }

  /** @returns false if there is no room: the client has to ask for this part again */
  add(bytes: number): boolean {
    if (this.#bytes + bytes > PASSING_BYTES && !this.#held.hasRoom('answer', bytes)) return false
    this.#bytes += bytes
    this.#hold.resize(this.#bytes)
    return true
  }

  /** The bytes count until the answer is encoded, and its connection counts it. */
  end(): void {
    void nextTurn().then(() => this.#hold.release())
  }
}
