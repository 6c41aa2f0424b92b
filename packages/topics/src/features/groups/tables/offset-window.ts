/**
 * The set of offsets that a consumer group has passed: all below `start`, plus a growing bitmap above it. `start`
 * advances automatically over consecutive offsets.
 */
export class OffsetWindow {
  #start: number
  /** The highest offset in the set, plus one. */
  #end: number
  /**
   * A circular bitmap, indexed by `offset % capacity`, of the offsets from `start` on. Its length is a power of two.
   */
  #words = new Uint32Array(2)

  constructor(start: number) {
    this.#start = start
    this.#end = start
  }

  get start(): number {
    return this.#start
  }

  get end(): number {
    return this.#end
  }

  has(offset: number): boolean {
    if (offset < this.#start) return true
    return offset < this.#end && this.#bit(offset)
  }

  add(offset: number): void {
    if (offset < this.#start) return
    if (offset === this.#start) {
      this.#start++
      if (this.#end < this.#start) this.#end = this.#start
      this.#skip()
      return
    }
    while (offset - this.#start >= this.#capacity) this.#grow()
    const at = offset % this.#capacity
    this.#words[at >>> 5]! |= 1 << (at & 31)
    if (offset >= this.#end) this.#end = offset + 1
  }

  /**
   * Adds the offsets [from, to). A range that includes the set's first missing offset takes no memory, whatever its
   * length.
   */
  addRange(from: number, to: number): void {
    if (from <= this.#start) {
      this.moveTo(to)
      return
    }
    while (to - this.#start > this.#capacity) this.#grow()
    this.#fill(from, to, true)
    if (to > this.#end) this.#end = to
  }

  /** The first offset in [from, to) that is in the set, or `to`. */
  firstPresent(from: number, to: number): number {
    if (from < this.#start) return from
    const end = Math.min(to, this.#end)
    const found = this.#find(from, end, true)
    return found < end ? found : to
  }

  /** The first offset at or after `from` that is not in the set. */
  firstAbsent(from: number): number {
    return this.#find(Math.max(from, this.#start), this.#end, false)
  }

  /** Adds all offsets below `offset` to the set. */
  moveTo(offset: number): void {
    this.#fill(this.#start, Math.min(offset, this.#end), false)
    if (offset > this.#start) this.#start = offset
    if (this.#end < this.#start) this.#end = this.#start
    this.#skip()
  }

  /** The set's offsets above its first missing one, ascending. */
  *above(): Generator<number> {
    for (let offset = this.#start; offset < this.#end; offset++) if (this.#bit(offset)) yield offset
  }

  get #capacity(): number {
    return this.#words.length * 32
  }

  #bit(offset: number): boolean {
    const at = offset % this.#capacity
    return (this.#words[at >>> 5]! & (1 << (at & 31))) !== 0
  }

  /** Sets or clears the bits of the offsets [from, to), 32 at a time. */
  #fill(from: number, to: number, isSet: boolean): void {
    for (let offset = from; offset < to; ) {
      const at = offset % this.#capacity
      const count = Math.min(32 - (at & 31), to - offset)
      const mask = (-1 >>> (32 - count)) << (at & 31)
      if (isSet) this.#words[at >>> 5]! |= mask
      else this.#words[at >>> 5]! &= ~mask
      offset += count
    }
  }

  /** The first offset in [from, to) whose bit has this value, or else the higher of `from` and `to`. */
  #find(from: number, to: number, isSet: boolean): number {
    for (let offset = from; offset < to; ) {
      const at = offset % this.#capacity
      const word = this.#words[at >>> 5]!
      const matches = (isSet ? word : ~word) >>> (at & 31)
      if (matches !== 0) return Math.min(to, offset + 31 - Math.clz32(matches & -matches))
      offset += 32 - (at & 31)
    }
    return Math.max(from, to)
  }

  #skip(): void {
    const absent = this.firstAbsent(this.#start)
    this.#fill(this.#start, absent, false)
    this.#start = absent
  }

  #grow(): void {
    const offsets = [...this.above()]
    this.#words = new Uint32Array(this.#words.length * 2)
    for (const offset of offsets) {
      const at = offset % this.#capacity
      this.#words[at >>> 5]! |= 1 << (at & 31)
    }
  }
}
