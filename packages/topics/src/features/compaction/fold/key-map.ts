/** Maps keys to offsets, outside of the JavaScript heap. It compares whole keys, so a collision never removes a record. */

import { type HashSeed, halfSipHash } from '../../keys/key-hash.ts'
import { COMPACTION_LIMITS } from '../compaction-limits.ts'

/** An entry is the offset as f64, the hash and the key's length as u32, and then the key. */
const ENTRY = { offset: 0, hash: 8, length: 12, key: 16 } as const

/** In all methods the key is `bytes[from, to)`. */
export class KeyMap {
  readonly #seed: HashSeed
  /** Positions in `#entries`, with linear probing. 0 marks a free slot. */
  #slots = new Uint32Array(16)
  #entries = Buffer.alloc(1_024)
  #length = 1
  #count = 0

  constructor(seed: HashSeed) {
    this.#seed = seed
  }

  /** A full map still takes keys, so that its caller can finish a step. */
  get isFull(): boolean {
    return this.#length + this.#slots.byteLength >= COMPACTION_LIMITS.keyMapBytes
  }

  /** @returns −1 for an unknown key */
  get(bytes: Uint8Array, from: number, to: number): number {
    if (this.#count === 0) return -1
    const entry = this.#slots[this.#slotOf(halfSipHash(bytes, from, to, this.#seed), bytes, from, to)]!
    return entry === 0 ? -1 : this.#entries.readDoubleLE(entry + ENTRY.offset)
  }

  set(bytes: Uint8Array, from: number, to: number, offset: number): void {
    const hash = halfSipHash(bytes, from, to, this.#seed)
    const slot = this.#slotOf(hash, bytes, from, to)
    this.#slots[slot] ||= this.#append(hash, bytes.subarray(from, to))
    this.#entries.writeDoubleLE(offset, this.#slots[slot] + ENTRY.offset)
    if (2 * this.#count > this.#slots.length) this.#rehash()
  }

  #slotOf(hash: number, bytes: Uint8Array, from: number, to: number): number {
    const entries = this.#entries
    const mask = this.#slots.length - 1
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const entry = this.#slots[slot]!
      if (entry === 0) return slot
      if (entries.readUInt32LE(entry + ENTRY.length) !== to - from) continue
      let at = from
      while (at < to && bytes[at] === entries[entry + ENTRY.key + at - from]) at++
      if (at === to) return slot
    }
  }

  #append(hash: number, key: Uint8Array): number {
    const entry = this.#length
    this.#length += ENTRY.key + key.length
    this.#count++
    if (this.#length > this.#entries.length)
      this.#entries = Buffer.concat([this.#entries], Math.ceil(1.5 * this.#length))
    this.#entries.writeUInt32LE(hash, entry + ENTRY.hash)
    this.#entries.writeUInt32LE(key.length, entry + ENTRY.length)
    this.#entries.set(key, entry + ENTRY.key)
    return entry
  }

  #rehash(): void {
    const slots = new Uint32Array(2 * this.#slots.length)
    const mask = slots.length - 1
    for (const entry of this.#slots) {
      if (entry === 0) continue
      let slot = this.#entries.readUInt32LE(entry + ENTRY.hash) & mask
      while (slots[slot] !== 0) slot = (slot + 1) & mask
      slots[slot] = entry
    }
    this.#slots = slots
  }
}
