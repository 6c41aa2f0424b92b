/**
 * Compresses and decompresses LZ4 frames. Their checksums are not verified, since the batch's CRC covers the same
 * bytes.
 */
import type { Steps } from '../codec/steps.ts'
import { corrupt } from './batch-error.ts'
import { BLOCK_BYTES, findMatches, MATCH_BYTES_MIN } from './match-finder.ts'
import { BLOCK_PARTS, Output } from './output.ts'

const MARK = 0x184d_2204
const UNPACKED_BLOCK = 0x8000_0000

/** Flag bits of the LZ4 frame descriptor. */
const HAS_BLOCK_CHECKSUMS = 0x10
const HAS_SIZE = 0x08
const HAS_CHECKSUM = 0x04
const HAS_DICTIONARY = 0x01

/** @throws BatchError if the data is corrupt, or decompresses to more than `bytesMax` */
export function* openLz4(packed: Uint8Array, bytesMax: number): Steps<Uint8Array> {
  const out = new Output(bytesMax)
  const view = new DataView(packed.buffer, packed.byteOffset, packed.length)
  const word = (at: number): number => {
    if (at + 4 > packed.length) throw corrupt('lz4: the data is cut off')
    return view.getUint32(at, true)
  }
  for (let at = 0; at < packed.length; ) {
    if (word(at) !== MARK) throw corrupt('lz4: this is no frame')
    const flags = packed[at + 4] ?? 0
    if ((flags & HAS_DICTIONARY) !== 0) throw corrupt('lz4: the frame needs a dictionary')
    at += 7 + ((flags & HAS_SIZE) === 0 ? 0 : 8)
    for (let size = word(at); size !== 0; size = word(at)) {
      at += 4
      const length = size % UNPACKED_BLOCK
      if (length > packed.length - at) throw corrupt('lz4: a block is cut off')
      if (size >= UNPACKED_BLOCK) out.add(packed, at, length)
      else yield* openBlock(packed.subarray(at, at + length), out)
      if (out.endsStep(BLOCK_PARTS)) yield
      at += length + ((flags & HAS_BLOCK_CHECKSUMS) === 0 ? 0 : 4)
    }
    at += 4 + ((flags & HAS_CHECKSUM) === 0 ? 0 : 4)
    if (out.endsStep(1)) yield
  }
  return out.bytes
}

function* openBlock(block: Uint8Array, out: Output): Steps<void> {
  let at = 0
  const next = (): number => {
    const byte = block[at++]
    if (byte === undefined) throw corrupt('lz4: a block is cut off')
    return byte
  }
  const length = (short: number): number => {
    let sum = short
    if (short === 15)
      for (let more = 255; more === 255; ) {
        more = next()
        sum += more
      }
    return sum
  }
  while (at < block.length) {
    const token = next()
    const literals = length(token >>> 4)
    if (literals > block.length - at) throw corrupt('lz4: a literal is too long')
    out.add(block, at, literals)
    at += literals
    if (at === block.length) return
    const distance = next() + (next() << 8)
    out.repeat(distance, length(token & 15) + 4)
    if (out.endsStep(2)) yield
  }
}

/** The LZ4 frame header: magic number, version 1 with independent blocks, 64 KiB block size, header checksum. */
const FRAME_HEAD = Uint8Array.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82)

export function* packLz4(plain: Uint8Array): Steps<Uint8Array> {
  const out = new Output(Number.POSITIVE_INFINITY)
  const addWord = (word: number): void => {
    for (let shift = 0; shift < 32; shift += 8) out.addByte(word >>> shift)
  }
  out.add(FRAME_HEAD, 0, FRAME_HEAD.length)
  for (let at = 0; at < plain.length; at += BLOCK_BYTES) {
    if (at > 0) yield
    const block = plain.subarray(at, at + BLOCK_BYTES)
    const packed = packBlock(block)
    const stored = packed.length < block.length ? packed : block
    addWord(stored.length + (stored === block ? UNPACKED_BLOCK : 0))
    out.add(stored, 0, stored.length)
  }
  addWord(0)
  return out.bytes
}

function packBlock(block: Uint8Array): Uint8Array {
  const out = new Output(2 * block.length + 16)
  const addLongLength = (length: number): void => {
    for (let rest = length - 15; rest >= 0; rest -= 255) out.addByte(Math.min(rest, 255))
  }
  const addLiterals = (from: number, to: number, matchLength: number): void => {
    out.addByte((Math.min(to - from, 15) << 4) | Math.min(matchLength, 15))
    addLongLength(to - from)
    out.add(block, from, to - from)
  }
  const rest = findMatches(block, (from, at, distance, length) => {
    addLiterals(from, at, length - MATCH_BYTES_MIN)
    out.addByte(distance)
    out.addByte(distance >>> 8)
    addLongLength(length - MATCH_BYTES_MIN)
  })
  addLiterals(rest, block.length, 0)
  return out.bytes
}
