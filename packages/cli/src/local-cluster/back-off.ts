/** Exponential backoff for restarting a process. A long enough run resets it. */

const FIRST_MS = 500
const LAST_MS = 30_000
/** A process that ran this long counts as healthy, and resets the backoff. */
const HEALTHY_RUN_MS = 60_000

export class BackOff {
  private failures = 0

  /** Returns the restart delay in ms for a process that exited unexpectedly after `ranMs`. */
  next(ranMs: number): number {
    this.failures = ranMs >= HEALTHY_RUN_MS ? 1 : this.failures + 1
    return Math.min(LAST_MS, FIRST_MS * 2 ** (this.failures - 1))
  }
}
