/**
 * The memtable of the key index: hashes and offsets of the newest records in log order, with a hash table over them.
 * The tail can be truncated, because a leader adds records before they are committed.
 */
export class KeyMemtable {
  /** The first offset that this memtable covers. */
  readonly first: number
  /** Log bytes that a restart would reread to rebuild the memtable. */
  logBytes = 0
  #count = 0
  #hashes: Uint32Array<ArrayBuffer>
  /** Record offsets, relative to the memtable's first offset. */
  #offsets: Uint32Array<ArrayBuffer>
  /** Index of the next older memtable entry in the same hash bucket, or −1. */
  #older: Int32Array<ArrayBuffer>
  #buckets: Int32Array<ArrayBuffer>

  /** @param capacity initial capacity in entries; a power of two */
  constructor(first: number, capacity = 64) {
    this.first = first
    this.#hashes = new Uint32Array(capacity)
    this.#offsets = new Uint32Array(capacity)
    this.#older = new Int32Array(capacity)
    this.#buckets = new Int32Array(capacity).fill(-1)
  }

  get count(): number {
    return this.#count
  }

  get memoryBytes(): number {
    return this.#hashes.byteLength + this.#offsets.byteLength + this.#older.byteLength + this.#buckets.byteLength
  }

  add(hash: number, offset: number): void {
    if (this.#count === this.#hashes.length) this.#grow()
    const at = this.#count++
    const bucket = hash & (this.#buckets.length - 1)
    this.#hashes[at] = hash
    this.#offsets[at] = offset - this.first
    this.#older[at] = this.#buckets[bucket]!
    this.#buckets[bucket] = at
  }

  /** Removes the memtable entries from `offset` on. */
  truncate(offset: number): void {
    while (this.#count > 0 && this.first + this.#offsets[this.#count - 1]! >= offset) {
      const at = --this.#count
      this.#buckets[this.#hashes[at]! & (this.#buckets.length - 1)] = this.#older[at]!
    }
  }

  /** @returns the newest offset in [from, below) with this key hash, or −1 */
  newest(hash: number, from: number, below: number): number {
    for (let at = this.#lastInBucket(hash, below); at >= 0; at = this.#older[at]!) {
      const offset = this.first + this.#offsets[at]!
      if (offset < from) return -1
      if (this.#hashes[at] === hash) return offset
    }
    return -1
  }

  /** @returns the first `max` offsets in [from, below) with this key hash, ascending */
  oldest(hash: number, from: number, below: number, max: number): readonly number[] {
    const found: number[] = []
    for (let at = this.#buckets[hash & (this.#buckets.length - 1)]!; at >= 0; at = this.#older[at]!) {
      const offset = this.first + this.#offsets[at]!
      if (offset < from) break
      if (this.#hashes[at] === hash && offset < below) found.push(offset)
    }
    return found.reverse().slice(0, max)
  }

  /** Calls `each` for the records in `from` ≤ offset < `below`, oldest first. */
  each(from: number, below: number, each: (hash: number, offset: number) => void): void {
    for (let at = this.#indexOf(from); at < this.#count; at++) {
      const offset = this.first + this.#offsets[at]!
      if (offset >= below) return
      each(this.#hashes[at]!, offset)
    }
  }

  /** The memtable's entries by hash, then offset. Uses a radix sort, whose time does not depend on the hash values. */
  sorted(): Entries {
    const count = this.#count
    let entries: Entries = { hashes: this.#hashes.subarray(0, count), offsets: this.#offsets.subarray(0, count) }
    for (let shift = 0; shift < 32; shift += DIGIT_BITS) entries = sortedByDigit(entries, shift)
    return entries
  }

  /**
   * The newest memtable entry of the hash's bucket below an offset, or −1. Walks the bucket's list from its head and
   * scans all entries backwards from the offset in lockstep, until either succeeds. This keeps iterating over a
   * frequent key linear.
   */
  #lastInBucket(hash: number, below: number): number {
    const mask = this.#buckets.length - 1
    let at = this.#buckets[hash & mask]!
    if (at < 0 || this.first + this.#offsets[at]! < below) return at
    const end = this.#indexOf(below)
    for (let scanned = end - 1; at >= end; at = this.#older[at]!, scanned--)
      if (scanned < 0 || ((this.#hashes[scanned]! ^ hash) & mask) === 0) return scanned
    return at
  }

  /** Position of the first memtable entry at or above `offset`. */
  #indexOf(offset: number): number {
    let low = 0
    let high = this.#count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.first + this.#offsets[middle]! < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  #grow(): void {
    const capacity = this.#hashes.length * 2
    const copy = (old: Uint32Array): Uint32Array<ArrayBuffer> => {
      const grown = new Uint32Array(capacity)
      grown.set(old)
      return grown
    }
    this.#hashes = copy(this.#hashes)
    this.#offsets = copy(this.#offsets)
    this.#older = new Int32Array(capacity)
    this.#buckets = new Int32Array(capacity).fill(-1)
    for (let at = 0; at < this.#count; at++) {
      const bucket = this.#hashes[at]! & (capacity - 1)
      this.#older[at] = this.#buckets[bucket]!
      this.#buckets[bucket] = at
    }
  }
}

interface Entries {
  readonly hashes: Uint32Array
  readonly offsets: Uint32Array
}

const DIGIT_BITS = 11

/** One stable pass of the radix sort. */
function sortedByDigit({ hashes, offsets }: Entries, shift: number): Entries {
  const count = hashes.length
  const mask = (1 << DIGIT_BITS) - 1
  const places = new Uint32Array(mask + 2)
  for (let i = 0; i < count; i++) places[((hashes[i]! >>> shift) & mask) + 1]!++
  for (let i = 0; i < mask; i++) places[i + 1]! += places[i]!
  const sorted = { hashes: new Uint32Array(count), offsets: new Uint32Array(count) }
  for (let i = 0; i < count; i++) {
    const to = places[(hashes[i]! >>> shift) & mask]!++
    sorted.hashes[to] = hashes[i]!
    sorted.offsets[to] = offsets[i]!
  }
  return sorted
}
