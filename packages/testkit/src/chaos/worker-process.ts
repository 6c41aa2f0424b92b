/** One process of a worker pool, as the run sees it. Its program calls `joinRun`. */
import { type ChildProcess, fork } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { type Exit, waitFor } from '@millrace/cli'
import { machineMs, READY, type WorkerArgument } from './in-worker.ts'

const NODE_OPTIONS = ['--conditions=millrace-source', '--disable-warning=ExperimentalWarning']
const READY_TIMEOUT_MS = 60_000

export class WorkerProcess<Event> {
  readonly name: string
  readonly child: ChildProcess
  /** Resolves after the last message of the process has arrived. */
  readonly ended: Promise<Exit>
  readonly #eventFile: string
  #hasReportedReady = false
  #exit: Exit | undefined
  #killedMs: number | undefined

  constructor(program: string, argument: WorkerArgument<unknown>, env: NodeJS.ProcessEnv) {
    this.name = argument.name
    this.#eventFile = argument.eventFile
    writeFileSync(argument.eventFile, '')
    this.child = fork(program, [JSON.stringify(argument)], { execArgv: NODE_OPTIONS, env })
    this.child.on('message', message => {
      if (message === READY) this.#hasReportedReady = true
    })
    this.ended = new Promise(resolve => {
      this.child.once('close', (code, signal) => {
        this.#exit = { code, signal }
        resolve(this.#exit)
      })
    })
  }

  /** Undefined while the process runs. */
  get exit(): Exit | undefined {
    return this.#exit
  }

  /** Whether the process runs and has called `reportReady`. */
  get isReady(): boolean {
    return this.#hasReportedReady && this.#exit === undefined
  }

  /** The `machineMs` at which `kill` has ended the process; undefined if it has not. */
  get killedMs(): number | undefined {
    return this.#killedMs
  }

  /** @throws Error if the process ends first, or is not ready within a minute */
  async ready(): Promise<void> {
    const isDecided = (): boolean => this.isReady || this.#exit !== undefined
    await waitFor(isDecided, { what: `${this.name} to be ready`, timeoutMs: READY_TIMEOUT_MS })
    this.assertRunning()
  }

  /** Sends SIGKILL and waits for the end. @throws Error if the process has ended already */
  async kill(): Promise<void> {
    this.assertRunning()
    await this.stop('SIGKILL')
    this.#killedMs = machineMs()
  }

  /** Sends the signal if the process still runs, and waits for its end. */
  stop(signal: NodeJS.Signals): Promise<Exit> {
    this.child.kill(signal)
    return this.ended
  }

  /** The events that the process has recorded so far. */
  events(): Event[] {
    // The last line of a killed process may be cut off.
    const lines = readFileSync(this.#eventFile, 'utf8').split('\n').slice(0, -1)
    return lines.map(line => JSON.parse(line) as Event)
  }

  /** @throws Error that says how the process has ended */
  assertRunning(): void {
    if (this.#exit !== undefined) throw new Error(this.describeEnd())
  }

  describeEnd(): string {
    return `${this.name} has ended with ${this.#exit?.signal ?? `exit code ${this.#exit?.code}`}`
  }
}
