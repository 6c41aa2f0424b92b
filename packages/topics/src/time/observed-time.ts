/**
 * The minimum age of a record: the time since its timestamp, minus time that was not observed to pass.
 *
 * When a clock jumps forward, it may have been wrong before the jump or be wrong after it. The same holds for a node
 * that starts without peers and finds a later time of day than the one at which it stopped. No record may be deleted
 * because of that, so each jump is remembered as a gap that does not count towards the age of older records. When the
 * clock is set back, the gap shrinks.
 *
 * The time in which a node was down counts as soon as another node confirms the time of day.
 */
import { isNear } from './cluster-time.ts'

/** A range of wall-clock time that was skipped between two clock readings. */
export interface Gap {
  readonly fromMs: number
  readonly toMs: number
}

/**
 * Above this number of recorded clock jumps, the two oldest are merged into one, together with the time between them.
 */
const GAPS_MAX = 64

export class ObservedTime {
  #gaps: Gap[]
  /** Time of day at which the node last ran before this start; undefined once another node has confirmed the time. */
  #downSinceMs: number | undefined
  /** Wall clock and uptime at the moment when they last diverged. */
  #wallMs: number
  #uptimeMs: number
  /** The last reading of the wall clock. */
  #latestMs: number

  /**
   * @param wallMs the current wall-clock time
   * @param uptimeMs the current reading of a clock that cannot be set
   * @param before the last value of {@link saved}; without it the wall clock is trusted
   */
  constructor(wallMs: number, uptimeMs: number, before?: { readonly wallMs: number; readonly gaps: readonly Gap[] }) {
    this.#gaps = [...(before?.gaps ?? [])]
    this.#wallMs = before?.wallMs ?? wallMs
    this.#uptimeMs = uptimeMs
    this.#latestMs = wallMs
    this.#downSinceMs = before?.wallMs
    this.pass(wallMs, uptimeMs, false)
  }

  /** The last clock reading and the clock jumps, to continue with after a restart. */
  get saved(): { readonly wallMs: number; readonly gaps: readonly Gap[] } {
    return { wallMs: this.#latestMs, gaps: this.#gaps }
  }

  /**
   * @param isConfirmed whether another node agrees with the time of day
   * @returns how far the time of day has jumped since the last reading, in milliseconds; negative when it went back
   */
  pass(wallMs: number, uptimeMs: number, isConfirmed: boolean): number {
    const expectedMs = this.#wallMs + (uptimeMs - this.#uptimeMs)
    this.#latestMs = wallMs
    // Small steps forward add up until they count as a jump.
    if (wallMs < expectedMs || !isNear(wallMs, expectedMs)) {
      if (wallMs < expectedMs) this.#setBack(expectedMs - wallMs)
      else this.#addGap({ fromMs: expectedMs, toMs: wallMs })
      this.#wallMs = wallMs
      this.#uptimeMs = uptimeMs
    }
    if (isConfirmed && this.#downSinceMs !== undefined) {
      const downSinceMs = this.#downSinceMs
      this.#gaps = this.#gaps.filter(({ fromMs }) => fromMs !== downSinceMs)
      this.#downSinceMs = undefined
    }
    return isNear(wallMs, expectedMs) ? 0 : wallMs - expectedMs
  }

  /** @returns milliseconds that were observed to pass since `timestamp`; negative for a timestamp in the future */
  ageMs(timestamp: number, wallMs: number): number {
    let ageMs = wallMs - timestamp
    for (const { fromMs, toMs } of this.#gaps) {
      ageMs -= Math.max(0, Math.min(toMs, wallMs) - Math.max(fromMs, timestamp))
    }
    return ageMs
  }

  #addGap(gap: Gap): void {
    this.#gaps.push(gap)
    if (this.#gaps.length <= GAPS_MAX) return
    const [first, second] = this.#gaps.splice(0, 2)
    this.#gaps.unshift({ fromMs: first!.fromMs, toMs: second!.toMs })
  }

  /**
   * Shrinks the most recently recorded forward jumps of the clock after it was set back, because it had been running
   * ahead.
   */
  #setBack(byMs: number): void {
    let remainingMs = byMs
    while (remainingMs > 0) {
      const last = this.#gaps.pop()
      if (last === undefined) return
      const takenMs = Math.min(remainingMs, last.toMs - last.fromMs)
      remainingMs -= takenMs
      const toMs = last.toMs - takenMs
      if (toMs > last.fromMs) this.#gaps.push({ fromMs: last.fromMs, toMs })
    }
  }
}
