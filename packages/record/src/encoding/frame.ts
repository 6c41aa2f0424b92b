/**
 * A frame is one log entry as bytes. The same bytes are sent between nodes, stored in the log of every replica, and
 * sent to readers.
 *
 * A frame consists of a header of {@link FRAME_HEADER_BYTES} bytes, the payload, and zeroes up to a multiple of 8. The
 * leader builds it once, when it seals the entry. Layout (little-endian): docs/internals/log-format.md.
 *
 * The chain connects a frame to everything before it: chain(n) = crc32(header bytes 0..91 of n, seeded with
 * chain(n−1)). The header contains the checksum of the payload, so the chain covers the payloads too.
 */
import { crc32 } from '#crc32'
import { crc32Between } from '../platform/crc32-portable.ts'

export const FRAME_HEADER_BYTES = 104
/** "MLF1" as a little-endian integer. */
export const FRAME_MAGIC = 0x3146_4c4d
export const FRAME_VERSION = 1

/**
 * The kind of an entry. Only `records` and `filler` use offsets. An unknown kind stops the group, because this version
 * is too old for it.
 */
export const FrameKind = {
  /** The empty entry at the start of a leader's term. */
  noop: 1,
  /** A change of the group's Raft configuration. */
  configuration: 2,
  /** A record set from a producer. */
  records: 3,
  /** A command for a generic state machine, including the catalogue. */
  command: 4,
  /** Moves the log start of a partition. */
  logStart: 5,
  /** Marks an earlier range of unreadable or unappliable entries as abandoned by an operator. */
  lostRange: 6,
  /** Changes to the state of a partition's consumer groups, such as hand-outs and settlements. */
  cursor: 7,
  /** Begins a segment on every replica, so that a trim up to it removes all bytes of earlier entries. */
  purge: 8,
  /** Stands in for an abandoned entry, and takes the offsets of abandoned records. */
  filler: 9,
  /** Ends the hold on a partition's jobs that a `lostRange` entry began. */
  resume: 10,
} as const
export type FrameKind = (typeof FrameKind)[keyof typeof FrameKind]

/** How the value block of a record set is compressed. The broker never decompresses it. */
export const FrameCodec = { none: 0, zstd: 1 } as const
export type FrameCodec = (typeof FrameCodec)[keyof typeof FrameCodec]

/** The algorithm of all checksums in a frame, in bits 0–3 of `flags`. 0: CRC-32 (IEEE). All other bits must be 0. */
export const CHECKSUM_CRC32 = 0

/**
 * The fields of a frame header. Numbers are safe integers. `producerId` has 16 bytes, which are all zero if there is no
 * producer.
 */
export interface FrameHeader {
  readonly kind: FrameKind
  readonly codec: FrameCodec
  readonly flags: number
  readonly payloadLength: number
  /** Number of offsets that this frame uses. Only frames of kind `records` or `filler` use any. */
  readonly recordCount: number
  /**
   * The cluster's feature level when the entry was created, which determines how it is applied. Levels below 8 are
   * stored as 0.
   */
  readonly level: number
  readonly group: number
  readonly index: number
  readonly term: number
  /** Offset of the first record; for frames without records, the next free offset. */
  readonly baseOffset: number
  /**
   * Wall clock of the leader when it sealed the entry, milliseconds since 1970. May be lower than in the frame before,
   * if a clock was ahead.
   */
  readonly timestamp: number
  readonly producerId: Uint8Array
  readonly producerEpoch: number
  readonly sequence: number
  readonly payloadCrc: number
  readonly chain: number
  readonly headerCrc: number
}

/** A whole frame, including its padding, together with the decoded header. The bytes must not be changed. */
export interface Frame {
  readonly header: FrameHeader
  readonly bytes: Uint8Array
}

/** Length of a whole frame with a payload of `payloadLength` bytes: a multiple of 8. */
export function frameBytes(payloadLength: number): number {
  // A header may declare up to 2^32 − 1 bytes, which a bit mask would turn into a length of 0 or less.
  return Math.ceil((FRAME_HEADER_BYTES + payloadLength) / 8) * 8
}

/** A frame's content, which is known before its log position is. */
export interface FrameBody {
  readonly kind: FrameKind
  readonly codec: FrameCodec
  readonly recordCount: number
  readonly producerId: Uint8Array
  readonly producerEpoch: number
  readonly sequence: number
  readonly payload: Uint8Array
  /** Checksum of `payload`, if it is already known. */
  readonly payloadCrc?: number
  /** Allows the frame to overwrite the memory around `payload`. With enough space there, no copy is needed. */
  readonly payloadOwned?: boolean
}

/**
 * The part of a frame that is known when it is sealed: its position in the log, and the chain of the frame before it.
 */
