/** Work that yields about every millisecond, so that its caller can pause for other tasks. */
export type Steps<T> = Generator<void, T, void>

/** Runs an incremental computation to its end synchronously. */
export function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/**
 * Called between two slices of a long computation, which resumes when the returned promise resolves, or immediately if
 * there is none.
 */
export type Pause = () => Promise<void> | undefined

/** Runs an incremental computation, pausing whenever it yields. Returns synchronously if it never yields. */
export function inSteps<T>(steps: Steps<T>, pause: Pause): T | Promise<T> {
  const first = steps.next()
  return first.done === true ? first.value : laterSteps(steps, pause)
}

async function laterSteps<T>(steps: Steps<T>, pause: Pause): Promise<T> {
  for (;;) {
    await pause()
    const step = steps.next()
    if (step.done === true) return step.value
  }
}
