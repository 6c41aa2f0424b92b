/**
 * The clock for all SDK timeouts. It counts only time in which the event loop could run: a long computation or a system
 * sleep counts as at most `PAUSE_MS`, because responses could not be read meanwhile. A timeout fires only after pending
 * input has been read.
 *
 * The whole process shares one clock, since it has one event loop.
 */
import { clearInterval, clearTimeout, performance, setInterval, setTimeout, wallMs } from '@millrace/record/real-timers'

const realMs = performance.now.bind(performance)
/** Runs a callback after Node has processed pending I/O. Browsers lack `setImmediate`, so they use a zero timeout. */
export const afterInput: (run: () => void) => void = globalThis.setImmediate ?? (run => setTimeout(run, 0))

/** The most that one event-loop pause counts towards a timeout. */
const PAUSE_MS = 1_000
/** Interval of the checks for event-loop pauses while a timeout is pending. */
const HEARTBEAT_MS = 250

/** Total event loop stall time, not counting the first `PAUSE_MS` of each stall. */
let pausedMs = 0
/** When the event loop was last seen running. */
let seenAt = 0
let heartbeat: ReturnType<typeof setInterval> | undefined
/** Number of pending timeouts, for which event-loop pauses must be detected. */
let waiting = 0

/** Milliseconds since an arbitrary origin, excluding long event-loop pauses. */
export function runningMs(): number {
  const now = realMs()
  if (heartbeat !== undefined) {
    if (now - seenAt > PAUSE_MS) pausedMs += now - seenAt - PAUSE_MS
    seenAt = now
  }
  return now - pausedMs
}

/** If the wall clock gains more than this on the monotonic clock, it was set or the machine was suspended. */
const SUSPENDED_MS = 100
let wallAheadMs = wallMs() - realMs()
let suspendedMs = 0

/**
 * Milliseconds since an arbitrary origin, including event-loop pauses and system sleep (which only the wall clock
 * shows). May run ahead of real time if the wall clock is set, but never lags.
 */
export function elapsedMs(): number {
  const now = realMs()
  const aheadMs = wallMs() - now
  const gainedMs = aheadMs - wallAheadMs
  if (gainedMs > SUSPENDED_MS) suspendedMs += gainedMs
  if (Math.abs(gainedMs) > SUSPENDED_MS) wallAheadMs = aheadMs
  return now + suspendedMs
}

/** A running timeout. */
export interface TimeLimit {
  /** Cancels the timeout, unless it has already fired. */
  cancel(): void
}

export interface TimeLimitOptions {
  /** Whether the pending timeout keeps a Node process alive. Default true. */
  readonly keepsAlive?: boolean
}

/** Calls `reached` after `ms`, not counting long event-loop pauses. */
export function timeLimit(ms: number, reached: () => void, { keepsAlive = true }: TimeLimitOptions = {}): TimeLimit {
  if (keepsAlive) startHeartbeat()
  const end = runningMs() + ms
  let isOpen = true
  let timer: ReturnType<typeof setTimeout>
  const close = (): void => {
    isOpen = false
    if (keepsAlive) waiting--
  }
  const wait = (leftMs: number): void => {
    // Wait in short steps: edge runtimes cancel the shared pause-detection timer when the request that started it ends.
    timer = setTimeout(() => afterInput(check), Math.ceil(keepsAlive ? Math.min(leftMs, PAUSE_MS) : leftMs))
    if (!keepsAlive) unref(timer)
  }
  const check = (): void => {
    if (!isOpen) return
    const leftMs = end - runningMs()
    if (leftMs > 0) {
      wait(leftMs)
    } else {
      close()
      reached()
    }
  }
  // Never fire synchronously, even for a zero timeout: the caller cannot cancel it yet.
  if (ms > 0) wait(ms)
  else afterInput(check)
  return {
    cancel() {
      if (!isOpen) return
      clearTimeout(timer)
      close()
    },
  }
}

/** Waits for the promise, or throws `late()` after `ms`. A timeout does not cancel the underlying work. */
export async function within<T>(ms: number, promise: Promise<T>, late: () => Error): Promise<T> {
  const { promise: isLate, reject } = Promise.withResolvers<never>()
  const limit = timeLimit(ms, () => reject(late()))
  try {
    return await Promise.race([promise, isLate])
  } finally {
    limit.cancel()
  }
}

function startHeartbeat(): void {
  waiting++
  if (heartbeat !== undefined) return
  seenAt = realMs()
  heartbeat = setInterval(() => {
    runningMs()
    if (waiting > 0) return
    clearInterval(heartbeat)
    heartbeat = undefined
  }, HEARTBEAT_MS)
  unref(heartbeat)
}

/** Browser timers are plain numbers and need no `unref`. */
export function unref(timer: ReturnType<typeof setTimeout>): void {
  if (typeof timer === 'object') timer.unref()
}
