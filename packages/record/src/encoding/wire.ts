/**
 * The part of protobuf's wire format that record sets need: varints up to 2^53, tags and length-delimited fields.
 *
 * {@link ByteSink} writes to memory that grows and can be reused. {@link WireReader} checks every length and names the
 * field in every error. This module does not depend on the structure of records.
 */
import { MillraceError } from '../base/errors.ts'
import { acquireMemory, releaseMemory } from './spare-memory.ts'

/** The protobuf wire types that record sets use. */
export const WireType = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const

const SINK_BYTES_MIN = 256
/** The largest buffer that a `ByteSink` retains after `clear`. */
const SINK_BYTES_KEPT = 16_384

const encoder = new TextEncoder()
/** Up to this length, a loop is faster than a call of TextEncoder. */
const SHORT_TEXT = 48

/** A byte array that grows at its end. `clear` keeps a little memory, so that one sink can be used for a long time. */
export class ByteSink {
  bytes: Uint8Array
  length = 0
  #kept: Uint8Array

  constructor(capacity: number = SINK_BYTES_MIN) {
    this.bytes = new Uint8Array(capacity)
    this.#kept = this.bytes
  }

  clear(): void {
    this.length = 0
    this.#replace(this.#kept)
  }

  /** Ensures capacity for `more` additional bytes. */
  reserve(more: number): void {
    const needed = this.length + more
    if (needed > this.bytes.length) this.#grow(needed)
  }

  /** Enlarges the buffer. This slow path is separate because the capacity check runs for every number written. */
  #grow(needed: number): void {
    const capacity = Math.max(needed, this.bytes.length * 2)
    const isKept = capacity <= SINK_BYTES_KEPT
    const grown = isKept ? new Uint8Array(capacity) : acquireMemory(capacity)
    grown.set(this.view())
    this.#replace(grown)
    if (isKept) this.#kept = grown
  }

  #replace(bytes: Uint8Array): void {
    if (this.bytes !== this.#kept) releaseMemory(this.bytes)
    this.bytes = bytes
  }

  /** Appends a varint: an unsigned safe integer. */
  varint(value: number): void {
    this.reserve(8)
    this.length = writeVarint(this.bytes, this.length, value)
  }

  fixed32(value: number): void {
    this.reserve(4)
    const { bytes, length } = this
    bytes[length] = value
    bytes[length + 1] = value >>> 8
    bytes[length + 2] = value >>> 16
    bytes[length + 3] = value >>> 24
    this.length = length + 4
  }

  zeros(count: number): void {
    this.reserve(count)
    this.bytes.fill(0, this.length, this.length + count)
    this.length += count
  }

  append(bytes: Uint8Array, from = 0, to: number = bytes.length): void {
    const length = to - from
    this.reserve(length)
    const { bytes: target, length: at } = this
    const isWhole = length === bytes.length
    // For short arrays, a loop is faster than `Uint8Array.set`, and more so than a view that is created for it.
    if (length <= (isWhole ? 16 : 64)) for (let i = 0; i < length; i++) target[at + i] = bytes[from + i]!
    else target.set(isWhole ? bytes : bytes.subarray(from, to), at)
    this.length = at + length
  }

  /** Appends a string as UTF-8. An unpaired surrogate becomes U+FFFD. Returns the number of bytes. */
  text(text: string): number {
    this.reserve(text.length * 3)
    const start = this.length
    const written = text.length <= SHORT_TEXT ? writeAscii(this.bytes, start, text) : -1
    this.length = start + (written >= 0 ? written : encoder.encodeInto(text, this.bytes.subarray(start)).written)
    return this.length - start
  }

  /** The bytes written to the buffer so far, without copying them. */
  view(): Uint8Array {
    return this.bytes.subarray(0, this.length)
  }
}

/** The number of bytes that {@link ByteSink.text} writes. Unlike `TextEncoder.encode`, it allocates nothing for ASCII. */
export function utf8Length(text: string): number {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) > 0x7f) return encoder.encode(text).length
  return text.length
}

/**
 * Copies ASCII text into `target`.
 * @returns the number of bytes, or −1 if the text is not ASCII
 */
function writeAscii(target: Uint8Array, at: number, text: string): number {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code > 0x7f) return -1
    target[at + i] = code
  }
  return text.length
}

/** Number of bytes of `value` as a varint. */
export function varintBytes(value: number): number {
  if (value < 0x80) return 1
  if (value < 0x4000) return 2
  if (value < 0x20_0000) return 3
  if (value < 0x1000_0000) return 4
  return 5 + (value < 0x8_0000_0000 ? 0 : Math.floor(Math.log2(value) / 7) - 4)
}

/** Writes an unsigned safe integer as a varint and returns the position after it. */
export function writeVarint(target: Uint8Array, at: number, value: number): number {
  let rest = value
  let i = at
  while (rest > 0x7fff_ffff) {
    target[i++] = (rest % 128) | 0x80
    rest = Math.floor(rest / 128)
  }
  while (rest > 0x7f) {
    target[i++] = (rest & 0x7f) | 0x80
    rest >>>= 7
  }
  target[i++] = rest
  return i
}

