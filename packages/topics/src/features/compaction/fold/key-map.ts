/** Maps keys to offsets, outside of the JavaScript heap. It compares whole keys, so a collision never removes a record. */

import { type HashSeed, halfSipHash } from '../../keys/key-hash.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'

/** An entry of the key map is the offset as f64, the key's length as u32, and then the key. */
const ENTRY = { offset: 0, length: 8, key: 12 } as const
/** Maximum load factor of the hash table. */
const LOAD_MAX = 0.8

/** In all methods the key is `bytes[from, to)`. */
export class KeyMap {
  readonly #seed: HashSeed
  /**
   * A hash table slot is two numbers: the position of the key's entry, or 0 if the slot is free, and the hash. So
   * linear probing and rehashing do not read the entries of other keys, each of which would be a cache miss.
   */
  #slots = new Int32Array(16)
  #entries = new DataView(new ArrayBuffer(1_024))
  #length = 1
  #count = 0

  constructor(seed: HashSeed) {
    this.#seed = seed
  }

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /**
   * Whether the key map has reached its memory limit. It still accepts keys, so that the caller can finish the current
   * frames.
   */
  get isFull(): boolean {
    return this.#length + this.#slots.byteLength >= COMPACTION_LIMITS.keyMapBytes
  }

  /** @returns the key's offset, or −1 */
  get(bytes: Uint8Array, from: number, to: number): number {
    if (this.isEmpty) return -1
    const entry = this.#slots[this.#slotOf(halfSipHash(bytes, from, to, this.#seed) | 0, bytes, from, to)]!
    return entry === 0 ? -1 : this.#entries.getFloat64(entry + ENTRY.offset, true)
  }

  set(bytes: Uint8Array, from: number, to: number, offset: number): void {
    const hash = halfSipHash(bytes, from, to, this.#seed) | 0
    const slot = this.#slotOf(hash, bytes, from, to)
    this.#slots[slot] ||= this.#append(bytes, from, to)
    this.#slots[slot + 1] = hash
    this.#entries.setFloat64(this.#slots[slot] + ENTRY.offset, offset, true)
    if (this.#count > (LOAD_MAX * this.#slots.length) / 2) this.#rehash()
  }

  #slotOf(hash: number, bytes: Uint8Array, from: number, to: number): number {
    const entries = this.#entries
    const slots = this.#slots
    const mask = slots.length - 2
    for (let slot = hash & mask; ; slot = (slot + 2) & mask) {
      const entry = slots[slot]!
      if (entry === 0) return slot
      if (slots[slot + 1] !== hash || entries.getUint32(entry + ENTRY.length, true) !== to - from) continue
      let at = from
      while (at < to && bytes[at] === entries.getUint8(entry + ENTRY.key + at - from)) at++
      if (at === to) return slot
    }
  }

  #append(bytes: Uint8Array, from: number, to: number): number {
    const entry = this.#length
    this.#length += ENTRY.key + to - from
    this.#count++
    if (this.#length > this.#entries.byteLength) {
      const grown = new Uint8Array(2 * this.#length)
      grown.set(new Uint8Array(this.#entries.buffer))
      this.#entries = new DataView(grown.buffer)
    }
    this.#entries.setUint32(entry + ENTRY.length, to - from, true)
    for (let at = from; at < to; at++) this.#entries.setUint8(entry + ENTRY.key + at - from, bytes[at]!)
    return entry
  }

  #rehash(): void {
    const old = this.#slots
    const slots = new Int32Array(2 * old.length)
    const mask = slots.length - 2
    for (let from = 0; from < old.length; from += 2) {
      if (old[from] === 0) continue
      let slot = old[from + 1]! & mask
      while (slots[slot] !== 0) slot = (slot + 2) & mask
      slots[slot] = old[from]!
      slots[slot + 1] = old[from + 1]!
    }
    this.#slots = slots
  }
}
