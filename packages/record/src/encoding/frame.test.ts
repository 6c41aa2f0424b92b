import { expect, test } from 'vitest'
import { crc32 } from '#crc32'
import {
  decodeFrame,
  decodeFrameHeader,
  FRAME_HEADER_BYTES,
  FRAME_PADDING,
  FrameCodec,
  FrameKind,
  frameBytes,
  framePayload,
  isSealedInPlace,
  sealFrame,
} from './frame.ts'

const AT = { group: 7, index: 12, term: 3, baseOffset: 2 ** 40, timestamp: 1_700_000_000_000, previousChain: 99 }

function body(payload: Uint8Array, payloadOwned?: boolean) {
  const producerId = new Uint8Array(16).fill(5)
  const about = { kind: FrameKind.records, codec: FrameCodec.none, recordCount: 3, producerId, producerEpoch: 1 }
  return { ...about, sequence: 4, payload, ...(payloadOwned !== undefined && { payloadOwned }) }
}

/** A payload with memory before and after it that contains no zeroes. */
function payloadIn(before: number, length: number, behind: number): Uint8Array {
  const memory = new Uint8Array(before + length + behind).fill(0xee)
  for (let i = 0; i < length; i++) memory[before + i] = i
  return memory.subarray(before, before + length)
}

test('a frame built around its payload equals one with a copied payload', () => {
  for (let length = 0; length < 40; length++) {
    const copied = sealFrame(body(payloadIn(0, length, 0)), AT)
    const payload = payloadIn(FRAME_PADDING.before + 3, length, FRAME_PADDING.behind)
    const inPlace = sealFrame(body(payload, true), AT)
    expect([...inPlace.bytes]).toEqual([...copied.bytes])
    expect(inPlace.header).toEqual(copied.header)
    expect(inPlace.bytes.buffer).toBe(payload.buffer)
    expect(framePayload(inPlace).byteOffset).toBe(payload.byteOffset)
    expect(decodeFrameHeader(inPlace.bytes)).toEqual(copied.header)
    expect(inPlace.bytes).toHaveLength(frameBytes(length))
  }
})

test('does not write outside the payload without enough room or without permission', () => {
  const { before, behind } = FRAME_PADDING
  const cases = [
    body(payloadIn(before, 33, behind)),
    body(payloadIn(before, 33, behind), false),
    body(payloadIn(before - 1, 33, behind), true),
    body(payloadIn(before, 33, 6), true),
  ]
  for (const given of cases) {
    const around = new Uint8Array(given.payload.buffer).slice()
    expect(isSealedInPlace(given)).toBe(false)
    const { bytes } = sealFrame(given, AT)
    expect(bytes.buffer).not.toBe(given.payload.buffer)
    expect([...new Uint8Array(given.payload.buffer)]).toEqual([...around])
  }
  // A length that needs no padding needs no room after the payload.
  expect(isSealedInPlace(body(payloadIn(before, 32, 0), true))).toBe(true)
  expect(FRAME_HEADER_BYTES).toBe(before)
})

test('a frame has the feature level of its cluster from level 8 on; before, its bytes are those of earlier versions', () => {
  const levelAt = (level: number) => decodeFrameHeader(sealFrame(body(new Uint8Array(5)), { ...AT, level }).bytes)
  expect(levelAt(8)).toMatchObject({ level: 8 })
  expect(levelAt(7)).toMatchObject({ level: 0 })
  expect(sealFrame(body(new Uint8Array(5)), { ...AT, level: 7 })).toEqual(sealFrame(body(new Uint8Array(5)), AT))
})

test('refuses a frame with an unknown flag as one of a later version', () => {
  const { bytes } = sealFrame(body(new Uint8Array(5)), AT)
  bytes[7] = 0x10
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(96, crc32(bytes.subarray(0, 96)), true)
  expect(decodeFrameHeader(bytes)).toBe('version')
})

/** A frame with one 32-bit word of its header replaced, and a correct header checksum. */
function withWord(at: number, word: number): Uint8Array {
  const { bytes } = sealFrame(body(new Uint8Array(0)), AT)
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  view.setUint32(at, word, true)
  view.setUint32(96, crc32(bytes.subarray(0, 96)), true)
  return bytes
}

test.each([2 ** 31 - 104, 2 ** 31, 2 ** 32 - 104, 2 ** 32 - 1])('a frame that declares %i bytes is short', length => {
  expect(frameBytes(length)).toBeGreaterThan(length)
  expect(decodeFrame(withWord(12, length))).toBe('short')
})

test.each([24, 32, 40, 48, 56])('the number at byte %i of a header must be a safe integer', at => {
  expect(decodeFrameHeader(withWord(at + 4, 2 ** 21 - 1))).toBeTypeOf('object')
  expect(decodeFrameHeader(withWord(at + 4, 2 ** 21))).toBe('number')
})
