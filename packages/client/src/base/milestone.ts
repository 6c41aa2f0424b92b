/** Promises such as `ready`, for which a program may wait or not. */

export type Milestone = PromiseWithResolvers<void>

/** Its rejection does not end the program: a caller that does not await it gets the error in another way. */
export function milestone(): Milestone {
  const made = Promise.withResolvers<void>()
  made.promise.catch(() => {})
  return made
}

/** A milestone of the latest subscription to an observable; before the first one, of that one. */
export class LatestMilestone {
  #latest = milestone()
  #isTaken = false

  get promise(): Promise<void> {
    return this.#latest.promise
  }

  /** For a subscription that begins. */
  take(): Milestone {
    if (this.#isTaken) this.#latest = milestone()
    this.#isTaken = true
    return this.#latest
  }
}
