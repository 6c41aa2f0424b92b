/** A list of observers, which are called in the order in which they were added. */
export class Observers<Event> {
  readonly #observers = new Set<(event: Event) => void>()

  /** @returns a function that removes the observer */
  add(observer: (event: Event) => void): () => void {
    this.#observers.add(observer)
    return () => this.#observers.delete(observer)
  }

  notify(event: Event): void {
    for (const observer of this.#observers) observer(event)
  }

  clear(): void {
    this.#observers.clear()
  }
}
