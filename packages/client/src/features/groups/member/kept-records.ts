/**
 * The records whose handlers have lost their say, by a timeout or by the member's departure, and may still run. The
 * member delays their settlements, because a settlement lets the next record of the key start.
 */
import { type TimeLimit, timeLimit } from '../../../base/running-clock.ts'

/** A handler that still runs this long after its signal counts as lost, like a silent worker. */
export const HANDLER_LOST_MS = 45_000

interface Kept {
  readonly settle: () => void
  readonly limit: TimeLimit
}

export class KeptRecords<R> {
  readonly #kept = new Map<R, Kept>()
  readonly #released: () => void

  /** @param released called after each delayed settlement */
  constructor(released: () => void) {
    this.#released = released
  }

  get isEmpty(): boolean {
    return this.#kept.size === 0
  }

  has(record: R): boolean {
    // Even an empty map would compute the record's hash.
    return !this.isEmpty && this.#kept.has(record)
  }

  /** Calls `settle` when the record is released, at the latest when its handler counts as lost. */
  keep(record: R, settle: () => void): void {
    const limit = timeLimit(HANDLER_LOST_MS, () => this.release(record), { keepsAlive: false })
    this.#kept.set(record, { settle, limit })
  }

  /** Sends the record's delayed settlement, if it has one. */
  release(record: R): void {
    const kept = this.#kept.get(record)
    if (kept === undefined) return
    this.#kept.delete(record)
    kept.limit.cancel()
    kept.settle()
    this.#released()
  }

  /** Forgets all records without settling them. */
  clear(): void {
    for (const { limit } of this.#kept.values()) limit.cancel()
    this.#kept.clear()
  }
}
