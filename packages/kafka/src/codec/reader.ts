/** Reads the primitive types of Kafka's protocol. Every length is bounds-checked before allocation. */
import { LimitError, ProtocolError } from './protocol-error.ts'

const TWO_32 = 0x1_0000_0000

export class Reader {
  at = 0
  /** Number of array items read from the Kafka message so far. */
  items = 0
  /** Total bytes of the strings read from the Kafka message so far. */
  textBytes = 0
  readonly #bytes: Buffer
  #counts: Map<string, number> | undefined

  /** @param bytes must not change while decoded values are in use, since byte fields are views of it */
  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  get left(): number {
    return this.#bytes.length - this.at
  }

  int8(): number {
    return this.#bytes.readInt8(this.#take(1))
  }

  int16(): number {
    return this.#bytes.readInt16BE(this.#take(2))
  }

  int32(): number {
    return this.#bytes.readInt32BE(this.#take(4))
  }

  uint32(): number {
    return this.#bytes.readUInt32BE(this.#take(4))
  }

  /** A 64-bit integer as a JavaScript number, which loses precision above 2^53. */
  int64(): number {
    return this.int32() * TWO_32 + this.uint32()
  }

  uvarint(): number {
    return this.#number(5)
  }

  /** Reads a zigzag varint of up to 64 bits. Loses precision above 2^53. */
  varint(): number {
    const value = this.#number(10)
    return value % 2 === 0 ? value / 2 : -(value + 1) / 2
  }

  /** Returns the next `length` bytes without copying them. */
  bytes(length: number): Uint8Array {
    const from = this.#take(length)
    return this.#bytes.subarray(from, from + length)
  }

  text(length: number): string {
    const from = this.#take(length)
    this.textBytes += length
    return this.#bytes.toString('utf8', from, from + length)
  }

  /**
   * Checks an array's length before its items are read.
   *
   * @param max limit on the total items of all arrays with this field name in the message
   */
  announce(name: string, count: number, max: number): void {
    if (count === 0) return
    if (count > this.left) throw new ProtocolError(`a list of ${count} ${name} is longer than the message`)
    this.#counts ??= new Map()
    const total = (this.#counts.get(name) ?? 0) + count
    if (total > max) throw new LimitError(name, max)
    this.#counts.set(name, total)
  }

  #number(bytesMax: number): number {
    let value = 0
    let unit = 1
    for (let i = 0; i < bytesMax; i++) {
      const byte = this.#bytes[this.#take(1)]!
      value += (byte & 0x7f) * unit
      if (byte < 0x80) return value
      unit *= 0x80
    }
    throw new ProtocolError('a number has too many bytes')
  }

  #take(length: number): number {
    const from = this.at
    if (length < 0 || length > this.#bytes.length - from)
      throw new ProtocolError(
        `the message has ${this.#bytes.length} bytes, and ${length} are needed behind byte ${from}`,
      )
    this.at = from + length
    return from
  }
}