export interface FramePosition {
  readonly group: number
  readonly index: number
  readonly term: number
  readonly baseOffset: number
  readonly timestamp: number
  readonly previousChain: number
  /** Feature level of the cluster. Default 0. */
  readonly level?: number
}

/** The first feature level that is recorded in frame headers. */
const LEVEL_IN_FRAMES = 8

/** 16 zero bytes: the producer id of frames without a producer. */
export const NO_PRODUCER: Uint8Array = new Uint8Array(16)

/** The space needed before and after a payload to build its frame in place. */
export const FRAME_PADDING: { readonly before: number; readonly behind: number } = {
  before: FRAME_HEADER_BYTES,
  behind: 7,
}

/** Whether a frame can be built around the payload without copying it. */
export function isSealedInPlace({ payload, payloadOwned }: Pick<FrameBody, 'payload' | 'payloadOwned'>): boolean {
  if (payloadOwned !== true || payload.byteOffset < FRAME_HEADER_BYTES) return false
  return payload.byteOffset - FRAME_HEADER_BYTES + frameBytes(payload.length) <= payload.buffer.byteLength
}

/** Returns the buffer for a whole frame, with the payload in position and zeroes around it. */
function frameAround(body: FrameBody): Uint8Array {
  const { payload } = body
  const length = frameBytes(payload.length)
  if (!isSealedInPlace(body)) {
    const bytes = new Uint8Array(length)
    bytes.set(payload, FRAME_HEADER_BYTES)
    return bytes
  }
  const bytes = new Uint8Array(payload.buffer, payload.byteOffset - FRAME_HEADER_BYTES, length)
  bytes.fill(0, 0, FRAME_HEADER_BYTES)
  bytes.fill(0, FRAME_HEADER_BYTES + payload.length)
  return bytes
}

/**
 * Builds the frame in a buffer that disk, peers and readers then share. The payload is copied unless the frame may use
 * the memory around it.
 */
export function sealFrame(body: FrameBody, at: FramePosition): Frame {
  const { payload } = body
  const bytes = frameAround(body)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const payloadCrc = body.payloadCrc ?? crc32(payload)
  const level = at.level === undefined || at.level < LEVEL_IN_FRAMES ? 0 : at.level
  view.setUint32(0, FRAME_MAGIC, true)
  view.setUint8(4, FRAME_VERSION)
  view.setUint8(5, body.kind)
  view.setUint8(6, body.codec)
  view.setUint8(7, CHECKSUM_CRC32)
  view.setUint32(8, FRAME_HEADER_BYTES, true)
  view.setUint32(12, payload.length, true)
  view.setUint32(16, body.recordCount, true)
  view.setUint8(20, level)
  setSafe(view, 24, at.group)
  setSafe(view, 32, at.index)
  setSafe(view, 40, at.term)
  setSafe(view, 48, at.baseOffset)
  setSafe(view, 56, at.timestamp)
  bytes.set(body.producerId, 64)
  view.setUint32(80, body.producerEpoch, true)
  view.setUint32(84, body.sequence, true)
  view.setUint32(88, payloadCrc, true)
  const chain = chainOf(bytes, at.previousChain)
  view.setUint32(92, chain, true)
  const headerCrc = crc32Between(bytes, 0, 96)
  view.setUint32(96, headerCrc, true)
  const header: FrameHeader = {
    kind: body.kind,
    codec: body.codec,
    flags: CHECKSUM_CRC32,
    payloadLength: payload.length,
    recordCount: body.recordCount,
    level,
    group: at.group,
    index: at.index,
    term: at.term,
    baseOffset: at.baseOffset,
    timestamp: at.timestamp,
    producerId: body.producerId,
    producerEpoch: body.producerEpoch,
    sequence: body.sequence,
    payloadCrc,
    chain,
    headerCrc,
  }
  return { header, bytes }
}

/** Builds a frame with the chain value `chain`, by choosing its `sequence`. */
export function sealFrameWithChain(body: FrameBody, at: FramePosition, chain: number): Frame {
  const { bytes } = sealFrame({ ...body, sequence: 0 }, at)
  // CRC-32 adds each four bytes to its state, so the sequence is the difference between the state reached and needed.
  const sequence = (crc32Between(bytes, 0, 84, at.previousChain) ^ crc32Before(bytes, 84, 92, chain)) >>> 0
  return sealFrame({ ...body, sequence }, at)
}

/** The chain value of the frame at `bytes[0]` if it follows `previousChain`. */
export function chainOf(bytes: Uint8Array, previousChain: number): number {
  return crc32Between(bytes, 0, 92, previousChain)
}

/** The chain value that the frame at `bytes[0]` must follow to have the chain value `chain`. */
export function chainBefore(bytes: Uint8Array, chain: number): number {
  return crc32Before(bytes, 0, 92, chain)
}

