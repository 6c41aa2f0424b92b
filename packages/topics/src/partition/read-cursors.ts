/**
 * Positions of sequential readers: the offset, and the Raft index of the frame that contains it or an earlier frame.
 * Only the first read of a stream has to search the log.
 *
 * Invariant: only positions below the applied index are kept, because those never change.
 */
import { TOPIC_LIMITS } from '../base/topic-limits.ts'

export class ReadCursors {
  readonly #indexes = new Map<number, number>()

  /**
   * Returns the cached log index at which a read from `offset` can start. Only entries without records lie between it
   * and the frame that holds `offset`.
   */
  indexOf(offset: number): number | undefined {
    return this.#indexes.get(offset)
  }

  /** Caches the log index for a reader's offset, evicting the oldest one at the limit. */
  remember(offset: number, index: number): void {
    this.#indexes.delete(offset)
    this.#indexes.set(offset, index)
    if (this.#indexes.size <= TOPIC_LIMITS.readCursorsMax) return
    for (const oldest of this.#indexes.keys()) {
      this.#indexes.delete(oldest)
      return
    }
  }
}
