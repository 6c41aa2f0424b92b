/** A timeout, interval or immediate of a simulated process, with the methods of Node's. */
import type { WorldProcess } from './world-process.ts'

const pending = new WeakMap<WorldProcess, Set<WorldTimer>>()

/** The number of timers that a process has set, and that have neither fired nor been cleared. */
export function timersOf(process: WorldProcess): number {
  return pending.get(process)?.size ?? 0
}

export class WorldTimer {
  readonly #process: WorldProcess
  readonly #pending: Set<WorldTimer>
  readonly #delayUs: number
  readonly #repeats: boolean
  /** Undefined once the timer is cleared, so that the queue of events does not keep the callback alive. */
  #run: (() => void) | undefined
  #dueUs = 0

  constructor(process: WorldProcess, delayUs: number, run: () => void, repeats = false) {
    this.#process = process
    this.#pending = pending.get(process) ?? new Set()
    pending.set(process, this.#pending)
    this.#delayUs = delayUs
    this.#run = run
    this.#repeats = repeats
    this.refresh()
  }

  refresh(): this {
    this.#dueUs = this.#process.nowUs + this.#delayUs
    if (this.#run === undefined || this.#pending.has(this)) return this
    this.#pending.add(this)
    this.#wait()
    return this
  }

  close(): void {
    this.#run = undefined
    this.#pending.delete(this)
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  hasRef(): boolean {
    return true
  }

  #wait(): void {
    const process = this.#process
    process.scheduler.at(this.#dueUs, () => {
      if (this.#isDue()) process.deliver('timer', () => this.#fire())
    })
  }

  /** A timer that was refreshed meanwhile waits again. */
  #isDue(): boolean {
    if (this.#run === undefined) return false
    if (this.#dueUs <= this.#process.scheduler.nowUs) return true
    this.#wait()
    return false
  }

  #fire(): void {
    if (!this.#isDue()) return
    this.#pending.delete(this)
    if (this.#repeats) this.refresh()
    this.#run?.()
  }
}
