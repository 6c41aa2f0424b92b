/** Processes that run a worker of `worker-main.ts`, real or simulated. They end with their stage. */
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { Client, ConnectOptions } from '@millrace/client'
import type { Stage } from './stage.ts'

export const WORKER_MAIN = fileURLToPath(new URL('../worker-main.ts', import.meta.url))

/** A worker's access to its process and to the cluster. */
export interface WorkerContext<Event> {
  /** Unique among the workers of its kind. */
  readonly name: string
  readonly argument: string
  connect(options?: ConnectOptions): Client
  /** The event reaches the program even if the worker is killed next. */
  record(event: Event): void
  signalled(signal: NodeJS.Signals): Promise<void>
  /** Sends SIGKILL to the worker itself. */
  die(): void
}

export interface WorkerProcess<Event> {
  readonly name: string
  readonly child: ChildProcess
  readonly events: Event[]
  readonly ended: Promise<void>
  hasEnded: boolean
  /** When SIGKILL has ended it, by `machineMs`. */
  killedMs?: number
}

/** Milliseconds of a monotonic clock that all processes share, unlike that of `performance`. */
export function machineMs(): number {
  return Number(process.hrtime.bigint()) / 1_000_000
}

export class Workers<Event> {
  /** In the order of their starts, including those that have ended. */
  readonly all: WorkerProcess<Event>[] = []
  /** The workers that have ended by themselves. */
  readonly failures: string[] = []
  readonly #stage: Stage
  readonly #args: readonly [kind: string, argument: string]
  #isStopped = false

  /** Starts `count` workers, and replaces each one that is killed. */
  constructor(stage: Stage, kind: string, count: number, argument = '') {
    this.#stage = stage
    this.#args = [kind, argument]
    stage.resources.defer(() => this.stop('SIGKILL'))
    for (let started = 0; started < count; started++) this.#spawn()
  }

  get events(): Event[] {
    return this.all.flatMap(({ events }) => events)
  }

  /** Signals the oldest worker that has begun its work. @returns false if there is none */
  signalOldest(signal: NodeJS.Signals): boolean {
    return this.all.find(({ hasEnded, events }) => !hasEnded && events.length > 0)?.child.kill(signal) ?? false
  }

  /** Signals all workers, and waits for their ends. */
  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#isStopped = true
    for (const { child } of this.all) child.kill(signal)
    await Promise.all(this.all.map(({ ended }) => ended))
  }

  #spawn(): void {
    const name = `${this.#args[0]}-${this.all.length}`
    const env = { ...process.env, ...this.#stage.cluster.programEnv }
    const args = ['--conditions=millrace-source', WORKER_MAIN, name, ...this.#args]
    const child = spawn(process.execPath, args, { env, stdio: ['pipe', 'pipe', 'inherit'] })
    const { promise: ended, resolve } = Promise.withResolvers<void>()
    const worker: WorkerProcess<Event> = { name, child, events: [], ended, hasEnded: false }
    this.all.push(worker)
    createInterface(child.stdout).on('line', line => worker.events.push(JSON.parse(line)))
    child.once('close', (code, signal) => {
      worker.hasEnded = true
      if (signal === 'SIGKILL') worker.killedMs = machineMs()
      const isAsked = signal === 'SIGKILL' || (this.#isStopped && (code === 0 || signal === 'SIGTERM'))
      if (!isAsked) this.failures.push(`${name} has ended with ${signal ?? `exit code ${code}`}`)
      else if (!this.#isStopped) this.#spawn()
      resolve()
    })
  }
}
