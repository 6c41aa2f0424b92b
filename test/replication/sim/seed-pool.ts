/** Runs seeds on several threads, one seed per thread at a time. `SIM_THREADS` sets their number; default: one per core. */
import { availableParallelism } from 'node:os'
import { Worker, type WorkerOptions } from 'node:worker_threads'
import type { SeedReport, SeedTask } from './seed-worker.ts'
import type { SmallRun, SmallSimulation } from './sources.ts'

/** Threads for the simulation of Raft groups. */
export function seedPool(env: NodeJS.ProcessEnv = process.env): SeedPool<SeedTask, SeedReport> {
  return new SeedPool(new URL('./seed-worker.ts', import.meta.url), { env })
}

/** Threads for the simulation of one mechanism. A task is a seed. */
export function smallSeedPool(
  simulation: SmallSimulation,
  env: NodeJS.ProcessEnv = process.env,
): SeedPool<number, SmallRun> {
  return new SeedPool(new URL('./small-seed-worker.ts', import.meta.url), { workerData: simulation, env })
}

export class SeedPool<Task, Report> {
  readonly #workers: readonly Worker[]

  /** @param program answers each message, a task, with one message, its report */
  constructor(program: URL, options: WorkerOptions) {
    const length = Math.max(1, Number(process.env.SIM_THREADS) || availableParallelism())
    this.#workers = Array.from({ length }, () => new Worker(program, options))
  }

  /**
   * Runs tasks until there are no more or `handle` returns false. In that case it does not wait for running tasks,
   * since a seed with a defect may take minutes.
   *
   * @param next returns the next task, or undefined if there is none
   * @param handle is called with each result; returns false to stop
   */
  async run(next: () => Task | undefined, handle: (report: Report) => boolean): Promise<void> {
    let isStopped = false
    const stopped = Promise.withResolvers<void>()
    const drain = async (worker: Worker): Promise<void> => {
      for (let task = next(); task !== undefined && !isStopped; task = next()) {
        const report = await runOn<Report>(worker, task)
        if (!isStopped && !handle(report)) {
          isStopped = true
          stopped.resolve()
        }
      }
    }
    await Promise.race([Promise.all(this.#workers.map(drain)), stopped.promise])
  }

  async close(): Promise<void> {
    await Promise.all(this.#workers.map(worker => worker.terminate()))
  }
}

function runOn<Report>(worker: Worker, task: unknown): Promise<Report> {
  return new Promise((resolve, reject) => {
    const settle = (finish: () => void) => {
      worker.off('message', onMessage)
      worker.off('error', onError)
      finish()
    }
    const onMessage = (report: Report) => settle(() => resolve(report))
    const onError = (error: Error) => settle(() => reject(error))
    worker.on('message', onMessage)
    worker.on('error', onError)
    worker.postMessage(task)
  })
}
