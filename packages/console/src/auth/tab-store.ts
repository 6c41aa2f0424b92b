/** Values of this tab. They are gone when the tab is closed, and a console at another path of this host has its own. */

export class TabStore<T> {
  readonly #key: string

  constructor(name: string) {
    this.#key = tabKey(name)
  }

  read(): T | undefined {
    const text = sessionStorage.getItem(this.#key)
    return text === null ? undefined : (JSON.parse(text) as T)
  }

  /** Undefined removes the value. */
  write(value: T | undefined): void {
    if (value === undefined) sessionStorage.removeItem(this.#key)
    else sessionStorage.setItem(this.#key, JSON.stringify(value))
  }

  /** Reads and removes. */
  take(): T | undefined {
    const value = this.read()
    this.write(undefined)
    return value
  }
}

export function tabKey(name: string): string {
  return `millrace-${name} ${location.pathname}`
}
