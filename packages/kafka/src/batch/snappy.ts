/** Opens Snappy: one block, or several behind each other as Java's clients write them. */
import type { Steps } from '../codec/steps.ts'
import { corrupt } from './batch-error.ts'
import { BLOCK_PARTS, Output } from './output.ts'

/** Java's library begins with this, and two versions. */
const JAVA_MARK = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0]
const JAVA_HEAD_BYTES = 16

/** @throws BatchError */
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
  out.makeRoom(length)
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
