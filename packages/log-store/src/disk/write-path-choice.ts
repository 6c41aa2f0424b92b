/**
 * Decides whether large writes bypass the page cache or go through it, by measuring both.
 *
 * A write that bypasses the cache hands the disk the pages of this process, wherever they are in memory. If they are
 * scattered, a virtual disk may take several times as long for them as for the kernel's own pages, which are
 * contiguous. If memory is full, a write through the cache must wait until the kernel has evicted pages. See
 * docs/decisions/0008-how-rounds-are-written.md.
 *
 * Times are compared between series of writes that all take the same path. Single writes would say little: if several
 * processes use the disk, each write mostly waits for others.
 */

/** One timing of direct or buffered I/O covers at least this many writes, with at least this total duration. */
const SERIES_WRITES = 16
const SERIES_MS = 400
/**
 * Maximum number of timings of the preferred I/O mode (direct or buffered) between two trials of the other. The
 * interval starts at 1 and doubles while trials confirm the preference.
 */
const TRIAL_INTERVAL_MAX = 32
/** Minimum weight of the newest sample in the moving average that compares direct and buffered write times. */
const NEWEST_WEIGHT_MIN = 0.25
/** Clamps each ratio of write times, so that a single stall does not decide between direct and buffered I/O. */
const LOG_RATIO_MAX = Math.log(2)

export class WritePathChoice {
  /**
   * Whether writes currently use direct I/O, and whether that is the preferred mode. The two differ while the other
   * mode is being tried.
   */
  #isDirect = true
  #isDirectChosen = true
  #writes = 0
  #bytes = 0
  #ms = 0
  /**
   * Milliseconds per byte in the last timing of the preferred I/O mode (direct or buffered), and in the following trial
   * of the other.
   */
  #chosenBefore = 0
  #trial: number | undefined
  #trialInterval = 1
  #seriesSinceTrial = 0
  /** Moving average of log(direct write time / cached write time), and its sample count. */
  #averageLogRatio = 0
  #comparisons = 0

  /** Whether the next large write should bypass the page cache. */
  isDirectNext(): boolean {
    return this.#isDirect
  }

  /** Records a finished write. `isDirect`: at least its beginning bypassed the page cache. */
  record(isDirect: boolean, bytes: number, ms: number): void {
    // Ignore a write that did not use the I/O mode being measured: it started before the switch, or direct I/O was
    // unavailable.
    if (isDirect !== this.#isDirect) return
    this.#writes++
    this.#bytes += bytes
    this.#ms += ms
    if (this.#writes < SERIES_WRITES || this.#ms < SERIES_MS) return
    this.#endSeries(this.#ms / this.#bytes)
    this.#writes = 0
    this.#bytes = 0
    this.#ms = 0
  }

  #endSeries(msPerByte: number): void {
    if (this.#isDirect !== this.#isDirectChosen) {
      this.#trial = msPerByte
      this.#seriesSinceTrial = 0
    } else {
      if (this.#trial !== undefined) this.#compare(this.#trial, (this.#chosenBefore + msPerByte) / 2)
      this.#trial = undefined
      this.#chosenBefore = msPerByte
      this.#seriesSinceTrial++
    }
    const wasChosen = this.#isDirect === this.#isDirectChosen
    this.#isDirect =
      wasChosen && this.#seriesSinceTrial >= this.#trialInterval ? !this.#isDirectChosen : this.#isDirectChosen
  }

  /**
   * Chooses between direct and buffered I/O by comparing a trial of the unused mode with the writes before and after
   * it, which cancels out other load on the disk.
   */
  #compare(trial: number, chosen: number): void {
    const logRatio = this.#isDirectChosen ? Math.log(chosen / trial) : Math.log(trial / chosen)
    const limited = Math.min(LOG_RATIO_MAX, Math.max(-LOG_RATIO_MAX, logRatio))
    this.#averageLogRatio += (limited - this.#averageLogRatio) * Math.max(NEWEST_WEIGHT_MIN, 1 / ++this.#comparisons)
    const isDirect = this.#averageLogRatio <= 0
    this.#trialInterval = isDirect === this.#isDirectChosen ? Math.min(TRIAL_INTERVAL_MAX, this.#trialInterval * 2) : 1
    this.#isDirectChosen = isDirect
  }
}
