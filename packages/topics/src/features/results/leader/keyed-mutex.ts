/** Serializes tasks with the same key. A task that need not wait starts synchronously. */
export class KeyedMutex {
  readonly #last = new Map<string, Promise<unknown>>()

  async run<T>(key: string, task: () => Promise<T>): Promise<T> {
    // The error of an earlier task belongs to its own caller.
    const result = this.#last.get(key)?.then(task, task) ?? task()
    this.#last.set(key, result)
    try {
      return await result
    } finally {
      if (this.#last.get(key) === result) this.#last.delete(key)
    }
  }
}
