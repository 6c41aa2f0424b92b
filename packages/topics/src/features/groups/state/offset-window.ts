/**
 * The offsets that a consumer group is past: all below `start`, and some above it, as a bitmap that grows with the distance.
 * `start` moves by itself over offsets that follow each other.
 */
export class OffsetWindow {
  #start: number
  /** One after the highest offset in it. */
  #end: number
  /** Bit `offset % capacity` stands for an offset from `start` on; its length is a power of two. */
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

  /** Everything below `offset` counts as in it. */
  moveTo(offset: number): void {
    for (; this.#start < Math.min(offset, this.#end); this.#start++) this.#clear(this.#start)
    if (offset > this.#start) this.#start = offset
    if (this.#end < this.#start) this.#end = this.#start
    this.#skip()
  }

  /** The offsets above `start`, rising. */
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

  #clear(offset: number): void {
    const at = offset % this.#capacity
    this.#words[at >>> 5]! &= ~(1 << (at & 31))
  }

  #skip(): void {
    for (; this.#start < this.#end && this.#bit(this.#start); this.#start++) this.#clear(this.#start)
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
