/** Where LZ4 and Snappy are packed and unpacked to. It grows with what is there, up to a limit. */
import { corrupt, tooLarge } from './batch-error.ts'

const FIRST_BYTES = 16_384
/** Fewer bytes are copied faster one by one. */
const LOOP_BYTES_MAX = 32
/** Literals and repetitions that take about a millisecond. */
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

  /** Counts parts of the input, also empty ones. @returns whether it is time for a pause */
  endsStep(parts: number): boolean {
    this.#parts += parts
    if (this.#parts < STEP_PARTS) return false
    this.#parts = 0
    return true
  }

  /** @throws BatchError */
  add(source: Uint8Array, from: number, bytes: number): void {
    const buffer = this.makeRoom(bytes)
    const at = this.#length
    if (bytes > LOOP_BYTES_MAX) buffer.set(source.subarray(from, from + bytes), at)
    else for (let i = 0; i < bytes; i++) buffer[at + i] = source[from + i]!
    this.#length += bytes
  }

  /** The lowest 8 bits of the value. @throws BatchError */
  addByte(value: number): void {
    this.makeRoom(1)[this.#length++] = value
  }

  /** Repeats bytes that were written before. Those that it writes may be among them. @throws BatchError */
  repeat(distance: number, bytes: number): void {
    const at = this.#length
    if (distance === 0 || distance > at) throw corrupt('the compressed data refers to bytes before its beginning')
    const buffer = this.makeRoom(bytes)
    if (distance >= bytes && bytes > LOOP_BYTES_MAX) buffer.copyWithin(at, at - distance, at - distance + bytes)
    else for (let i = at; i < at + bytes; i++) buffer[i] = buffer[i - distance]!
    this.#length += bytes
  }

  /** @throws BatchError */
  makeRoom(bytes: number): Uint8Array {
    const needed = this.#length + bytes
    if (needed <= this.#buffer.length) return this.#buffer
    if (needed > this.#bytesMax) throw tooLarge(this.#bytesMax)
    const larger = new Uint8Array(Math.min(this.#bytesMax, Math.max(needed, this.#buffer.length * 2)))
    larger.set(this.bytes)
    this.#buffer = larger
    return larger
  }
}

/** What beginning a block takes, as the time for so many literals. */
export const BLOCK_PARTS = 16
