/**
 * Handles errors of the disk. A write that lacks space waits until there is some. Every other error on the way to
 * durability is fatal: it is reported once, and nothing is acknowledged any more.
 *
 * A failed fdatasync is never repeated, because the kernel may have dropped the pages and report the next call as
 * successful.
 */
import { asError, LogError } from '../contract/log-error.ts'
import type { Clock } from '../disk/clock.ts'
import { errnoOf, lacksSpace, spaceLack } from '../disk/disk.ts'
import type { FlushScheduler, FlushTask } from './flush-scheduler.ts'
import type { SpaceWatch } from './space-watch.ts'

const BACKOFF_MIN_MS = 50
const BACKOFF_MAX_MS = 1_000

export interface SyncStats {
  fsyncs: number
  fsyncMsTotal: number
}

export class StorageFaults {
  readonly syncStats: SyncStats = { fsyncs: 0, fsyncMsTotal: 0 }
  readonly #clock: Clock
  readonly #scheduler: FlushScheduler
  readonly #space: SpaceWatch
  readonly #onFatal: (error: LogError) => void
  readonly #onProblem: (error: Error) => void
  readonly #halt: { readonly promise: Promise<void>; readonly resolve: () => void } = Promise.withResolvers<void>()
  #error: LogError | null = null
  #halted = false
  #waitsForSpace = true

  constructor(
    clock: Clock,
    scheduler: FlushScheduler,
    space: SpaceWatch,
    onFatal: (error: LogError) => void,
    onProblem: (error: Error) => void,
  ) {
    this.#clock = clock
    this.#scheduler = scheduler
    this.#space = space
    this.#onFatal = onFatal
    this.#onProblem = onProblem
  }

  /**
   * Whether the log store has stopped, for example after a fatal disk error, so that no write may be acknowledged any
   * more.
   */
  get halted(): boolean {
    return this.#halted
  }

  /** Whether free space is above the reserve. */
  get hasReserve(): boolean {
    return this.#space.acceptsAppends
  }

  /** From now on, writes fail for lack of space instead of waiting. */
  stopWaiting(): void {
    this.#waitsForSpace = false
  }

  /** Reports a fatal error. Later errors are ignored as consequences of the first. */
  raise(error: LogError): void {
    if (this.#halted) return
    this.#error = error
    this.#stop()
    this.#onFatal(error)
  }

  /** Waits for `work` or for a fatal error, after which `work` may never end. */
  async orHalted(work: Promise<unknown>): Promise<void> {
    await Promise.race([work, this.#halt.promise])
  }

  /**
   * Awaits `work`.
   * @throws the store's fatal error if the store halts first
   */
  async unlessHalted<T>(work: Promise<T>): Promise<T> {
    const halted = this.#halt.promise.then(() => {
      throw this.#error ?? new LogError('CLOSED', 'the log store is closed; it gave up waiting for space')
    })
    return Promise.race([work, halted])
  }

  /**
   * Retries `write` while the disk is full, letting another flush run during the backoff. `write` must be idempotent.
   *
   * @returns whether the write succeeded; if not, the store is halted or closing, or the flush task is abandoned
   */
  async retryOutOfSpace(task: FlushTask, path: string, write: () => Promise<void>): Promise<boolean> {
    return this.#repeat(task, path, write, failedWrite)
  }

  /**
   * Like `retryOutOfSpace`, for a write that includes its sync. If it lacks space, it is repeated as a whole, because
   * the kernel may have dropped pages of the failed attempt, and a sync alone would not write them.
   */
  async writeThrough(task: FlushTask, path: string, write: () => Promise<void>): Promise<boolean> {
    let started = 0
    const timed = (): Promise<void> => {
      started = this.#clock.monotonicMs()
      return write()
    }
    if (!(await this.#repeat(task, path, timed, failedWriteThrough))) return false
    this.syncStats.fsyncs++
    this.syncStats.fsyncMsTotal += this.#clock.monotonicMs() - started
    return !this.#halted
  }

  async #repeat(
    task: FlushTask,
    path: string,
    write: () => Promise<void>,
    failed: (path: string, error: Error) => LogError,
  ): Promise<boolean> {
    let endWaiting: (() => void) | undefined
    for (let waitMs = BACKOFF_MIN_MS; ; waitMs = Math.min(waitMs * 2, BACKOFF_MAX_MS)) {
      if (this.#halted || task.isAbandoned === true) {
        endWaiting?.()
        return false
      }
      const error = await failureOf(write)
      if (error === null || !lacksSpace(error) || !this.#waitsForSpace) {
        endWaiting?.()
        if (error === null) return true
        if (lacksSpace(error)) this.#stop()
        else this.raise(failed(path, error))
        return false
      }
      if (endWaiting === undefined) {
        endWaiting = this.#space.startWaiting(errnoOf(error) === 'EDQUOT')
        this.#onProblem(
          new LogError(
            'IO',
            `${spaceLack(error)}: ${path} waits for space. Free some, and it continues automatically`,
            error,
          ),
        )
      }
      // The backoff timer must keep the process alive: during startup on a full disk, nothing else may do so.
      await this.#scheduler.pause(task, new Promise(resolve => void this.#clock.after(waitMs, resolve, true)))
    }
  }

  #stop(): void {
    this.#halted = true
    this.#halt.resolve()
  }

  /** Runs an fdatasync or fsync once. @returns whether it succeeded; if not, the store is halted */
  async sync(path: string, datasync: () => Promise<void>): Promise<boolean> {
    if (this.#halted) return false
    const started = this.#clock.monotonicMs()
    const error = await failureOf(datasync)
    if (error !== null) {
      this.raise(failedSync(path, error))
      return false
    }
    this.syncStats.fsyncs++
    this.syncStats.fsyncMsTotal += this.#clock.monotonicMs() - started
    return !this.halted
  }
}

async function failureOf(run: () => Promise<void>): Promise<Error | null> {
  try {
    await run()
    return null
  } catch (error) {
    return asError(error)
  }
}

function failedWrite(path: string, cause: Error): LogError {
  return new LogError(
    'IO',
    `writing ${path} failed (${cause.message}). What was not acknowledged before this may or may not be stored; nothing is acknowledged any more. Check the disk, then start the node again`,
    cause,
  )
}

function failedSync(path: string, cause: Error): LogError {
  return new LogError(
    'IO',
    `fdatasync of ${path} failed (${cause.message}). Everything acknowledged before is durable; what was being written may be lost although it can still be read. The sync is not repeated: check the disk, then start the node again`,
    cause,
  )
}

function failedWriteThrough(path: string, cause: Error): LogError {
  return new LogError(
    'IO',
    `writing through to ${path} failed (${cause.message}). Everything acknowledged before is durable; what was being written may be lost although it can still be read. The sync is not repeated: check the disk, then start the node again`,
    cause,
  )
}
