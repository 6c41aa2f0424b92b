/** Orders operations that are prepared concurrently: each proceeds once its predecessor of the same name has ended. */
export class Sequencer {
  readonly #last = new Map<string, Promise<void>>()

  /** Joins the named queue, in call order. The caller must call `end` on every path. */
  take(name: string): { readonly before: Promise<void>; end(): void } {
    const before = this.#last.get(name) ?? Promise.resolve()
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#last.set(name, promise)
    const end = (): void => {
      // An operation that fails while it prepares must not let its successor overtake its predecessor.
      void before.then(() => {
        if (this.#last.get(name) === promise) this.#last.delete(name)
        resolve()
      })
    }
    return { before, end }
  }
}
