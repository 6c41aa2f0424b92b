/**
 * A simulated process: it handles one event at a time, and each takes time. Code belongs to the process whose event has led to
 * it, also across promises and Node's native callbacks.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import type { RandomStream } from '../simulation/base/random-stream.ts'
import type { Host } from './host.ts'

/** The clock, event queue and digest that all processes share. */
export interface Scheduler {
  readonly nowUs: number
  at(timeUs: number, run: () => void): void
  /** Adds an event to the digest. */
  note(text: string): void
}

const running = new AsyncLocalStorage<WorldProcess | undefined>()

/** Undefined outside of the simulation. */
export function currentProcess(): WorldProcess | undefined {
  return running.getStore()
}

/** Runs code with Node's real functions. */
export function outside<T>(run: () => T): T {
  return running.run(undefined, run)
}

export class WorldProcess {
  readonly scheduler: Scheduler
  readonly host: Host
  readonly env: NodeJS.ProcessEnv
  readonly random: RandomStream
  /** Callbacks that close the sockets and files of the process when it ends. */
  readonly resources: Set<() => void> = new Set()
  hasEnded = false
  #isSuspended = false
  #busyUntilUs = 0
  #isWakeScheduled = false
  readonly #waiting: { readonly kind: string; readonly run: () => void }[] = []

  constructor(scheduler: Scheduler, host: Host, env: NodeJS.ProcessEnv, random: RandomStream) {
    this.scheduler = scheduler
    this.host = host
    this.env = env
    this.random = random
  }

  /** The time within the current event, which is ahead of the world's by what the event has computed. */
  get nowUs(): number {
    return Math.max(this.scheduler.nowUs, this.#busyUntilUs)
  }

  /** Occupies the process for a drawn time. @returns the time afterwards */
  compute(meanUs: number): number {
    this.#busyUntilUs = this.nowUs + this.random.exponential(meanUs)
    return this.#busyUntilUs
  }

  after(delayUs: number, kind: string, run: () => void): void {
    this.scheduler.at(this.nowUs + delayUs, () => this.deliver(kind, run))
  }

  /** Runs an event behind those that wait, or never if the process ends first. Only the scheduler's events may call it. */
  deliver(kind: string, run: () => void): void {
    if (this.hasEnded) return
    this.#waiting.push({ kind, run })
    this.#runNext()
  }

  /** Runs code of the process outside of any event, also after its end. */
  enter(run: () => void): void {
    running.run(this, run)
  }

  suspend(): void {
    this.#isSuspended = true
  }

  resume(): void {
    this.#isSuspended = false
    this.#scheduleWake()
  }

  end(): void {
    this.hasEnded = true
    this.#waiting.length = 0
    for (const release of this.resources) outside(release)
    this.resources.clear()
  }

  #runNext(): void {
    if (this.#isSuspended || this.#isWakeScheduled) return
    if (this.#busyUntilUs <= this.scheduler.nowUs) {
      const event = this.#waiting.shift()
      if (event === undefined) return
      this.scheduler.note(`${this.host.name} ${event.kind}`)
      this.compute(this.host.eventUs)
      this.#scheduleWake()
      this.enter(event.run)
    } else this.#scheduleWake()
  }

  #scheduleWake(): void {
    if (this.#isWakeScheduled || this.#waiting.length === 0) return
    this.#isWakeScheduled = true
    this.scheduler.at(this.nowUs, () => {
      this.#isWakeScheduled = false
      this.#runNext()
    })
  }
}
