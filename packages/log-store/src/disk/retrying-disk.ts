/**
 * A disk that waits when the process runs out of file descriptors. That condition is transient and no disk fault, so
 * idle files are closed first, and then the call is retried with backoff.
 *
 * Nothing is written twice: a call that gets no descriptor has not started.
 */
import { LogError } from '../contract/log-error.ts'
import type { Clock } from './clock.ts'
import { type Disk, type DiskFile, type DiskOpenMode, isOutOfFiles } from './disk.ts'

const RETRY_MIN_MS = 10
const RETRY_MAX_MS = 500
/** Minimum interval between "too many open files" warnings, however many calls are waiting. */
const REPORT_INTERVAL_MS = 10_000

export interface RetryingDiskOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** How long a call waits for a file descriptor before it fails with the system error. */
  readonly waitMs: number
  /** Closes an idle file and returns whether there was one. By default nothing is closed. */
  readonly closeIdle?: () => Promise<boolean>
  readonly onProblem: (problem: Error) => void
}

export class RetryingDisk implements Disk {
  /** How long calls wait for a file descriptor. A change also affects calls that are already waiting. */
  waitMs: number
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #closeIdle: () => Promise<boolean>
  readonly #onProblem: (problem: Error) => void
  #reportedMs = Number.NEGATIVE_INFINITY

  constructor({ disk, clock, waitMs, closeIdle, onProblem }: RetryingDiskOptions) {
    this.waitMs = waitMs
    this.#disk = disk
    this.#clock = clock
    this.#closeIdle = closeIdle ?? (async () => false)
    this.#onProblem = onProblem
  }

  open(path: string, mode: DiskOpenMode): Promise<DiskFile> {
    return this.#retryWithoutDescriptors(path, () => this.#disk.open(path, mode))
  }

  list(path: string): Promise<readonly string[]> {
    return this.#retryWithoutDescriptors(path, () => this.#disk.list(path))
  }

  syncFolder(path: string): Promise<void> {
    return this.#retryWithoutDescriptors(path, () => this.#disk.syncFolder(path))
  }

  makeFolder(path: string): Promise<void> {
    return this.#disk.makeFolder(path)
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.rename(from, to)
  }

  removeFile(path: string): Promise<void> {
    return this.#disk.removeFile(path)
  }

  removeFolder(path: string): Promise<void> {
    return this.#disk.removeFolder(path)
  }

  freeBytes(path: string): Promise<number> {
    return this.#disk.freeBytes(path)
  }

  async sizeBytes(path: string): Promise<number> {
    return (await this.#disk.sizeBytes?.(path)) ?? 0
  }

  async #retryWithoutDescriptors<T>(path: string, call: () => Promise<T>): Promise<T> {
    const startedMs = this.#clock.monotonicMs()
    for (let retryMs = RETRY_MIN_MS; ; retryMs = Math.min(retryMs * 2, RETRY_MAX_MS)) {
      try {
        return await call()
      } catch (error) {
        if (!isOutOfFiles(error)) throw error
        if (await this.#closeIdle()) continue
        if (this.#clock.monotonicMs() - startedMs >= this.waitMs) throw error
        this.#report(path, error)
      }
      await new Promise<void>(resolve => void this.#clock.after(retryMs, resolve, true))
    }
  }

  #report(path: string, cause: unknown): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#reportedMs < REPORT_INTERVAL_MS) return
    this.#reportedMs = nowMs
    const what = `too many open files: ${path} waits until others are closed`
    this.#onProblem(new LogError('IO', `${what}. Allow this process to open more (ulimit -n, LimitNOFILE)`, cause))
  }
}
