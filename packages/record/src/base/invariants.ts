/**
 * Checks of internal invariants, for tests and simulations. Code states one as
 * `invariants?.check(bytes >= 0, 'a budget is never negative')`. In production `invariants` is undefined, so not even
 * the condition is evaluated. A condition must have no side effects, and must hold for every input of a caller.
 *
 * A violation is reported and never thrown, so no `catch` can hide it, and the code goes on as it would in production.
 */

interface Invariants {
  /** @param found the values that help to explain a violation */
  check(holds: boolean, invariant: string, found?: object): void
}

/** The stack leads to the check. */
export interface BrokenInvariant extends Error {
  readonly invariant: string
}

/** Undefined unless a test has called {@link watchInvariants} in this thread. */
export let invariants: Invariants | undefined

/**
 * Switches the checks on in this thread.
 *
 * @param report gets each violation synchronously, instead of any earlier watcher. It must not throw
 * @returns restores the earlier watcher, if there was one
 */
export function watchInvariants(report: (broken: BrokenInvariant) => void): () => void {
  const before = invariants
  invariants = {
    check(holds, invariant, found) {
      if (holds) return
      const message = found === undefined ? invariant : `${invariant}: ${JSON.stringify(found)}`
      report(Object.assign(new Error(message), { name: 'BrokenInvariant', invariant }))
    },
  }
  return () => {
    invariants = before
  }
}
