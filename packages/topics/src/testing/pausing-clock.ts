import type { Clock } from '@millrace/raft-node'

/** Longer pauses of the process count as a pause of this length. */
const PAUSE_MS_MAX = 100

/**
 * A clock that stops while the process is paused. A busy machine pauses all nodes of this process at once. With a real
 * clock, each node would take that for its own fault and give its leaderships away.
 */
export function pausingClock(): Clock {
  let readMs = performance.now()
  let nowMs = readMs
  return {
    wallMs: () => Date.now(),
    monotonicMs() {
      const realMs = performance.now()
      nowMs += Math.min(realMs - readMs, PAUSE_MS_MAX)
      readMs = realMs
      return nowMs
    },
    setTimer(delayMs, run) {
      const timer = setTimeout(run, delayMs)
      return { cancel: () => clearTimeout(timer) }
    },
    nextTurn: run => void setImmediate(run),
  }
}
