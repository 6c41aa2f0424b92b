/** The processes that run one program against a cluster. Disposing of the pool kills them and removes their events. */
import { join } from 'node:path'
import type { ClusterUser } from '../cluster-user.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { WorkerProcess } from './worker-process.ts'

export interface PoolOptions<Settings> {
  /** The path of a module that calls `joinRun`. */
  readonly program: string
  readonly cluster: Pick<ClusterUser, 'programEnv'>
  /** The settings of each worker. Workers are numbered from 0 in the order of their starts. */
  readonly settings: (worker: number) => Settings
  /** Whether a worker that ends is replaced, as by a supervisor. Default: no. */
  readonly isSupervised?: boolean
}

export class WorkerPool<Settings, Event = never> implements AsyncDisposable {
  readonly #options: PoolOptions<Settings>
  readonly #folder = temporaryFolder('workers')
  readonly #workers: WorkerProcess<Event>[] = []
  #isStopped = false

  constructor(options: PoolOptions<Settings>) {
    this.#options = options
  }

  /** All workers in the order of their starts, including those that have ended. */
  get workers(): readonly WorkerProcess<Event>[] {
    return this.#workers
  }

  /** Starts one worker, and does not wait for it. */
  spawn(): WorkerProcess<Event> {
    const { program, cluster, settings, isSupervised = false } = this.#options
    const name = `worker-${this.#workers.length}`
    const argument = { name, eventFile: join(this.#folder.path, name), settings: settings(this.#workers.length) }
    const env = { NODE_COMPILE_CACHE: join(this.#folder.path, 'compile-cache'), ...process.env, ...cluster.programEnv }
    const worker = new WorkerProcess<Event>(program, argument, env)
    this.#workers.push(worker)
    worker.child.once('close', () => {
      if (isSupervised && !this.#isStopped) this.spawn()
    })
    return worker
  }

  /** Starts workers and waits until they are ready. They start in turn, since the first one fills the compile cache. */
  async start(count: number): Promise<void> {
    for (let started = 0; started < count; started++) await this.spawn().ready()
  }

  /** The events that all workers have recorded so far, worker by worker. */
  events(): Event[] {
    return this.#workers.flatMap(worker => worker.events())
  }

  /** Sends the signal to all running workers and waits for their ends. No worker is replaced from then on. */
  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#workers.map(worker => worker.stop(signal)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop('SIGKILL')
    this.#folder[Symbol.dispose]()
  }
}
