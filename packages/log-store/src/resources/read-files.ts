/**
 * Files that are open for reading: at most `filesMax` in addition to those in use, with at most `readsMax` reads at the
 * same time. Replicas that catch up must not use up all file descriptors, nor the thread pool that fsyncs need as well.
 */
import { Semaphore } from '@millrace/record'
import type { Disk, DiskFile } from '../disk/disk.ts'

interface OpenFile {
  readonly file: Promise<DiskFile>
  users: number
  /** Whether the file was evicted from the cache, so that its last user must close it. */
  forgotten: boolean
}

export class ReadFiles {
  readonly #disk: Disk
  readonly #filesMax: number
  /** Open files by path, least recently used first. */
  readonly #open = new Map<string, OpenFile>()
  readonly #reads: Semaphore

  constructor(disk: Disk, filesMax: number, readsMax: number) {
    this.#disk = disk
    this.#filesMax = filesMax
    this.#reads = new Semaphore(readsMax)
  }

  /** Opens the file if necessary and runs `use`, after waiting until another read may start. */
  read<T>(path: string, use: (file: DiskFile) => Promise<T>): Promise<T> {
    return this.#reads.run(async () => {
      const entry = this.#take(path)
      try {
        return await use(await entry.file)
      } finally {
        await this.#putBack(path, entry)
      }
    })
  }

  /** Like `read`, but returns null if the read would have to wait. */
  readIfFree<T>(path: string, use: (file: DiskFile) => Promise<T>): Promise<T> | null {
    return this.#reads.isFull ? null : this.read(path, use)
  }

  /** Evicts and closes a cached file, because its path now refers to another file. */
  async forget(path: string): Promise<void> {
    const entry = this.#open.get(path)
    if (entry === undefined) return
    this.#open.delete(path)
    entry.forgotten = true
    if (entry.users === 0) await closeQuietly(entry)
  }

  /** Forgets a removed file, or all files of a removed folder. Until the removal, a waiting read could open them. */
  async forgetRemoved(removed: string): Promise<void> {
    for (const path of [...this.#open.keys()])
      if (path === removed || path.startsWith(`${removed}/`)) await this.forget(path)
  }

  /** Closes the idle file that was used least recently. @returns whether there was one */
  async closeOne(): Promise<boolean> {
    for (const [path, { users }] of this.#open) {
      if (users > 0) continue
      await this.forget(path)
      return true
    }
    return false
  }

  async close(): Promise<void> {
    for (const path of [...this.#open.keys()]) await this.forget(path)
  }

  #take(path: string): OpenFile {
    const entry = this.#open.get(path) ?? { file: this.#disk.open(path, 'read'), users: 0, forgotten: false }
    entry.users++
    this.#open.delete(path)
    this.#open.set(path, entry)
    return entry
  }

  async #putBack(path: string, entry: OpenFile): Promise<void> {
    entry.users--
    if (entry.forgotten) {
      if (entry.users === 0) await closeQuietly(entry)
      return
    }
    const failed = await entry.file.then(
      () => false,
      () => true,
    )
    if (failed) {
      this.#open.delete(path)
      return
    }
    for (const [other, candidate] of this.#open) {
      if (this.#open.size <= this.#filesMax) return
      if (candidate.users === 0) await this.forget(other)
    }
  }
}

/** A file that could not be opened needs no closing, and its reader has received the error. */
async function closeQuietly(entry: OpenFile): Promise<void> {
  const file = await entry.file.catch(() => null)
  await file?.close()
}
