/** Keeps the order of things that are prepared at the same time: each may go on when the one before it has. */
export class Turns {
  readonly #last = new Map<string, Promise<void>>()

  /** Must be called in the order that counts. The caller must end its turn, whatever happens. */
  take(name: string): { readonly before: Promise<void>; end(): void } {
    const before = this.#last.get(name) ?? Promise.resolve()
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#last.set(name, promise)
    const end = (): void => {
      if (this.#last.get(name) === promise) this.#last.delete(name)
      resolve()
    }
    return { before, end }
  }
}
