/** Maps thousands of clustered offsets to non-negative numbers. Typed-array blocks avoid one Map entry per offset. */
interface Block {
  readonly at: number
  readonly values: Float64Array
  size: number
}

const BLOCK_OFFSETS = 1_024
const ABSENT = -1
const NO_BLOCK: Block = { at: ABSENT, values: new Float64Array(0), size: 0 }

export class OffsetMap {
  readonly #blocks = new Map<number, Block>()
  /** The most recently used block of adjacent offsets, which usually serves the next lookup too. */
  #last = NO_BLOCK
  /** The typed array of an emptied block of offsets, kept for reuse. */
  #spare: Float64Array | undefined
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Memory used by the offset map's typed arrays. */
  get bytes(): number {
    return (this.#blocks.size + Number(this.#spare !== undefined)) * BLOCK_OFFSETS * Float64Array.BYTES_PER_ELEMENT
  }

  has(offset: number): boolean {
    return this.get(offset) !== undefined
  }

  get(offset: number): number | undefined {
    const value = this.#find(Math.floor(offset / BLOCK_OFFSETS))?.values[offset % BLOCK_OFFSETS]
    return value === ABSENT ? undefined : value
  }

  set(offset: number, value: number): void {
    const at = Math.floor(offset / BLOCK_OFFSETS)
    const block = this.#find(at) ?? this.#add(at)
    const index = offset % BLOCK_OFFSETS
    if (block.values[index] === ABSENT) this.#resize(block, 1)
    block.values[index] = value
  }

  delete(offset: number): boolean {
    const block = this.#find(Math.floor(offset / BLOCK_OFFSETS))
    const index = offset % BLOCK_OFFSETS
    if (block === undefined || block.values[index] === ABSENT) return false
    block.values[index] = ABSENT
    this.#resize(block, -1)
    return true
  }

  /** The number of offsets in [from, to) that have this value, or any value if it is omitted. */
  countIn(from: number, to: number, value?: number): number {
    let count = 0
    eachBlock(from, to, (at, start, end) => {
      const values = this.#find(at)?.values
      if (values === undefined) return
      const equal = countOf(values, start, end, value ?? ABSENT)
      count += value === undefined ? end - start - equal : equal
    })
    return count
  }

  /** Sets all offsets in [from, to). */
  setRange(from: number, to: number, value: number): void {
    eachBlock(from, to, (at, start, end) => {
      const block = this.#find(at) ?? this.#add(at)
      this.#resize(block, block.size === 0 ? end - start : countOf(block.values, start, end, ABSENT))
      block.values.fill(value, start, end)
    })
  }

  /** Deletes all offsets in [from, to). */
  deleteRange(from: number, to: number): void {
    eachBlock(from, to, (at, start, end) => {
      const block = this.#find(at)
      if (block === undefined) return
      this.#resize(block, countOf(block.values, start, end, ABSENT) - (end - start))
      block.values.fill(ABSENT, start, end)
    })
  }

  clear(): void {
    this.#blocks.clear()
    this.#last = NO_BLOCK
    this.#size = 0
  }

  /** Yields the map's offsets, ascending only within each block of adjacent offsets. */
  *keys(): Generator<number> {
    for (const { at, values } of this.#blocks.values())
      for (const [index, value] of values.entries()) if (value !== ABSENT) yield at * BLOCK_OFFSETS + index
  }

  /** Changes the number of offsets in a block, and drops the block once it is empty. */
  #resize(block: Block, change: number): void {
    this.#size += change
    block.size += change
    if (block.size > 0) return
    this.#blocks.delete(block.at)
    this.#spare = block.values
    this.#last = NO_BLOCK
  }

  #find(at: number): Block | undefined {
    if (this.#last.at === at) return this.#last
    const block = this.#blocks.get(at)
    if (block !== undefined) this.#last = block
    return block
  }

  #add(at: number): Block {
    const values = this.#spare ?? new Float64Array(BLOCK_OFFSETS).fill(ABSENT)
    this.#spare = undefined
    const block = { at, values, size: 0 }
    this.#blocks.set(at, block)
    this.#last = block
    return block
  }
}

/** Visits each block that overlaps the offsets [from, to), with the indexes [start, end) of the overlap. */
function eachBlock(from: number, to: number, visit: (at: number, start: number, end: number) => void): void {
  for (let first = from; first < to; ) {
    const start = first % BLOCK_OFFSETS
    const end = Math.min(BLOCK_OFFSETS, start + to - first)
    visit(Math.floor(first / BLOCK_OFFSETS), start, end)
    first += end - start
  }
}

function countOf(values: Float64Array, start: number, end: number, value: number): number {
  let count = 0
  for (let i = start; i < end; i++) if (values[i] === value) count++
  return count
}
