/**
 * Measures the disk space that a data folder takes, by walking it on request. Requests during a walk, or shortly after
 * a long one, get the result of that walk, so that walks take at most a tenth of the time.
 */

import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { performance } from '@millrace/record/real-timers'

/** How long a measured disk usage is cached, in multiples of the time that measuring it took. */
const REUSE_PER_WALK = 10

export class DiskUsage {
  readonly #folder: string
  #walk: Promise<number> | undefined
  #validUntilMs = Number.NEGATIVE_INFINITY

  constructor(folder: string) {
    this.#folder = folder
  }

  /** Disk space used by the data folder. Never rejects: files removed during the walk are skipped. */
  bytes(): Promise<number> {
    if (this.#walk === undefined || performance.now() > this.#validUntilMs) {
      this.#validUntilMs = Number.POSITIVE_INFINITY
      this.#walk = this.#measure()
    }
    return this.#walk
  }

  async #measure(): Promise<number> {
    const startedMs = performance.now()
    let bytes = 0
    const entries = await readdir(this.#folder, { recursive: true, withFileTypes: true }).catch(() => [])
    for (const entry of entries) {
      if (!entry.isFile()) continue
      const stats = await stat(join(entry.parentPath, entry.name)).catch(() => undefined)
      // Allocated blocks instead of the size, since files may be preallocated or sparse.
      if (stats !== undefined) bytes += stats.blocks * 512
    }
    const endedMs = performance.now()
    this.#validUntilMs = endedMs + REUSE_PER_WALK * (endedMs - startedMs)
    return bytes
  }
}
