/** Writes the failures of one member's handlers to the console, at a bounded rate. It adds neither keys nor values, although an error may quote them. */
import { runningMs } from '../../../base/running-clock.ts'
import { warnOnce } from '../../../base/warning.ts'

interface Failed {
  readonly record: { readonly topic: string; readonly partition: number; readonly offset: number }
  readonly attempt: number
  readonly isLastAttempt?: boolean | undefined
}

const WINDOW_MS = 10_000
const FAILURES_MAX = 10

export class FailureLog {
  readonly #group: string
  #windowEndMs = Number.NEGATIVE_INFINITY
  /** Failures in the current window, including those that were not written. */
  #failures = 0

  constructor(group: string) {
    this.#group = group
  }

  write(error: unknown, { record: { topic, partition, offset }, attempt, isLastAttempt }: Failed): void {
    const keys = `millrace groups keys ${topic} ${this.#group}`
    const parking =
      isLastAttempt === true ? `, and is parked until a retry or drop (${keys} lists what waits behind it)` : ''
    const nowMs = runningMs()
    if (nowMs >= this.#windowEndMs) {
      if (this.#failures > FAILURES_MAX) this.#print(`${this.#failures - FAILURES_MAX} failures were not logged`)
      this.#windowEndMs = nowMs + WINDOW_MS
      this.#failures = 0
    }
    if (++this.#failures <= FAILURES_MAX)
      this.#print(`attempt ${attempt} of ${topic}/${partition} offset ${offset} has failed${parking}:`, error)
    else if (this.#failures === FAILURES_MAX + 1)
      this.#print(
        `further failures are not logged for ${Math.ceil((this.#windowEndMs - nowMs) / 1_000)} s; onFailure gets all`,
      )
  }

  #print(text: string, ...error: readonly unknown[]): void {
    const line = `millrace: group ${this.#group}: ${text}`
    try {
      // biome-ignore lint/suspicious/noConsole: a bug in a handler must show without any set-up.
      console.error(line, ...error)
    } catch {
      // An error that cannot be formatted must not stop the worker.
      warnOnce(`a failure in group ${this.#group} cannot be logged`)
    }
  }
}
