/** The processes of writers, and the calls that they have reported. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { machineMs } from '../../packages/testkit/src/chaos/in-worker.ts'
import { WorkerPool } from '../../packages/testkit/src/chaos/index.ts'
import { type TestCluster, waitFor } from '../../packages/testkit/src/index.ts'
import type { Call, WriterSetup } from './counters.ts'

export interface WriterCounts {
  readonly processes: number
  readonly writersPerProcess: number
  readonly counters: number
}

/** How long the writers may get nowhere. */
const PATIENCE_MS = 120_000
const POLL_MS = 50

export class Writers implements AsyncDisposable {
  readonly calls: Call[] = []
  readonly #pool: WorkerPool<WriterSetup>
  readonly #writers: number
  /** Writers that have had an answer to an append. */
  readonly #answered = new Set<string>()
  /** For each partition, when the newest raise that it stored was called. */
  readonly #raisedAt = new Map<number, number>()
  #lastError = 'none'

  constructor({ processes, writersPerProcess, counters }: WriterCounts, cluster: TestCluster) {
    this.#writers = processes * writersPerProcess
    this.#pool = new WorkerPool({
      program: join(import.meta.dirname, 'writer-process.ts'),
      cluster,
      settings: at => ({ first: at * writersPerProcess, writers: writersPerProcess, counters }),
    })
    for (let at = 0; at < processes; at++) this.#pool.spawn().child.on('message', calls => this.#take(calls as Call[]))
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
    const { workers } = this.#pool
    for (const { child } of workers) child.send('stop')
    const haveEnded = (): boolean => workers.every(({ exit }) => exit !== undefined)
    await waitFor(haveEnded, { what: 'the writers to end', timeoutMs: PATIENCE_MS })
    for (const worker of workers) if (worker.exit?.code !== 0) throw new Error(worker.describeEnd())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#pool[Symbol.asyncDispose]()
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
    for (const worker of this.#pool.workers) worker.assertRunning()
  }
}
