/** Promises, such as `ready`, that the application may await or ignore. */

export type Milestone = PromiseWithResolvers<void>

/** Creates a promise that never causes an unhandled rejection. Callers that ignore it receive the error another way. */
export function milestone(): Milestone {
  const made = Promise.withResolvers<void>()
  made.promise.catch(() => {})
  return made
}

/**
 * Holds a promise such as `ready` for an observable's latest subscription, or for the first one if it has not started
 * yet.
 */
export class LatestMilestone {
  #latest = milestone()
  #isTaken = false

  get promise(): Promise<void> {
    return this.#latest.promise
  }

  /** Returns the promise and resolvers for a new subscription. */
  take(): Milestone {
    if (this.#isTaken) this.#latest = milestone()
    this.#isTaken = true
    return this.#latest
  }
}
