/**
 * Arrival times of records whose timestamps lie in the future. Timestamps in a log never go back. So when a leader's
 * clock was ahead for a moment, all later records get a future timestamp until that time is reached. Meanwhile this
 * node records now and then how far the log has grown.
 *
 * A mark is correct on any replica, also on a copied one: everything below the offset had arrived by that time.
 */
export interface ArrivalMark {
  /** Every record below this offset had arrived by `atMs`. */
  readonly offset: number
  /** Wall-clock time by which this replica had all records below `offset`. */
  readonly atMs: number
}

/** Maximum recorded arrival times per partition. Beyond it every second one is dropped, which only costs precision. */
const MARKS_MAX = 256

export class ArrivalMarks {
  readonly #marks: ArrivalMark[]

  /** @param marks recorded arrival times, ascending in offset and time */
  constructor(marks: readonly ArrivalMark[] = []) {
    this.#marks = [...marks]
  }

  get all(): readonly ArrivalMark[] {
    return this.#marks
  }

  /**
   * Records that the log reaches up to `offset` now.
   * @returns whether an arrival time was added
   */
  note(offset: number, nowMs: number): boolean {
    // Drop arrival times in the future: a clock that was ahead recorded them, and their records have certainly arrived
    // by now.
    while ((this.#marks.at(-1)?.atMs ?? 0) > nowMs) this.#marks.pop()
    if ((this.#marks.at(-1)?.offset ?? -1) >= offset) return false
    this.#marks.push({ offset, atMs: nowMs })
    if (this.#marks.length > MARKS_MAX) {
      const kept = this.#marks.filter((_, i) => i % 2 === 0)
      this.#marks.splice(0, this.#marks.length, ...kept)
    }
    return true
  }

  /** Drops the arrival times of removed records below `offset`. */
  forgetBelow(offset: number): void {
    const gone = this.#marks.findIndex(mark => mark.offset > offset)
    this.#marks.splice(0, gone < 0 ? this.#marks.length : gone)
  }

  /** A time by which all records below `offset` had arrived; undefined if none was recorded. */
  arrivedBy(offset: number): number | undefined {
    return this.#marks.find(mark => mark.offset >= offset)?.atMs
  }

  /** The highest known offset below which every record arrived before `timeMs`. */
  reachedBefore(timeMs: number): number {
    return this.#marks.findLast(mark => mark.atMs < timeMs)?.offset ?? 0
  }
}
