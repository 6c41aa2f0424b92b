/** Time as a node sees it; simulated in tests. */
export interface Clock {
  /** Wall clock, milliseconds since 1970. */
  wallMs(): number
  /** Monotonic clock, in milliseconds. */
  monotonicMs(): number
  /** Calls `run` once after `delayMs`, unless the timer is cancelled first. */
  setTimer(delayMs: number, run: () => void): { cancel(): void }
  /** Runs `run` after the pending I/O callbacks, like `setImmediate`. */
  nextTurn(run: () => void): void
}
