/** A number of worker processes. One that is killed is replaced, as a supervisor does. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { waitFor } from '../../../packages/testkit/src/index.ts'
import type { OrderEvent, WorkerSettings } from './topics.ts'

const PROGRAM = join(import.meta.dirname, 'worker-process.ts')
const NODE_OPTIONS = ['--conditions=millrace-source', '--disable-warning=ExperimentalWarning']
const READY_SHARE_MIN = 0.8

export interface PoolOptions extends Pick<WorkerSettings, 'gate' | 'appendsFirst'> {
  readonly size: number
  /** For the files of the workers. */
  readonly folder: string
  /** Variables that name the cluster. */
  readonly env: Readonly<Record<string, string>>
}

export class WorkerPool implements AsyncDisposable {
  /** Workers that have died of SIGKILL and were replaced. */
  kills = 0
  /** Workers that have ended in another way. None should. */
  readonly failures: string[] = []
  readonly #options: PoolOptions
  readonly #logs: string[] = []
  readonly #running = new Set<ChildProcess>()
  /** Those that have joined their groups. */
  readonly #ready = new Set<ChildProcess>()
  #isOver = false

  constructor(options: PoolOptions) {
    this.#options = options
  }

  /** Resolves when all have joined their groups. */
  async start(): Promise<void> {
    // One by one: the first one fills the cache of compiled code for the others.
    for (let count = 1; count <= this.#options.size; count++) {
      this.#startOne()
      await waitFor(() => this.#ready.size === count, { what: `worker ${count} to join`, timeoutMs: 60_000 })
    }
  }

  /** Kills any of the workers, at once or during its next acknowledgement. */
  killOne(): void {
    // On a busy machine, kills would otherwise outrun the starts, and no work would be done.
    if (this.#ready.size < this.#options.size * READY_SHARE_MIN) return
    const child = [...this.#ready][Math.floor(Math.random() * this.#ready.size)]
    child?.kill(Math.random() < 0.5 ? 'SIGKILL' : 'SIGUSR2')
  }

  /** What all workers have written so far. */
  events(): readonly OrderEvent[] {
    // The last line of a killed process may be cut off.
    const lines = this.#logs.flatMap(log => readFileSync(log, 'utf8').split('\n').slice(0, -1))
    return lines.map(line => JSON.parse(line) as OrderEvent)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true
    const ended = Array.from(this.#running, child => once(child, 'exit'))
    for (const child of this.#running) child.kill('SIGKILL')
    await Promise.all(ended)
  }

  #startOne(): void {
    const { folder, env, gate, appendsFirst } = this.#options
    const name = `worker-${this.#logs.length}`
    const settings: WorkerSettings = { name, log: join(folder, name), gate, appendsFirst }
    writeFileSync(settings.log, '')
    this.#logs.push(settings.log)
    const child = spawn(process.execPath, [...NODE_OPTIONS, PROGRAM, JSON.stringify(settings)], {
      env: { NODE_COMPILE_CACHE: join(folder, 'compile-cache'), ...process.env, ...env },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.#running.add(child)
    child.stdout.once('data', () => this.#running.has(child) && this.#ready.add(child))
    child.once('exit', (code, signal) => {
      this.#running.delete(child)
      this.#ready.delete(child)
      if (this.#isOver) return
      if (signal === 'SIGKILL') this.kills++
      else this.failures.push(`${name} has ended with ${code ?? signal}`)
      this.#startOne()
    })
  }
}
