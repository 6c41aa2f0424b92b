/**
 * The Snappy codec. Reads a raw block or the multi-block framing of Java clients. Writes a raw block, which all clients
 * read.
 */
import type { Steps } from '../codec/steps.ts'
import { corrupt } from './batch-error.ts'
import { BLOCK_BYTES, findMatches } from './match-finder.ts'
import { BLOCK_PARTS, Output } from './output.ts'

/** Magic bytes of snappy-java's framing. Two version numbers follow them. */
const JAVA_MARK = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0]
const JAVA_HEAD_BYTES = 16
/** The densest element is a copy of 64 bytes, which takes three. */
const EXPANSION_MAX = 22

/** @throws BatchError if the data is corrupt, or decompresses to more than `bytesMax` */
export function* openSnappy(packed: Uint8Array, bytesMax: number): Steps<Uint8Array> {
  const out = new Output(bytesMax)
  yield* JAVA_MARK.every((byte, at) => packed[at] === byte) ? openBlocks(packed, out) : openBlock(packed, out)
  return out.bytes
}

function* openBlocks(packed: Uint8Array, out: Output): Steps<void> {
  const view = new DataView(packed.buffer, packed.byteOffset, packed.length)
  for (let at = JAVA_HEAD_BYTES; at < packed.length; ) {
    if (packed.length - at < 4) throw corrupt('snappy: a block has no length')
    const length = view.getUint32(at)
    at += 4
    if (length > packed.length - at) throw corrupt('snappy: a block is cut off')
    yield* openBlock(packed.subarray(at, at + length), out)
    at += length
    if (out.endsStep(BLOCK_PARTS)) yield
  }
}

function* openBlock(packed: Uint8Array, out: Output): Steps<void> {
  let at = 0
  const next = (): number => {
    const byte = packed[at++]
    if (byte === undefined) throw corrupt('snappy: the data is cut off')
    return byte
  }
  const number = (bytes: number): number => {
    let value = 0
    for (let i = 0; i < bytes; i++) value += next() * 2 ** (8 * i)
    return value
  }
  const length = readLength(next)
  // The declared length is trusted only as far as the block's bytes can produce it.
  out.reserve(Math.min(length, packed.length * EXPANSION_MAX))
  const start = out.length
  const end = start + length
  while (at < packed.length) {
    if (out.endsStep(1)) yield
    const tag = next()
    const kind = tag & 3
    if (kind === 0) {
      const short = tag >>> 2
      const bytes = (short < 60 ? short : number(short - 59)) + 1
      if (bytes > packed.length - at || bytes > end - out.length) throw corrupt('snappy: a literal is too long')
      out.add(packed, at, bytes)
      at += bytes
      continue
    }
    const bytes = kind === 1 ? ((tag >>> 2) & 7) + 4 : (tag >>> 2) + 1
    const distance = kind === 1 ? ((tag >>> 5) << 8) + next() : number(kind === 2 ? 2 : 4)
    if (bytes > end - out.length || distance > out.length - start) throw corrupt('snappy: a copy leaves its block')
    out.repeat(distance, bytes)
  }
  if (out.length !== end) throw corrupt('snappy: bytes are missing')
}

function readLength(next: () => number): number {
  let length = 0
  for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
    if (shift > 28) throw corrupt('snappy: the length is no number')
    byte = next()
    length += (byte & 0x7f) * 2 ** shift
  }
  return length
}

const COPY_BYTES_MAX = 64

export function* packSnappy(plain: Uint8Array): Steps<Uint8Array> {
  const out = new Output(Number.POSITIVE_INFINITY)
  let length = plain.length
  for (; length >= 0x80; length >>>= 7) out.addByte(length | 0x80)
  out.addByte(length)
  for (let start = 0; start < plain.length; start += BLOCK_BYTES) {
    if (start > 0) yield
    const part = plain.subarray(start, start + BLOCK_BYTES)
    const rest = findMatches(part, (from, at, distance, bytes) => {
      addLiteral(out, part, from, at - from)
      for (let left = bytes; left > 0; left -= COPY_BYTES_MAX) addCopy(out, distance, Math.min(left, COPY_BYTES_MAX))
    })
    addLiteral(out, part, rest, part.length - rest)
  }
  return out.bytes
}

function addLiteral(out: Output, source: Uint8Array, from: number, bytes: number): void {
  if (bytes === 0) return
  if (bytes <= 60) out.addByte((bytes - 1) << 2)
  else {
    // Snappy's tag 61 means that a two-byte literal length follows.
    out.addByte(61 << 2)
    out.addByte(bytes - 1)
    out.addByte((bytes - 1) >>> 8)
  }
  out.add(source, from, bytes)
}

function addCopy(out: Output, distance: number, bytes: number): void {
  const isShort = bytes >= 4 && bytes < 12 && distance < 2_048
  out.addByte(isShort ? ((distance >>> 8) << 5) | ((bytes - 4) << 2) | 1 : ((bytes - 1) << 2) | 2)
  out.addByte(distance)
  if (!isShort) out.addByte(distance >>> 8)
}
