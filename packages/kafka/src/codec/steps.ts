/** Work that yields about every millisecond, so that its caller can pause for other tasks. */
export type Steps<T> = Generator<void, T, void>

/** Runs all steps synchronously. */
export function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** Called between two steps. The work resumes when the returned promise resolves, or immediately if there is none. */
export type Pause = () => Promise<void> | undefined

/** Runs the steps with pauses between them. Returns synchronously if there is only one step. */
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
