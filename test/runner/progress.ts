/** Prints the lines of a test run, and shows between them which suites are running. */

const TICK_MS = 1_000
/** Without a terminal, status lines are this far apart, or a quarter of the elapsed time if that is longer. */
const STATUS_PAUSE_MS = 20_000
const CLEAR_LINE = '\r\x1b[K'

export interface Output {
  readonly isTTY?: boolean
  readonly columns?: number
  write(text: string): unknown
}

export class Progress implements Disposable {
  readonly #output: Output
  /** The status text of each running suite. */
  readonly #running = new Map<string, string>()
  readonly #timer = setInterval(() => this.#showStatus(), TICK_MS)
  readonly #startedMs = performance.now()
  #nextStatusMs = STATUS_PAUSE_MS

  constructor(output: Output) {
    this.#output = output
  }

  update(suite: string, detail?: string): void {
    this.#running.set(suite, detail === undefined ? suite : `${suite} (${detail})`)
  }

  end(suite: string): void {
    this.#running.delete(suite)
  }

  print(line: string): void {
    this.#output.write(`${this.#output.isTTY ? CLEAR_LINE : ''}${line}\n`)
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer)
  }

  #showStatus(): void {
    const elapsedMs = performance.now() - this.#startedMs
    const status = `[${Math.round(elapsedMs / 1000)} s] running ${[...this.#running.values()].join(', ')}`
    // A status that wraps could not be overwritten.
    if (this.#output.isTTY) this.#output.write(CLEAR_LINE + status.slice(0, (this.#output.columns || 80) - 1))
    else if (elapsedMs >= this.#nextStatusMs) {
      this.print(status)
      this.#nextStatusMs = elapsedMs + Math.max(STATUS_PAUSE_MS, elapsedMs / 4)
    }
  }
}
