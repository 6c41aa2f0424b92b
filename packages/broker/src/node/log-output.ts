/**
 * Writes log lines to a file descriptor, and never blocks or fails the node. Lines wait in a bounded buffer while a
 * pipe is full. Those that do not fit, or that a file refuses, are dropped and counted.
 *
 * Writes are synchronous, so that the lines before a crash are not lost. Pino's own destination sleeps while a pipe is
 * full, and retries a failed write indefinitely at exit.
 */
import { Fifo } from '@millrace/record'
import { performance, setTimeout } from '@millrace/record/real-timers'

const WAITING_BYTES_MAX = 1_048_576
const RETRY_MS = 50
/** How long an exiting process waits for the reader of a full pipe. */
const EXIT_WAIT_MS = 1_000
const NEWLINE = Buffer.from('\n')

export class LogOutput {
  dropped = 0
  /** Called after a successful write, if lines were dropped since the last call. */
  onResumed: ((lines: number) => void) | undefined
  readonly #write: (bytes: Uint8Array) => number
  readonly #waiting = new Fifo<Buffer>()
  #waitingBytes = 0
  /** The bytes of the first waiting line that are written. */
  #written = 0
  /** Whether the output ends in a part of a dropped line. */
  #isTorn = false
  #reported = 0
  #isRetrying = false

  /** @param write behaves like `writeSync` on a descriptor that does not block */
  constructor(write: (bytes: Uint8Array) => number) {
    this.#write = write
  }

  write(line: string): void {
    if (this.#waitingBytes >= WAITING_BYTES_MAX) this.dropped++
    else {
      const bytes = Buffer.from(line)
      this.#waiting.push(bytes)
      this.#waitingBytes += bytes.length
    }
    this.#flushOrRetry()
  }

  /** Blocks for a bounded time. Only for a process that exits. */
  flushAtExit(): void {
    const deadline = performance.now() + EXIT_WAIT_MS
    const sleeper = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
    while (!this.#flush() && performance.now() < deadline) Atomics.wait(sleeper, 0, 0, RETRY_MS)
  }

  #flushOrRetry(): void {
    if (this.#flush() || this.#isRetrying) return
    this.#isRetrying = true
    setTimeout(() => {
      this.#isRetrying = false
      this.#flushOrRetry()
    }, RETRY_MS).unref()
  }

  /** @returns false if lines still wait */
  #flush(): boolean {
    let hasFailed = false
    for (let line = this.#waiting.first; line !== undefined; line = this.#waiting.first) {
      try {
        if (this.#isTorn) this.#isTorn = this.#write(NEWLINE) === 0
        while (this.#written < line.length) this.#written += this.#write(line.subarray(this.#written))
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return false
        hasFailed = true
        this.dropped++
        this.#isTorn ||= this.#written > 0
      }
      this.#waitingBytes -= this.#waiting.shift()!.length
      this.#written = 0
    }
    const unreported = this.dropped - this.#reported
    if (hasFailed || unreported === 0) return true
    this.#reported = this.dropped
    this.onResumed?.(unreported)
    return true
  }
}
