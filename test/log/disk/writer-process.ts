/** A running writer.ts and its output so far. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const WRITER: string = new URL('./writer.ts', import.meta.url).pathname
const WAIT_MS = 60_000

/** The newest state that was acknowledged to a writer. */
export interface Acknowledged {
  readonly index: number
  readonly term: number
  readonly base: number
}

export const NOTHING_ACKNOWLEDGED: Acknowledged = { index: 1, term: 0, base: 1 }

export interface WriterOptions {
  readonly dir: string
  readonly before: Acknowledged
  readonly diskReserveBytes?: number
  readonly hasJournal?: boolean
  /** Number of turns before it stops cleanly. Default: unlimited. */
  readonly stopAfter?: number
  /**
   * The fault that `strace -e` injects into `fdatasync`. The process then has one thread in its pool, so that `when=`
   * counts calls predictably.
   */
  readonly inject?: string
}

export class WriterProcess {
  readonly lines: string[] = []
  acknowledged: Acknowledged
  readonly #history: { readonly atNs: number; readonly acknowledged: Acknowledged }[] = []
  /** The longest time between two acknowledgements. */
  longestGapMs = 0
  readonly #child: ChildProcess
  readonly #exit: Promise<unknown>
  #newestMs: number | undefined
  #running = true

  constructor(options: WriterOptions) {
    const { dir, before, diskReserveBytes = 0, stopAfter = 1_000_000, hasJournal = false, inject } = options
    this.acknowledged = before
    this.#history.push({ atNs: 0, acknowledged: before })
    const node = ['--conditions=millrace-source', WRITER, dir, ...[diskReserveBytes, stopAfter, hasJournal].map(String)]
    const strace = ['-f', '-qq', '-o', '/dev/null', '-e', 'trace=fdatasync', '-e', `inject=fdatasync:${inject}`]
    this.#child =
      inject === undefined
        ? spawn(process.execPath, node, { stdio: ['ignore', 'pipe', 'inherit'] })
        : spawn('strace', [...strace, process.execPath, ...node], {
            stdio: ['ignore', 'pipe', 'inherit'],
            env: { ...process.env, UV_THREADPOOL_SIZE: '1' },
          })
    this.#exit = once(this.#child, 'exit').then(() => {
      this.#running = false
    })
    createInterface({ input: this.#child.stdout! }).on('line', line => this.#take(line))
  }

  /** Waits for a line that starts with this text. @throws Error if the process ends before, or after a timeout */
  async waitForLine(start: string): Promise<string> {
    return this.#until(`a line "${start}"`, () => this.lines.find(line => line.startsWith(start)))
  }

  /** Waits for `count` more entries to be acknowledged. */
  async waitForEntries(count: number): Promise<void> {
    const goal = this.acknowledged.index + count
    await this.#until(`entry ${goal}`, () => (this.acknowledged.index >= goal ? 'reached' : undefined))
  }

  /** What had been acknowledged before a time on the clock of `process.hrtime`, in ns. */
  acknowledgedBefore(atNs: number): Acknowledged {
    return this.#history.findLast(entry => entry.atNs < atNs)!.acknowledged
  }

  /** Waits until the process ends without a signal from here. */
  async waitForEnd(): Promise<void> {
    await this.#until('its end', () => (this.#running ? undefined : 'ended'), true)
  }

  /** Kills the process with SIGKILL and waits for its end. */
  async kill(): Promise<void> {
    if (this.#running) this.#child.kill('SIGKILL')
    await this.#exit
  }

  #take(line: string): void {
    this.lines.push(line)
    if (!line.startsWith('acked ')) return
    const [, index, term, base, atNs] = line.split(' ').map(Number)
    this.acknowledged = { index: index!, term: Math.max(term!, this.acknowledged.term), base: base! }
    this.#history.push({ atNs: atNs!, acknowledged: this.acknowledged })
    const now = performance.now()
    if (this.#newestMs !== undefined) this.longestGapMs = Math.max(this.longestGapMs, now - this.#newestMs)
    this.#newestMs = now
  }

  async #until(what: string, reached: () => string | undefined, mayEnd = false): Promise<string> {
    const deadline = performance.now() + WAIT_MS
    for (;;) {
      const found = reached()
      if (found !== undefined) return found
      const output = this.lines.slice(-3).join(' | ')
      if (!this.#running && !mayEnd) throw new Error(`the writer ended before ${what}; its last output: ${output}`)
      if (performance.now() > deadline)
        throw new Error(`no ${what} within ${WAIT_MS / 1_000} s; its last output: ${output}`)
      await new Promise(resolve => setTimeout(resolve, 20))
    }
  }
}
