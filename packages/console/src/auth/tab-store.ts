/** A value in `sessionStorage`. Consoles at different paths of one host use separate keys. */

export class TabStore<T> {
  readonly #key: string

  constructor(name: string) {
    this.#key = tabKey(name)
  }

  read(): T | undefined {
    const text = sessionStorage.getItem(this.#key)
    return text === null ? undefined : (JSON.parse(text) as T)
  }

  /** Stores a value in `sessionStorage`. Passing undefined removes it. */
  write(value: T | undefined): void {
    if (value === undefined) sessionStorage.removeItem(this.#key)
    else sessionStorage.setItem(this.#key, JSON.stringify(value))
  }

  take(): T | undefined {
    const value = this.read()
    this.write(undefined)
    return value
  }
}

export function tabKey(name: string): string {
  return `millrace-${name} ${location.pathname}`
}
