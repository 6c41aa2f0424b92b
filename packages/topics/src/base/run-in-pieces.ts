/** Runs work that yields wherever others may get their turn. It may also yield a promise, to wait for that. */

/** Returns a promise where others get their turn first. */
export type GiveWay = () => Promise<void> | undefined

/** Passes on the result, or what was thrown. Does so before it returns, unless `giveWay` has asked for a pause. */
export async function runSteps<T>(
  steps: Generator<Promise<void> | undefined, T>,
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
