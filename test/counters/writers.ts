/** The processes of writers, and the calls that they have reported. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { machineMs } from '../jobs/jobs.ts'
import type { Call, WriterSetup } from './counters.ts'

export interface WriterCounts {
  readonly processes: number
  readonly writersPerProcess: number
  readonly counters: number
}

/** How long the writers may get nowhere. */
const PATIENCE_MS = 120_000
const POLL_MS = 50

export class Writers implements Disposable {
  readonly calls: Call[] = []
  readonly #children: readonly ChildProcess[]
  readonly #writers: number
  /** Writers that have had an answer to an append. */
  readonly #answered = new Set<string>()
  /** For each partition, when the newest raise that it stored was called. */
  readonly #raisedAt = new Map<number, number>()
  #lastError = 'none'

  /** @param env says where the cluster is */
  constructor({ processes, writersPerProcess, counters }: WriterCounts, env: Readonly<Record<string, string>>) {
    this.#writers = processes * writersPerProcess
    this.#children = Array.from({ length: processes }, (_, at) => {
      const setup: WriterSetup = { first: at * writersPerProcess, writers: writersPerProcess, counters }
      return fork(join(import.meta.dirname, 'writer-process.ts'), [JSON.stringify(setup)], {
        execArgv: ['--conditions=millrace-source', '--disable-warning=ExperimentalWarning'],
        env: { ...process.env, ...env },
      }).on('message', calls => this.#take(calls as Call[]))
    })
  }

  /** Resolves when each writer has had an answer to an append. */
  warmUp(): Promise<void> {
    return this.#until(() => this.#answered.size === this.#writers, 'an answer for each writer')
  }

  /** Resolves when each partition has stored a raise that is called from now on. */
  progress(partitions: number): Promise<void> {
    const now = machineMs()
    const raised = (): number => [...this.#raisedAt.values()].filter(calledAt => calledAt > now).length
    return this.#until(() => raised() === partitions, 'a raise in each partition')
  }

  /** Lets each writer end its attempt. Afterwards `calls` is complete. */
  async stop(): Promise<void> {
    this.#assertRunning()
    const signal = AbortSignal.timeout(PATIENCE_MS)
    const end = async (child: ChildProcess): Promise<void> => {
      child.send('stop')
      // Unlike `exit`, this comes after the last message.
      await once(child, 'close', { signal })
      if (child.exitCode !== 0) throw endedError(child)
    }
    await Promise.all(this.#children.map(end))
  }

  [Symbol.dispose](): void {
    for (const child of this.#children) child.kill('SIGKILL')
  }

  #take(calls: readonly Call[]): void {
    for (const call of calls) {
      this.calls.push(call)
      if (call.type === 'failedRead') this.#lastError = `${call.code}: ${call.message}`
      if (call.type !== 'raise') continue
      const { result, writer, calledAt } = call
      if (result.outcome === 'stored')
        this.#raisedAt.set(result.partition, Math.max(calledAt, this.#raisedAt.get(result.partition) ?? 0))
      if (result.outcome === 'stored' || result.code === 'EXPECTATION_FAILED') this.#answered.add(writer)
      else this.#lastError = `${result.code}: ${result.message}`
    }
  }

  async #until(holds: () => boolean, what: string): Promise<void> {
    for (const endMs = machineMs() + PATIENCE_MS; !holds(); await sleep(POLL_MS)) {
      this.#assertRunning()
      if (machineMs() > endMs) throw new Error(`timed out waiting for ${what}; last error: ${this.#lastError}`)
    }
  }

  #assertRunning(): void {
    const ended = this.#children.find(({ exitCode, signalCode }) => exitCode !== null || signalCode !== null)
    if (ended !== undefined) throw endedError(ended)
  }
}

function endedError({ exitCode, signalCode }: ChildProcess): Error {
  return new Error(`a process of writers ended with ${signalCode ?? `exit code ${exitCode}`}`)
}