/**
 * Zigzag encoding: converts a signed integer to an unsigned one that is small if the magnitude is small.
 *
 * @param value of a magnitude below 2^52
 */
export function zigzag(value: number): number {
  return value >= 0 ? value * 2 : -value * 2 - 1
}

function unzigzag(value: number): number {
  return value % 2 === 0 ? value / 2 : -(value + 1) / 2
}

/** Creates the error for a corrupt record set. `field` is the name in record.proto. */
export function corruptBatch(field: string, why: string): MillraceError {
  return new MillraceError('CORRUPT_BATCH', `record set: ${field}: ${why}`, { details: { field } })
}

/** Reads one protobuf message without copying. Positions are indexes into `bytes`. */
export class WireReader {
  readonly bytes: Uint8Array
  at: number
  readonly end: number

  constructor(bytes: Uint8Array, start = 0, end: number = bytes.length) {
    this.bytes = bytes
    this.at = start
    this.end = end
  }

  /** Reads a varint up to 2^53 − 1. */
  varint(field: string): number {
    const { bytes, end } = this
    let value = 0
    let scale = 1
    for (let i = this.at; i < end; i++) {
      const byte = bytes[i]!
      value += (byte & 0x7f) * scale
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) break
        this.at = i + 1
        return value
      }
      scale *= 128
      if (i - this.at >= 8) break
    }
    throw corruptBatch(field, 'is no varint of at most 53 bits')
  }

  /** Reads a varint up to 2^32 − 1. */
  uint32(field: string): number {
    const value = this.varint(field)
    if (value > 0xffff_ffff) throw corruptBatch(field, `${value} is above 2^32 − 1`)
    return value
  }

  /** Reads a length-delimited protobuf field without copying its bytes. */
  lengthDelimited(field: string): Uint8Array {
    const start = this.skipDelimited(field)
    return this.bytes.subarray(start, this.at)
  }

  /**
   * Skips a length-delimited field.
   * @returns the position of its content
   */
  skipDelimited(field: string): number {
    const length = this.varint(field)
    const start = this.at
    if (length > this.end - start) throw corruptBatch(field, `${length} bytes announced, ${this.end - start} left`)
    this.at = start + length
    return start
  }

  /** Skips the value of a field that this version does not know. */
  skip(wireType: number): void {
    if (wireType === WireType.varint) {
      while (this.at < this.end && this.bytes[this.at]! >= 0x80) this.at++
      this.at++
    } else if (wireType === WireType.bytes) this.skipDelimited('an unknown field')
    else if (wireType === WireType.fixed32) this.at += 4
    else if (wireType === WireType.fixed64) this.at += 8
    else throw corruptBatch('tag', `wire type ${wireType} does not exist`)
    if (this.at > this.end) throw corruptBatch('an unknown field', 'is truncated')
  }
}

/** Refuses a count that the list's bytes cannot hold, before memory is allocated for it. */
function checkCount(packed: Uint8Array, count: number, field: string): void {
  if (count > packed.length) throw corruptBatch(field, `has fewer than ${count} items`)
}

/** A packed list of uint32 varints with exactly `count` items. */
export function readPacked(packed: Uint8Array, count: number, field: string): Uint32Array {
  checkCount(packed, count, field)
  const items = new Uint32Array(count)
  const { length } = packed
  let at = 0
  for (let i = 0; i < count; i++) {
    const first = at < length ? packed[at]! : 0x80
    if (first < 0x80) {
      items[i] = first
      at++
      continue
    }
    const reader = new WireReader(packed, at)
    if (at >= length) throw corruptBatch(field, `has fewer than ${count} items`)
    items[i] = reader.uint32(field)
    at = reader.at
  }
  if (at !== length) throw corruptBatch(field, `has more than ${count} items`)
  return items
}

/** A packed list of zigzag varints with exactly `count` items. */
export function readSigned(packed: Uint8Array, count: number, field: string): Float64Array {
  checkCount(packed, count, field)
  const items = new Float64Array(count)
  const reader = new WireReader(packed)
  for (let i = 0; i < count; i++) {
    const first = packed[reader.at] ?? 0x80
    if (first < 0x80) {
      items[i] = (first >>> 1) ^ -(first & 1)
      reader.at++
    } else if (reader.at >= reader.end) throw corruptBatch(field, `has fewer than ${count} items`)
    else items[i] = unzigzag(reader.varint(field))
  }
  if (reader.at !== reader.end) throw corruptBatch(field, `has more than ${count} items`)
  return items
}

/** A packed list of varints up to 2^53 − 1 with exactly `count` items. */
export function readVarints(packed: Uint8Array, count: number, field: string): readonly number[] {
  const reader = new WireReader(packed)
  const items = Array.from({ length: count }, () => reader.varint(field))
  if (reader.at !== reader.end) throw corruptBatch(field, `has more than ${count} items`)
  return items
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/**
 * Decodes UTF-8.
 * @throws CORRUPT_BATCH for invalid bytes
 */
export function readText(bytes: Uint8Array, field: string): string {
  try {
    return decoder.decode(bytes)
  } catch (error) {
    throw new MillraceError('CORRUPT_BATCH', `record set: ${field}: not UTF-8`, { cause: error, details: { field } })
  }
}
