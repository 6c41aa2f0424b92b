/**
 * Finds a scheduled record or record id by its hash: an open-addressed table of row numbers, with the first four bytes
 * of each hash beside them. A `Map` would take three times the memory.
 */
const SLOTS_MIN = 16
/** Marks an empty hash table slot. */
const EMPTY = 0

export class HashIndex {
  readonly #hashOf: (number: number) => Uint8Array
  #numbers = new Float64Array(SLOTS_MIN)
  #starts = new Uint32Array(SLOTS_MIN)
  #size = 0

  /** @param hashOf returns the full hash of the scheduled record or record id with this row number */
  constructor(hashOf: (number: number) => Uint8Array) {
    this.#hashOf = hashOf
  }

  /** @returns the row number of the scheduled record or record id with this hash, if any */
  get(hash: Uint8Array): number | undefined {
    const at = this.#find(hash)
    return at < 0 ? undefined : this.#numbers[at]
  }

  /**
   * Maps a hash to the row number of a scheduled record or record id, replacing any earlier one.
   * @param number must not be 0
   */
  set(hash: Uint8Array, number: number): void {
    const known = this.#find(hash)
    if (known >= 0) {
      this.#numbers[known] = number
      return
    }
    if ((this.#size + 1) * 2 > this.#numbers.length) this.#grow()
    this.#insert(startOf(hash), number)
    this.#size++
  }

  delete(hash: Uint8Array): void {
    let gap = this.#find(hash)
    if (gap < 0) return
    this.#size--
    const mask = this.#numbers.length - 1
    for (let at = (gap + 1) & mask; this.#numbers[at] !== EMPTY; at = (at + 1) & mask) {
      // Backward-shift deletion: move an item into the gap if the gap lies on its probe path.
      const home = this.#starts[at]! & mask
      if (((at - home) & mask) < ((at - gap) & mask)) continue
      this.#numbers[gap] = this.#numbers[at]!
      this.#starts[gap] = this.#starts[at]!
      gap = at
    }
    this.#numbers[gap] = EMPTY
  }

  #find(hash: Uint8Array): number {
    const start = startOf(hash)
    const mask = this.#numbers.length - 1
    for (let at = start & mask; this.#numbers[at] !== EMPTY; at = (at + 1) & mask)
      if (this.#starts[at] === start && Buffer.compare(this.#hashOf(this.#numbers[at]!), hash) === 0) return at
    return -1
  }

  #insert(start: number, number: number): void {
    const mask = this.#numbers.length - 1
    let at = start & mask
    while (this.#numbers[at] !== EMPTY) at = (at + 1) & mask
    this.#numbers[at] = number
    this.#starts[at] = start
  }

  #grow(): void {
    const numbers = this.#numbers
    const starts = this.#starts
    this.#numbers = new Float64Array(numbers.length * 2)
    this.#starts = new Uint32Array(numbers.length * 2)
    for (let at = 0; at < numbers.length; at++) if (numbers[at] !== EMPTY) this.#insert(starts[at]!, numbers[at]!)
  }
}

function startOf(hash: Uint8Array): number {
  return (hash[0]! | (hash[1]! << 8) | (hash[2]! << 16) | (hash[3]! << 24)) >>> 0
}
