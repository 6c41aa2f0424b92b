/** The key hashes of the scanned records that a consumer group may still defer, so that deferring reads nothing. */
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { NO_LOCK } from '../tables/consumer-limits.ts'
import { hasNoLocks } from '../tables/offset-run.ts'

const PAGE_OFFSETS = 1_024
const SWEPT_PAGES_MIN = 2

type State = Pick<ConsumerGroupState, 'past'>

export class ScannedKeys {
  readonly #state: State
  /** By first offset. A page goes once the window has no unpassed record in it. */
  readonly #pages = new Map<number, Uint32Array>()
  #sweepAt = SWEPT_PAGES_MIN

  constructor(state: State) {
    this.#state = state
  }

  get bytes(): number {
    return this.#pages.size * PAGE_OFFSETS * Uint32Array.BYTES_PER_ELEMENT
  }

  /** @param offset a scanned record in the window that is not passed */
  keyOf(offset: number): number {
    const index = offset % PAGE_OFFSETS
    return this.#pages.get(offset - index)?.[index] ?? NO_LOCK
  }

  /** @param keys of consecutive records from the offset `from` on */
  add(from: number, keys: ArrayLike<number>): void {
    if (hasNoLocks(keys)) return
    for (let i = 0; i < keys.length; ) {
      const first = (from + i) % PAGE_OFFSETS
      const page = this.#pageAt(from + i - first)
      for (let index = first; index < PAGE_OFFSETS && i < keys.length; ) page[index++] = keys[i++]!
    }
  }

  #pageAt(base: number): Uint32Array {
    let page = this.#pages.get(base)
    if (page === undefined) {
      if (this.#pages.size >= this.#sweepAt) this.#sweep()
      page = new Uint32Array(PAGE_OFFSETS)
      this.#pages.set(base, page)
    }
    return page
  }

  #sweep(): void {
    const { past } = this.#state
    for (const base of this.#pages.keys())
      if (past.firstAbsent(Math.max(base, past.windowStart)) >= base + PAGE_OFFSETS) this.#pages.delete(base)
    this.#sweepAt = Math.max(SWEPT_PAGES_MIN, 1.25 * this.#pages.size)
  }
}
