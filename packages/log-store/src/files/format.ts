/**
 * Encoding shared by all stored structures: little-endian fields, a magic number, a version, a checksum algorithm, and
 * a trailing CRC. Layouts: docs/internals/log-format.md.
 */
import { CHECKSUM_CRC32, crc32 } from '@millrace/record'
import { SECTOR_BYTES } from '../disk/disk.ts'

/** Magic numbers of the stored structures: "MLR1", "MLS1", … as little-endian integers. */
export const Magic = {
  round: 0x3152_4c4d,
  segment: 0x3153_4c4d,
  index: 0x3149_4c4d,
  base: 0x3142_4c4d,
  vote: 0x3156_4c4d,
  mark: 0x314d_4c4d,
  witnesses: 0x3157_4c4d,
  identity: 0x3144_4c4d,
  snapshot: 0x3154_4c4d,
  patch: 0x3150_4c4d,
  journal: 0x314a_4c4d,
} as const
export type Magic = (typeof Magic)[keyof typeof Magic]

export const FORMAT_VERSION = 1

/** The reason why a stored structure failed to decode. */
export type FormatFault = 'short' | 'magic' | 'checksum' | 'version' | 'invalid field or padding'

/** Rounds a position up to a multiple of the sector size. */
export function alignToSector(position: number): number {
  return Math.ceil(position / SECTOR_BYTES) * SECTOR_BYTES
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/** Writes a safe unsigned integer as u64. */
export function setU64(view: DataView, at: number, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`not a safe unsigned integer: ${value}`)
  view.setUint32(at, value % 0x1_0000_0000, true)
  view.setUint32(at + 4, Math.floor(value / 0x1_0000_0000), true)
}

/** Reads a u64. Returns NaN above 2^53 − 1, which fails every comparison. */
export function getU64(view: DataView, at: number): number {
  const high = view.getUint32(at + 4, true)
  return high > 0x1f_ffff ? Number.NaN : high * 0x1_0000_0000 + view.getUint32(at, true)
}

/**
 * The limit of a stored counter that rises by one with each write. No node reaches it, and one that starts below it stays
 * within safe integers.
 */
export const COUNTER_MAX: number = 2 ** 52

/** Whether a decoded structure holds no NaN from {@link getU64}, which could not be written again. */
export function hasSafeNumbers(fields: object): boolean {
  return Object.values(fields).every((value: unknown) =>
    typeof value === 'object' && value !== null && !ArrayBuffer.isView(value)
      ? hasSafeNumbers(value)
      : !Number.isNaN(value),
  )
}

/** Passes on a decoded structure if it {@link hasSafeNumbers}. */
export function ifSafe<T extends object>(fields: T): T | FormatFault {
  return hasSafeNumbers(fields) ? fields : 'invalid field or padding'
}

/**
 * Starts encoding an on-disk structure: writes magic number, format version and checksum algorithm. The last four bytes
 * are left for the CRC.
 */
export function startStructure(bytes: Uint8Array, magic: Magic): DataView {
  const view = viewOf(bytes)
  view.setUint32(0, magic, true)
  view.setUint8(4, FORMAT_VERSION)
  view.setUint8(5, CHECKSUM_CRC32)
  return view
}

/** Finishes an on-disk structure: fills its last four bytes with the CRC of everything before them. */
export function sealStructure(bytes: Uint8Array): void {
  const at = bytes.length - 4
  viewOf(bytes).setUint32(at, crc32(bytes.subarray(0, at)), true)
}

/** Whether the last four bytes are the CRC of everything before them. */
export function isSealed(bytes: Uint8Array): boolean {
  const at = bytes.length - 4
  return crc32(bytes.subarray(0, at)) === viewOf(bytes).getUint32(at, true)
}

/**
 * Checks an on-disk structure's magic number, checksum and version. Returns a `DataView` of it, or the reason why it is
 * invalid.
 */
export function openStructure(bytes: Uint8Array, length: number, magic: Magic): DataView | FormatFault {
  if (bytes.length < length) return 'short'
  const view = viewOf(bytes)
  if (view.getUint32(0, true) !== magic) return 'magic'
  if (!isSealed(bytes.subarray(0, length))) return 'checksum'
  if (view.getUint8(4) !== FORMAT_VERSION || view.getUint8(5) !== CHECKSUM_CRC32) return 'version'
  return view
}

/** A number in a file name: 16 hexadecimal digits, so that names sort like their numbers. */
export function hex16(value: number): string {
  return value.toString(16).padStart(16, '0')
}

/** Whether one of the sectors that `bytes` consist of has only zeroes, as a write leaves it that a crash has torn. */
export function hasZeroSector(bytes: Uint8Array): boolean {
  for (let at = 0; at + SECTOR_BYTES <= bytes.length; at += SECTOR_BYTES)
    if (allZero(bytes, at, at + SECTOR_BYTES)) return true
  return false
}

/** Whether all bytes in [from, to) are zero. */
export function allZero(bytes: Uint8Array, from = 0, to: number = bytes.length): boolean {
  for (let at = from; at < to; at++) if (bytes[at] !== 0) return false
  return true
}
