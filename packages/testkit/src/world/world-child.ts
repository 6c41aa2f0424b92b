/** A child process in the simulation, with the part of `ChildProcess` that the testkit's clusters and workers use. */
import { EventEmitter } from 'node:events'
import { closeSync, openSync, writeSync } from 'node:fs'
import { PassThrough, type Writable } from 'node:stream'
import { worldOf } from './simulated-world.ts'
import type { WorldProcess } from './world-process.ts'

/** The part of `process` that a script may use, since the global one belongs to all simulated processes. */
export interface ProcessIo {
  readonly pid: number
  readonly stdout: Writable
  readonly stderr: Writable
  on(signal: NodeJS.Signals, listener: () => void): unknown
  /** Sends a signal to the process itself. */
  kill(pid: number, signal: NodeJS.Signals): unknown
}

export interface Script {
  host(args: readonly string[]): string
  /** @returns the exit code */
  main(args: readonly string[], io: ProcessIo): Promise<number>
}

/** The scripts that `spawn` can start in the simulation, by the path of their real entry point. */
export const scripts: Map<string, Script> = new Map()

const START_US = { min: 100_000, max: 600_000 }

export class WorldChild extends EventEmitter {
  readonly pid = 1
  readonly stdin: PassThrough = new PassThrough()
  readonly stdout: PassThrough = new PassThrough()
  readonly stderr: PassThrough = new PassThrough()
  readonly stdio: readonly never[] = []
  readonly #parent: WorldProcess
  readonly #process: WorldProcess
  readonly #signals = new EventEmitter()

  /** @param logFile a descriptor that gets the child's `stderr` */
  constructor(parent: WorldProcess, script: Script, args: readonly string[], env: NodeJS.ProcessEnv, logFile?: number) {
    super()
    const world = worldOf(parent)
    const process = world.spawn(world.host(script.host(args)), env)
    this.#parent = parent
    this.#process = process
    if (logFile !== undefined) this.#logTo(logFile)
    const io: ProcessIo = {
      pid: this.pid,
      stdout: this.stdout,
      stderr: this.stderr,
      on: (signal, listener) => this.#signals.on(signal, listener),
      kill: (_, signal) => this.#signal(process, signal),
    }
    parent.after(0, 'spawn', () => this.emit('spawn'))
    const run = async (): Promise<void> => {
      world.log(`starts: ${args.join(' ')}`)
      const code = await script.main(args, io)
      process.after(0, 'exit', () => this.#end(code, null))
    }
    const startUs = parent.nowUs + parent.random.between(START_US.min, START_US.max)
    world.at(startUs, () => process.deliver('start', () => void run()))
  }

  kill(signal: NodeJS.Signals = 'SIGTERM'): boolean {
    if (!this.#process.hasEnded) this.#signal(this.#parent, signal)
    return !this.#process.hasEnded
  }

  /** The parent closes its descriptor, so the child needs its own. */
  #logTo(inherited: number): void {
    const fd = openSync(`/dev/fd/${inherited}`, 'a')
    this.#process.resources.add(() => closeSync(fd))
    this.stderr.on('data', (bytes: Buffer) => this.#process.hasEnded || writeSync(fd, bytes))
  }

  #signal(sender: WorldProcess, signal: NodeJS.Signals): void {
    const process = this.#process
    worldOf(sender).log(`sends ${signal} to ${process.host.name}`)
    sender.scheduler.at(sender.nowUs, () => {
      if (signal === 'SIGSTOP') process.suspend()
      else if (signal === 'SIGCONT') process.resume()
      else if (this.#signals.listenerCount(signal) === 0) this.#end(null, signal)
      else process.deliver(signal, () => this.#signals.emit(signal))
    })
  }

  #end(code: number | null, signal: NodeJS.Signals | null): void {
    if (this.#process.hasEnded) return
    this.#process.end()
    this.#parent.after(0, 'child', () => {
      this.emit('exit', code, signal)
      this.emit('close', code, signal)
    })
  }
}
