/**
 * Runs long work that is written as a generator. The generator yields wherever it may be paused, or yields a promise to
 * wait for.
 */

/** Returns a promise if the work should yield to the event loop first. Throwing or rejecting aborts the work. */
export type GiveWay = () => Promise<void> | undefined

type Work<T> = Generator<Promise<void> | undefined, T>

/**
 * Runs the generator `steps`, yielding to the event loop when due, and calls `ended` or `failed` in the tick in which
 * it finishes. A generator that never has to wait completes synchronously, so appends keep their order.
 */
export async function runInSlices<T>(
  steps: Work<T>,
  giveWay: GiveWay,
  ended: (result: T) => void,
  failed: (error: unknown) => void,
): Promise<void> {
  let step: IteratorResult<Promise<void> | undefined, T>
  try {
    for (step = steps.next(); step.done !== true; step = steps.next()) {
      const turn = step.value ?? giveWay()
      if (turn !== undefined) await turn
    }
  } catch (error) {
    return failed(error)
  }
  ended(step.value)
}

/** The promise form of {@link runInSlices}. */
export function resultInSlices<T>(steps: Work<T>, giveWay: GiveWay): Promise<T> {
  return new Promise((resolve, reject) => void runInSlices(steps, giveWay, resolve, reject))
}
