/**
 * The newest entries of a log, contiguous and by reference. Never copies a payload. Entries that leave the window are
 * on disk, and are fetched from there when they are needed again.
 */
import type { Entry } from '../interface/entry.ts'
import type { LogIndex } from '../interface/ids.ts'

export class EntryWindow<P> {
  /** The in-memory log entries start at array index `#head`; the elements before it are empty. */
  #items: (Entry<P> | undefined)[] = []
  #head = 0
  #first: LogIndex
  #bytes = 0

  /** @param first log index of the first entry that will be appended */
  constructor(first: LogIndex) {
    this.#first = first
  }

  /** Index of the first in-memory log entry, or of the next one to be appended if there is none. */
  get first(): LogIndex {
    return this.#first
  }

  /** Index after the last in-memory log entry. */
  get end(): LogIndex {
    return this.#first + this.#items.length - this.#head
  }

  get bytes(): number {
    return this.#bytes
  }

  get(index: LogIndex): Entry<P> | undefined {
    return index < this.#first ? undefined : this.#items[this.#head + index - this.#first]
  }

  /** Appends log entries, which must directly follow the last one in memory. */
  append(entries: readonly Entry<P>[], from = 0): void {
    for (let i = from; i < entries.length; i++) {
      this.#items.push(entries[i]!)
      this.#bytes += entries[i]!.size
    }
  }

  /** Drops the in-memory log entries at or above `index`. If that drops all, the next entry will have index `index`. */
  truncateFrom(index: LogIndex): void {
    if (index <= this.#first) {
      this.restart(index)
      return
    }
    while (this.end > index) this.#bytes -= this.#items.pop()!.size
  }

  /** Drops all in-memory log entries; the next entry will have index `first`. */
  restart(first: LogIndex): void {
    // A replaced array would keep its entries until a full collection (docs/decisions/0015-young-buffers.md).
    this.#items.length = 0
    this.#head = 0
    this.#first = first
    this.#bytes = 0
  }

  /** Drops the in-memory log entries at or below `index`. */
  dropTo(index: LogIndex): void {
    if (index + 1 >= this.end) {
      if (index >= this.#first) this.restart(index + 1)
      return
    }
    while (this.#first <= index) this.#dropFirst()
    this.#shrink()
  }

  /** Evicts old log entries, at or below `durable`, until at most `bytesMax` remain in memory. */
  evict(durable: LogIndex, bytesMax: number): void {
    while (this.#bytes > bytesMax && this.#first <= durable && this.#head < this.#items.length) this.#dropFirst()
    this.#shrink()
  }

  /**
   * The in-memory log entries in [from, to): at most `bytesMax` together, but at least one. The entry at `from` must be
   * in memory.
   */
  slice(from: LogIndex, to: LogIndex, bytesMax: number): Entry<P>[] {
    const start = this.#head + from - this.#first
    const stop = Math.min(this.#items.length, start + to - from)
    let end = start
    let bytes = 0
    while (end < stop) {
      bytes += this.#items[end]!.size
      if (bytes > bytesMax && end > start) break
      end++
    }
    return this.#items.slice(start, end) as Entry<P>[]
  }

  /** Releases the oldest entry. `#shrink` reclaims its array slot later. */
  #dropFirst(): void {
    this.#bytes -= this.#items[this.#head]!.size
    this.#items[this.#head++] = undefined
    this.#first++
  }

  /** Compacts the array once at least half of it is unused, which is amortized constant work per entry. */
  #shrink(): void {
    if (this.#head > 0 && this.#head * 2 >= this.#items.length) {
      this.#items.splice(0, this.#head)
      this.#head = 0
    }
  }
}

/** Total size of `entries`. */
export function bytesOf(entries: readonly { readonly size: number }[]): number {
  let bytes = 0
  for (const entry of entries) bytes += entry.size
  return bytes
}