/** Runs CRC-32 backwards: the value from which the bytes [start, end) lead to `crc`. */
function crc32Before(bytes: Uint8Array, start: number, end: number, crc: number): number {
  let state = ~crc
  for (let at = end - 1; at >= start; at--) {
    for (let bit = 0; bit < 8; bit++) state = state < 0 ? ((state ^ 0xedb8_8320) << 1) | 1 : state << 1
    state ^= bytes[at]!
  }
  return ~state >>> 0
}

/** The payload, as a view of the frame. */
export function framePayload(frame: Frame): Uint8Array {
  return frame.bytes.subarray(FRAME_HEADER_BYTES, FRAME_HEADER_BYTES + frame.header.payloadLength)
}

/** The next free offset after this frame. */
export function nextOffsetAfter(header: FrameHeader): number {
  return header.baseOffset + header.recordCount
}

export type FrameFault =
  'short' | 'magic' | 'version' | 'header-checksum' | 'length' | 'number' | 'payload-checksum' | 'padding'

/**
 * Reads the header at `start` and verifies its checksum, but not that of the payload. `producerId` in the result is a
 * view of `bytes`.
 *
 * @returns the header, or the reason why it is not valid
 */
export function decodeFrameHeader(bytes: Uint8Array, start = 0): FrameHeader | FrameFault {
  if (bytes.length - start < FRAME_HEADER_BYTES) return 'short'
  if (getU32(bytes, start) !== FRAME_MAGIC) return 'magic'
  const headerCrc = getU32(bytes, start + 96)
  if (crc32Between(bytes, start, start + 96) !== headerCrc) return 'header-checksum'
  // An unknown header flag may change the meaning of the rest of the frame.
  if (bytes[start + 4] !== FRAME_VERSION || bytes[start + 7] !== CHECKSUM_CRC32) return 'version'
  if (getU32(bytes, start + 8) !== FRAME_HEADER_BYTES) return 'length'
  const header: FrameHeader = {
    kind: bytes[start + 5] as FrameKind,
    codec: bytes[start + 6] as FrameCodec,
    flags: bytes[start + 7]!,
    payloadLength: getU32(bytes, start + 12),
    recordCount: getU32(bytes, start + 16),
    level: bytes[start + 20]!,
    group: getSafe(bytes, start + 24),
    index: getSafe(bytes, start + 32),
    term: getSafe(bytes, start + 40),
    baseOffset: getSafe(bytes, start + 48),
    timestamp: getSafe(bytes, start + 56),
    producerId: bytes.subarray(start + 64, start + 80),
    producerEpoch: getU32(bytes, start + 80),
    sequence: getU32(bytes, start + 84),
    payloadCrc: getU32(bytes, start + 88),
    chain: getU32(bytes, start + 92),
    headerCrc,
  }
  const { group, index, term, baseOffset, timestamp } = header
  return Number.isNaN(group + index + term + baseOffset + timestamp) ? 'number' : header
}

/** Reads and verifies the whole frame at `start`. The bytes in the result are a view of `bytes`. */
export function decodeFrame(bytes: Uint8Array, start = 0): Frame | FrameFault {
  const header = decodeFrameHeader(bytes, start)
  if (typeof header === 'string') return header
  const length = frameBytes(header.payloadLength)
  if (bytes.length - start < length) return 'short'
  const frame = { header, bytes: bytes.subarray(start, start + length) }
  if (crc32(framePayload(frame)) !== header.payloadCrc) return 'payload-checksum'
  return paddingIsZero(frame) ? frame : 'padding'
}

/** The bytes that no checksum covers must be zero: the last four of the header, and those after the payload. */
function paddingIsZero({ header, bytes }: Frame): boolean {
  for (let at = 100; at < FRAME_HEADER_BYTES; at++) if (bytes[at] !== 0) return false
  for (let at = FRAME_HEADER_BYTES + header.payloadLength; at < bytes.length; at++) if (bytes[at] !== 0) return false
  return true
}

function setSafe(view: DataView, at: number, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`not a safe unsigned integer: ${value}`)
  view.setUint32(at, value % 0x1_0000_0000, true)
  view.setUint32(at + 4, Math.floor(value / 0x1_0000_0000), true)
}

// Read byte by byte, because creating a DataView for every frame would cost more than all reads through it.

function getU32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
}

/** Reads a 64-bit unsigned integer as a number. Returns NaN above 2^53 − 1. */
function getSafe(bytes: Uint8Array, at: number): number {
  const high = getU32(bytes, at + 4)
  return high > 0x1f_ffff ? Number.NaN : high * 0x1_0000_0000 + getU32(bytes, at)
}
