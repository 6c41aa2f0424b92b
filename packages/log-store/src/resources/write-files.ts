/**
 * Files that Raft groups write to, kept open between two rounds: at most `filesMax` beyond those in use, so that
 * descriptors do not grow with the number of groups. A file is idle only when everything written to it is durable, so
 * closing it early loses nothing but the time to open it again.
 */
import type { DiskFile } from '../disk/disk.ts'

export class WriteFiles {
  readonly #filesMax: number
  readonly #onProblem: (error: Error) => void
  /** Open files that nobody uses, by path; the one that has been idle longest comes first. */
  readonly #idle = new Map<string, DiskFile>()

  constructor(filesMax: number, onProblem: (error: Error) => void) {
    this.#filesMax = filesMax
    this.#onProblem = onProblem
  }

  /** Hands the idle file at `path` to the caller. Returns undefined if the file must be opened. */
  take(path: string): DiskFile | undefined {
    const file = this.#idle.get(path)
    this.#idle.delete(path)
    return file
  }

  /** Keeps an idle file open until it is reused or its descriptor is needed. */
  keep(path: string, file: DiskFile): void {
    this.#idle.set(path, file)
    if (this.#idle.size > this.#filesMax) void this.closeOne()
  }

  /** Closes the file that has been idle longest. @returns whether there was one */
  async closeOne(): Promise<boolean> {
    const [oldest] = this.#idle
    if (oldest === undefined) return false
    const [path, file] = oldest
    this.#idle.delete(path)
    await file.close().catch(this.#onProblem)
    return true
  }
}
