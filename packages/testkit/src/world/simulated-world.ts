/** One run of the simulation: a clock, a queue of events, and the processes that own them. The seed determines all of it. */
import { createHash } from 'node:crypto'
import { inspect } from 'node:util'
import { EventQueue } from '../simulation/base/event-queue.ts'
import { RandomStream } from '../simulation/base/random-stream.ts'
import { Host } from './host.ts'
import { Links } from './links.ts'
import { Ports } from './ports.ts'
import { currentProcess, outside, type Scheduler, WorldProcess } from './world-process.ts'
import { timersOf } from './world-timer.ts'

export interface WorldOptions {
  /** Gets the log lines of all processes, in the order of their events. */
  readonly log?: ((line: string) => void) | undefined
  /** Gets everything that the digest covers. */
  readonly trace?: ((line: string) => void) | undefined
}

/** The wall clock at the start. It is in the past, because OpenSSL checks certificates by the real clock. */
export const START_MS: number = Date.UTC(2026, 0, 1)
/** A run that is not over after this simulated time hangs. */
const RUN_MINUTES_MAX = 30
const DISMANTLING_ROUNDS = 8
const NOTES_LENGTH_MAX = 65_536

const { setImmediate: nextRealTurn } = globalThis

export function worldOf({ scheduler }: WorldProcess): SimulatedWorld {
  return scheduler as SimulatedWorld
}

/** Undefined outside of the simulation. */
export function currentWorld(): SimulatedWorld | undefined {
  return currentProcess()?.scheduler as SimulatedWorld | undefined
}

export class SimulatedWorld implements Scheduler {
  readonly seed: number
  readonly links: Links
  readonly ports: Ports
  /** Errors that fail the run regardless of its result, such as an uncaught exception. */
  readonly faults: string[] = []
  /** The time in which all machines were suspended together. It counts for the time of day and the uptime, but not for timers. */
  suspendedMs = 0
  events = 0
  logLines = 0
  /** Once the run is over, the immediates that its processes have set since. */
  lastImmediates: (() => void)[] | undefined
  readonly #options: WorldOptions
  readonly #hosts = new Map<string, Host>()
  #processes: WorldProcess[] = []
  #spawned = 0
  readonly #queue = new EventQueue()
  readonly #hash = createHash('sha256')
  #notes = ''
  #realWork: Promise<unknown> | undefined

  constructor(seed: number, options: WorldOptions = {}) {
    this.seed = seed
    this.#options = options
    this.links = new Links(this, this.stream('links'))
    this.ports = new Ports(this.links)
  }

  get nowUs(): number {
    return this.#queue.nowUs
  }

  /** The numbers of timers, and of sockets and files, that the running processes hold. */
  get usage(): { readonly timers: number; readonly resources: number } {
    const running = this.#running
    return {
      timers: running.reduce((sum, process) => sum + timersOf(process), 0),
      resources: running.reduce((sum, { resources }) => sum + resources.size, 0),
    }
  }

  get #running(): WorldProcess[] {
    return this.#processes.filter(({ hasEnded }) => !hasEnded)
  }

  stream(name: string): RandomStream {
    return new RandomStream(this.seed, name)
  }

  /** Creates the host at its first use. The host `test` runs the first process. */
  host(name: string): Host {
    if (!this.#hosts.has(name)) this.#hosts.set(name, new Host(name))
    return this.#hosts.get(name)!
  }

  spawn(host: Host, env: NodeJS.ProcessEnv): WorldProcess {
    const process = new WorldProcess(this, host, { ...env }, this.stream(`process ${this.#spawned++}`))
    this.#processes = [...this.#running, process]
    return process
  }

  at(timeUs: number, run: () => void): void {
    this.#queue.at(timeUs, run)
  }

  note(text: string): void {
    this.events++
    this.#options.trace?.(`${this.nowUs} ${text}`)
    this.#notes += `${this.nowUs} ${text}\n`
    if (this.#notes.length < NOTES_LENGTH_MAX) return
    this.#hash.update(this.#notes)
    this.#notes = ''
  }

  /** Covers the time, host and kind of each event, and the checksum of each write to a log. */
  digest(): string {
    return this.#hash.copy().update(this.#notes).digest('hex').slice(0, 16)
  }

  /** Logs a line of the current process, behind the time of a clock without skew. */
  log(text: string): void {
    const { log } = this.#options
    if (log === undefined || currentProcess()?.hasEnded === true) return
    const time = new Date(START_MS + this.nowUs / 1_000).toISOString().slice(11, 23)
    const line = `${time} ${(currentProcess()?.host.name ?? '').padEnd(9)} ${text}`
    outside(() => log(line))
  }

  /** Fails the run, unless the current process has ended: what is left of it has no effect. */
  fail(what: string): void {
    const process = currentProcess()
    if (process?.hasEnded === true) return
    this.log(what)
    this.faults.push(`${process?.host.name ?? 'the simulation'}: ${what}`)
  }

  /** Runs real asynchronous work while nothing else happens, and gives its result to the current process as an event. */
  hold<T>(kind: string, work: () => Promise<T>): Promise<T> {
    const process = currentProcess()!
    return new Promise(resolve =>
      process.after(0, kind, () => {
        const result = outside(work)
        this.#realWork = Promise.allSettled([result]).then(() => process.after(0, 'done', () => resolve(result)))
      }),
    )
  }

  /** Runs `main` as the first process, and then ends all processes. */
  async run<T>(main: () => Promise<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const onError = (error: unknown): void => this.fail(`uncaught ${inspect(error)}`)
    process.on('uncaughtException', onError).on('unhandledRejection', onError)
    this.spawn(this.host('test'), process.env).after(0, 'start', () => main().then(resolve, reject))
    let isOver = false
    // Each event gets a turn of the real event loop, in which its promises and Node's native callbacks run.
    const turn = (): void => {
      if (isOver) return
      if (this.#realWork === undefined) nextRealTurn(turn)
      else return void this.#realWork.then(() => nextRealTurn(resume))
      if (!this.#step()) reject(new Error(`the run hangs: it has no event left within ${RUN_MINUTES_MAX} minutes`))
    }
    const resume = (): void => {
      this.#realWork = undefined
      turn()
    }
    nextRealTurn(turn)
    try {
      return await promise
    } finally {
      isOver = true
      await this.#dismantle()
      process.off('uncaughtException', onError).off('unhandledRejection', onError)
    }
  }

  /** Node keeps the sessions of open sockets alive, and with them the whole world. It closes them in a few immediates. */
  async #dismantle(): Promise<void> {
    for (const each of this.#processes) each.end()
    this.lastImmediates = []
    this.ports.destroySockets()
    for (let round = 0; round < DISMANTLING_ROUNDS; round++) {
      await new Promise(nextRealTurn)
      for (const run of this.lastImmediates.splice(0)) nextRealTurn(run)
    }
  }

  /** Runs the next event of a process. Packets and cleared timers need no turn of their own. @returns false if there is none */
  #step(): boolean {
    for (const before = this.events; this.events === before; )
      if (!this.#queue.runNext(RUN_MINUTES_MAX * 60e6)) return false
    return true
  }
}
