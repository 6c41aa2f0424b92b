/** Runs long work that is written as a generator: it yields wherever other tasks may get their turn, or a promise to wait for. */

/** Returns a promise if other tasks get their turn first. It may throw or reject, which ends the work. */
export type GiveWay = () => Promise<void> | undefined

type Work<T> = Generator<Promise<void> | undefined, T>

/**
 * Passes on the result, or what was thrown, in the same tick as the last step. Without a pause that is before this function
 * returns, so appends keep their order.
 */
export async function runInPieces<T>(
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

/** As {@link runInPieces}, with the result as a promise. */
export function resultInPieces<T>(steps: Work<T>, giveWay: GiveWay): Promise<T> {
  return new Promise((resolve, reject) => void runInPieces(steps, giveWay, resolve, reject))
}
