/**
 * Checks of internal invariants, and names of rare branches, for tests and simulations. Code states an invariant as
 * `invariants?.check(bytes >= 0, 'a budget is never negative')`. In production `invariants` is undefined, so not even
 * the condition is evaluated. A condition must have no side effects, and must hold for every input of a caller.
 *
 * A violation is reported and never thrown, so no `catch` can hide it, and the code goes on as it would in production.
 */

/**
 * Lets a simulation count and force rare branches. It finds them in the source, so each name must be a literal. Other
 * tests neither count nor force them.
 */
export interface RareBranches {
  /** The simulation may stall or kill the process here, or break its links. */
  reached(name: string): void
  /** Like `reached`, and the simulation may also delay the caller. Only for paths that are asynchronous already. */
  pause(name: string): Promise<void> | undefined
  /** Whether to take a path that is always correct, but rare in production. */
  sometimes(name: string): boolean
}

interface Invariants extends RareBranches {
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
export function watchInvariants(report: (broken: BrokenInvariant) => void, branches?: RareBranches): () => void {
  const before = invariants
  invariants = {
    reached: name => branches?.reached(name),
    pause: name => branches?.pause(name),
    sometimes: name => branches?.sometimes(name) ?? false,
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
