/** Orders operations that are prepared concurrently: each proceeds once its predecessor of the same name has ended. */
export class Sequencer {
  readonly #last = new Map<string, Promise<void>>()

  /** Queues an operation behind earlier ones with the same name. The caller must call `end` on every code path. */
  take(name: string): { readonly before: Promise<void>; end(): void } {
    const before = this.#last.get(name) ?? Promise.resolve()
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#last.set(name, promise)
    const end = (): void => {
      // Wait for the previous queued operation even if this one failed early, or the next one could overtake it.
      void before.then(() => {
        if (this.#last.get(name) === promise) this.#last.delete(name)
        resolve()
      })
    }
    return { before, end }
  }
}
