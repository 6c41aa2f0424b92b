/**
 * Time-slices long computations so that heartbeats and other calls can run. All computations of the process share one
 * slice per event loop iteration, so a hundred large calls block the loop no longer than one does.
 *
 *     for (const name of names) {
 *       await yieldIfDue()
 *       // work that takes well under a millisecond
 *     }
 */
import { nextTurn, performance, queueMicrotask } from '@millrace/record/real-timers'

const SLICE_MS = 8

/** End of the current time slice. Undefined while no long computation runs. */
let sliceEndMs: number | undefined
const waiting = new Set<() => void>()

/**
 * @returns undefined while the current time slice lasts; otherwise a promise that resolves in a later slice, in FIFO
 * order
 */
export function yieldIfDue(): Promise<void> | undefined {
  if (sliceEndMs === undefined) return beginSlice()
  return performance.now() < sliceEndMs ? undefined : new Promise(resolve => waiting.add(resolve))
}

function beginSlice(): undefined {
  sliceEndMs = performance.now() + SLICE_MS
  void nextTurn().then(endSlice)
}

function endSlice(): void {
  sliceEndMs = undefined
  if (waiting.size === 0) return
  beginSlice()
  wakeNext()
}

/**
 * Resumes waiters one by one while the time slice lasts, so that short tasks do not each need an event loop iteration.
 */
function wakeNext(): void {
  const [next] = waiting
  if (next === undefined) return
  waiting.delete(next)
  next()
  // A `nextTick` queued from a microtask runs after all microtasks, when the resumed task has finished or is waiting
  // again.
  queueMicrotask(() =>
    process.nextTick(() => {
      if (sliceEndMs !== undefined && performance.now() < sliceEndMs) wakeNext()
    }),
  )
}
