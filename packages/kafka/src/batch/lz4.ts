/** Opens frames of LZ4. Their checksums are not compared: that of the batch covers the same bytes. */
import type { Steps } from '../codec/steps.ts'
import { corrupt } from './batch-error.ts'
import { BLOCK_PARTS, Output } from './output.ts'

const MARK = 0x184d_2204
const UNPACKED_BLOCK = 0x8000_0000

/** Flags of a frame. */
const HAS_BLOCK_CHECKSUMS = 0x10
const HAS_SIZE = 0x08
const HAS_CHECKSUM = 0x04
const HAS_DICTIONARY = 0x01

/** @throws BatchError */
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
