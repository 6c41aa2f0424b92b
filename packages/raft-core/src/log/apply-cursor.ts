/**
 * Counts which committed entries are part of an apply task (`applying`) and which are applied (`applied`), and limits
 * the bytes in between. Invariant: applied ≤ applying ≤ commit.
 */
import type { LogIndex } from '../interface/ids.ts'

export class ApplyCursor {
  applied: LogIndex
  applying: LogIndex
  #bytes = 0
  #paused = false
  readonly #bytesMax: number

  constructor(applied: LogIndex, bytesMax: number) {
    this.applied = applied
    this.applying = applied
    this.#bytesMax = bytesMax
  }

  /** Whether new apply tasks must wait until outstanding entries have been applied. */
  get paused(): boolean {
    return this.#paused
  }

  /** Byte budget for the next apply task. A single entry of any size is always allowed. */
  get bytesLeft(): number {
    return Math.max(0, this.#bytesMax - this.#bytes)
  }

  /** Records an apply task that ends at `index`. Without the byte limit the task would have ended at `appliable`. */
  handedOut(index: LogIndex, bytes: number, appliable: LogIndex): void {
    this.applying = index
    this.#bytes += bytes
    // Pause applying if the byte limit is reached, or if it has cut this task short of the last appliable entry.
    this.#paused = this.#bytes >= this.#bytesMax || index < appliable
  }

  appliedTo(index: LogIndex, bytes: number): void {
    this.applied = Math.max(this.applied, index)
    this.applying = Math.max(this.applying, this.applied)
    this.#bytes = Math.max(0, this.#bytes - bytes)
    this.#paused = this.#bytes >= this.#bytesMax
  }
}
