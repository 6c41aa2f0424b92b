/**
 * Writes the primitive types of Kafka's protocol. Large byte arrays are not copied, so a message may consist of several
 * buffers.
 */

const FIRST_BYTES = 256
/** A longer byte array is referenced instead of copied, unless it fits into the current buffer. */
const COPIED_BYTES_MAX = 4_096
/** Once a buffer reaches this size, a new one is started instead of growing it. */
const PART_BYTES = 262_144
const TWO_32 = 0x1_0000_0000
const NUMBER_BYTES_MAX = 10

export class Writer {
  /** Number of array items written to the Kafka message so far. */
  items = 0
  readonly #parts: Uint8Array[] = []
  #buffer: Buffer
  #at = 0
  #partsLength = 0
  #notCopied = 0

  /** @param bytes initial capacity; the buffer grows as needed */
  constructor(bytes: number = FIRST_BYTES) {
    // Writing a varint reserves its maximum size, so allow for that at the end.
    this.#buffer = Buffer.allocUnsafe(bytes + NUMBER_BYTES_MAX)
  }

  get length(): number {
    return this.#partsLength + this.#at
  }

  /** Bytes written so far, excluding large arrays that were referenced instead of copied. */
  get copiedLength(): number {
    return this.length - this.#notCopied
  }

  /** Returns the message's buffers. Nothing may be written afterwards. */
  finish(): readonly Uint8Array[] {
    this.#endPart()
    return this.#parts
  }

  int8(value: number): void {
    this.#at = this.#reserve(1).writeInt8(value, this.#at)
  }

  int16(value: number): void {
    this.#at = this.#reserve(2).writeInt16BE(value, this.#at)
  }

  int32(value: number): void {
    this.#at = this.#reserve(4).writeInt32BE(value, this.#at)
  }

  int64(value: number): void {
    const high = Math.floor(value / TWO_32)
    this.#reserve(8).writeInt32BE(high, this.#at)
    this.#at = this.#buffer.writeUInt32BE(value - high * TWO_32, this.#at + 4)
  }

  /** Writes a zigzag varint, as used in Kafka records. */
  varint(value: number): void {
    this.uvarint(zigzag(value))
  }

  uvarint(value: number): void {
    const buffer = this.#reserve(NUMBER_BYTES_MAX)
    let rest = value
    while (rest >= 0x80) {
      buffer[this.#at++] = (rest % 0x80) | 0x80
      rest = Math.floor(rest / 0x80)
    }
    buffer[this.#at++] = rest
  }

  bytes(value: Uint8Array): void {
    if (value.length > COPIED_BYTES_MAX && value.length > this.#buffer.length - this.#at) {
      this.#endPart()
      this.#parts.push(value)
      this.#partsLength += value.length
      this.#notCopied += value.length
      return
    }
    this.#reserve(value.length).set(value, this.#at)
    this.#at += value.length
  }

  #reserve(bytes: number): Buffer {
    if (this.#at + bytes <= this.#buffer.length) return this.#buffer
    if (this.#at >= PART_BYTES) this.#endPart()
    const larger = Buffer.allocUnsafe(Math.max(this.#buffer.length * 2, this.#at + bytes))
    larger.set(this.#buffer.subarray(0, this.#at))
    this.#buffer = larger
    return larger
  }

  #endPart(): void {
    if (this.#at === 0) return
    this.#parts.push(this.#buffer.subarray(0, this.#at))
    this.#partsLength += this.#at
    this.#buffer = Buffer.allocUnsafe(FIRST_BYTES)
    this.#at = 0
  }
}

/** Bytes that `Writer.varint` writes. */
export function varintBytes(value: number): number {
  let bytes = 1
  for (let rest = zigzag(value); rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++
  return bytes
}

function zigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value
}
