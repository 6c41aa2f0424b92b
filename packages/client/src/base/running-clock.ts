/**
 * The clock of every time limit of the SDK. It counts the time in which the program could run: a long computation or a
 * laptop that slept counts as `PAUSE_MS` at most, since the program could not read answers that arrived meanwhile.
 * A limit is reached only after everything that has arrived was read.
 *
 * One clock serves the whole process, which has one event loop.
 */
import { clearInterval, clearTimeout, performance, setInterval, setTimeout, wallMs } from '@millrace/record/real-timers'

const realMs = performance.now.bind(performance)
/** In Node after everything that is there was read. Browsers have nothing like it, but no task waits for long there. */
export const afterInput: (run: () => void) => void = globalThis.setImmediate ?? (run => setTimeout(run, 0))

/** A longer pause of the program counts as this. */
const PAUSE_MS = 1_000
/** Interval of the checks for a pause, while a limit is open. */
const HEARTBEAT_MS = 250

/** Time in which the program could not run, beyond `PAUSE_MS` per pause. */
let pausedMs = 0
/** When the program last ran, updated by heartbeats. */
let seenAt = 0
let heartbeat: ReturnType<typeof setInterval> | undefined
/** Open time limits that need heartbeats. */
let waiting = 0

/** Milliseconds since an arbitrary origin. */
export function runningMs(): number {
  const now = realMs()
  if (heartbeat !== undefined) {
    if (now - seenAt > PAUSE_MS) pausedMs += now - seenAt - PAUSE_MS
    seenAt = now
  }
  return now - pausedMs
}

/** A wall clock that gains so much on the other one was set, or the machine was suspended. */
const SUSPENDED_MS = 100
let wallAheadMs = wallMs() - realMs()
let suspendedMs = 0

/**
 * Milliseconds since an arbitrary origin, as others see them: pauses of this program count, and so does the time in which
 * the machine was suspended, which only the wall clock shows. May run ahead where somebody sets that clock, and never lags.
 */
export function elapsedMs(): number {
  const now = realMs()
  const aheadMs = wallMs() - now
  const gainedMs = aheadMs - wallAheadMs
  if (gainedMs > SUSPENDED_MS) suspendedMs += gainedMs
  if (Math.abs(gainedMs) > SUSPENDED_MS) wallAheadMs = aheadMs
  return now + suspendedMs
}

/** A time limit that was started. */
export interface TimeLimit {
  /** Does nothing once the limit was reached. */
  cancel(): void
}

export interface TimeLimitOptions {
  /** Whether a process of Node stays alive until the limit is reached or cancelled. Default true. */
  readonly keepsAlive?: boolean
}

/** Calls `reached` after `ms` in which the program could run. */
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
    // In steps, since the heartbeat may be gone: at the edge, a timer ends with the request that has started it.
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
  // Never from within this call, however short the limit is: the caller has no way to cancel it yet.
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

/** What the promise gives; `late()` is thrown where that takes longer than `ms`. What is under way then goes on. */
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

/** Browsers have numbers for timers, and no process to end. */
function unref(timer: ReturnType<typeof setTimeout>): void {
  if (typeof timer === 'object') timer.unref()
}
