/** A growable, size-limited output buffer for LZ4 and Snappy. */
import { corrupt, tooLarge } from './batch-error.ts'

const FIRST_BYTES = 16_384
/** Up to this length, a byte loop is faster than a bulk copy. */
const LOOP_BYTES_MAX = 32
/** Number of literals and matches that take about a millisecond to decompress. */
const STEP_PARTS = 16_384

export class Output {
  readonly #bytesMax: number
  #buffer: Uint8Array
  #length = 0
  #parts = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
    this.#buffer = new Uint8Array(Math.min(FIRST_BYTES, bytesMax))
  }

  get length(): number {
    return this.#length
  }

  get bytes(): Uint8Array {
    return this.#buffer.subarray(0, this.#length)
  }

  /**
   * Counts decoded literals and matches, including empty ones.
   * @returns whether it is time to yield
   */
  endsStep(parts: number): boolean {
    this.#parts += parts
    if (this.#parts < STEP_PARTS) return false
    this.#parts = 0
    return true
  }

  add(source: Uint8Array, from: number, bytes: number): void {
    const buffer = this.reserve(bytes)
    const at = this.#length
    if (bytes > LOOP_BYTES_MAX) buffer.set(source.subarray(from, from + bytes), at)
    else for (let i = 0; i < bytes; i++) buffer[at + i] = source[from + i]!
    this.#length += bytes
  }

  /** Appends the lowest 8 bits of `value`. */
  addByte(value: number): void {
    this.reserve(1)[this.#length++] = value
  }

  /**
   * Copies a match from `distance` bytes back. Source and target may overlap.
   * @throws BatchError for an invalid distance
   */
  repeat(distance: number, bytes: number): void {
    const at = this.#length
    if (distance === 0 || distance > at) throw corrupt('the compressed data refers to bytes before its beginning')
    const buffer = this.reserve(bytes)
    if (distance >= bytes && bytes > LOOP_BYTES_MAX) buffer.copyWithin(at, at - distance, at - distance + bytes)
    else for (let i = at; i < at + bytes; i++) buffer[i] = buffer[i - distance]!
    this.#length += bytes
  }

  /**
   * Grows the buffer to hold `bytes` more.
   * @throws BatchError if that exceeds the size limit
   */
  reserve(bytes: number): Uint8Array {
    const needed = this.#length + bytes
    if (needed <= this.#buffer.length) return this.#buffer
    if (needed > this.#bytesMax) throw tooLarge(this.#bytesMax)
    const larger = new Uint8Array(Math.min(this.#bytesMax, Math.max(needed, this.#buffer.length * 2)))
    larger.set(this.bytes)
    this.#buffer = larger
    return larger
  }
}

/** The decompression work charged for starting a block, in units of one decoded literal. */
export const BLOCK_PARTS = 16
