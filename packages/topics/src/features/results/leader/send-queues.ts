/**
 * Batches messages about flows for other partitions: one call at a time to each, so that a dead partition delays no
 * other.
 */
import type { ResultsTerm } from './results-term.ts'

/** The pause between two calls to the same partition, in which the next batch accumulates. */
const PAUSE_MS = 10

/** Sends some of the items queued for a target partition, and removes them from `due`. Must not reject. */
type Send<Target, Item> = (target: Target, due: Set<Item>) => Promise<void>

export class SendQueues<Target, Item> {
  readonly #term: ResultsTerm
  readonly #send: Send<Target, Item>
  readonly #due = new Map<string, Set<Item>>()

  constructor(term: ResultsTerm, send: Send<Target, Item>) {
    this.#term = term
    this.#send = send
  }

  get isIdle(): boolean {
    return this.#due.size === 0
  }

  /** Queues `item` for sending to `target`, which `key` identifies. */
  add(key: string, target: Target, item: Item): void {
    if (this.#due.get(key)?.add(item) === undefined) void this.#run(key, target, new Set([item]))
  }

  async #run(key: string, target: Target, due: Set<Item>): Promise<void> {
    this.#due.set(key, due)
    // Wait one microtask, so that the caller can add further items to the batch.
    await Promise.resolve()
    while (this.#term.isCurrent && due.size > 0) {
      await this.#send(target, due)
      await this.#term.sleep(PAUSE_MS)
    }
    this.#due.delete(key)
  }
}
