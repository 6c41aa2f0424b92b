/**
 * Keeps a pause that another partition has sent from undoing a resume, on the receiving leader. The pause may have crossed
 * the resume, or been delayed. A refused pause is sent again for as long as it holds, so a wrong clock only delays it.
 */
import type { KeyId, PausedKey } from '../tables/paused-keys.ts'

/** How long a resume may take to reach all partitions, and a pause to arrive. */
const REMEMBERED_MS = 10_000

export class RecentResumes {
  /** The wall-clock time of each key's last resume, by group and digest, oldest first. */
  readonly #resumedMs = new Map<string, number>()

  /** Must be called before the resume is proposed. */
  note(group: number, keys: readonly KeyId[], timeMs: number): void {
    for (const [name, resumedMs] of this.#resumedMs) {
      if (isRecent(resumedMs, timeMs)) break
      this.#resumedMs.delete(name)
    }
    for (const key of keys) {
      this.#resumedMs.delete(nameOf(group, key))
      this.#resumedMs.set(nameOf(group, key), timeMs)
    }
  }

  /** Whether the pause began before a recent resume of its key. */
  isOutdated(group: number, pause: PausedKey, timeMs: number): boolean {
    const resumedMs = this.#resumedMs.get(nameOf(group, pause))
    return resumedMs !== undefined && isRecent(resumedMs, timeMs) && pause.sinceMs <= resumedMs
  }
}

function isRecent(resumedMs: number, timeMs: number): boolean {
  return Math.abs(timeMs - resumedMs) < REMEMBERED_MS
}

function nameOf(group: number, { digest }: KeyId): string {
  return `${group} ${digest}`
}
