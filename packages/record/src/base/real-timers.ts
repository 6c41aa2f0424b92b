/**
 * The process's timers and clocks, captured when this module loads. Applications replace the global ones in tests
 * (`vi.useFakeTimers()`, `jest.useFakeTimers()`), while Millrace must continue to work in the same process.
 *
 * These timers accept any delay, including `Infinity`. Native timers fire immediately for a delay above 24.8 days:
 * https://nodejs.org/api/timers.html#settimeoutcallback-delay-args
 */
const { setTimeout: startTimeout, setInterval: startInterval, clearInterval: stopInterval } = globalThis

/** A timer handle: an object in Node, a number in browsers. */
type Timer = ReturnType<typeof globalThis.setTimeout>

/** The longest delay that a native timer accepts. */
export const TIMER_MS_MAX = 0x7fff_ffff

export function setTimeout(run: () => void, delayMs = 0): Timer {
  if (!(delayMs > TIMER_MS_MAX)) return startTimeout(run, delayMs)
  const timer = startLongInterval(() => {
    stopInterval(timer)
    run()
  }, delayMs)
  return timer
}

export function setInterval(run: () => void, periodMs: number): Timer {
  return periodMs > TIMER_MS_MAX ? startLongInterval(run, periodMs) : startInterval(run, periodMs)
}

/**
 * Runs an interval that is too long for a native timer, by counting equal shorter ticks. It remains a single timer,
 * which can be cleared at any time.
 */
function startLongInterval(run: () => void, periodMs: number): Timer {
  const parts = Math.ceil(periodMs / TIMER_MS_MAX)
  const partMs = Number.isFinite(periodMs) ? Math.floor(periodMs / parts) : TIMER_MS_MAX
  let left = parts
  return startInterval(() => {
    left--
    if (left > 0) return
    left = parts
    run()
  }, partMs)
}

/** Resolves after `ms`, or as soon as the signal fires. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted) return Promise.resolve()
  return new Promise(resolve => {
    const end = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', end)
      resolve()
    }
    const timer = setTimeout(end, ms)
    signal?.addEventListener('abort', end, { once: true })
  })
}

/** Yields to the event loop. */
export function nextTurn(): Promise<void> {
  return new Promise(resolve => {
    if (setImmediate === undefined) setTimeout(resolve)
    else setImmediate(resolve)
  })
}

export const clearTimeout: typeof globalThis.clearTimeout = globalThis.clearTimeout
export const clearInterval: typeof globalThis.clearInterval = globalThis.clearInterval
export const queueMicrotask: typeof globalThis.queueMicrotask = globalThis.queueMicrotask
/** The native `setImmediate`, which is undefined in browsers. */
export const setImmediate: typeof globalThis.setImmediate = globalThis.setImmediate
export const clearImmediate: typeof globalThis.clearImmediate = globalThis.clearImmediate
/** The native `performance` object, exposing only its clock. */
export const performance: { now(): number } = globalThis.performance
/** Wall clock, milliseconds since 1970. */
export const wallMs: () => number = Date.now
