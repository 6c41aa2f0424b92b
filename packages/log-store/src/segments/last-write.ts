/** Tells an incomplete last round that a crash explains from one that has gone bad, and may have been acknowledged. */
import { decodeFrameHeader, FRAME_HEADER_BYTES, type Frame, frameBytes } from '@millrace/record'
import { SECTOR_BYTES } from '../disk/disk.ts'
import type { FileWindow } from '../disk/file-window.ts'
import { alignToSector, hasZeroSector } from '../files/format.ts'
import { lastIndexOf, ROUND_RECORD_BYTES, type RoundRecord, roundEnd } from '../files/round-record.ts'

/** The last entry of a damaged write, with the replica's term at that time. `unknown` if nothing tells where it ends. */
export type DamagedWrite = { readonly index: number; readonly term: number } | 'unknown'

export interface IncompleteRound {
  readonly position: number
  /** The round's record if it is valid, and its frames before the first invalid one. */
  readonly broken: { readonly record: RoundRecord; readonly frames: readonly Frame[] } | null
  /** The position after the file's last sector that is not zero. */
  readonly usedEnd: number
}

/** @returns undefined if the write was torn: the file ends inside it, or its first invalid part has a sector of zeroes */
export async function damagedWriteAt(
  window: FileWindow,
  fileBytes: number,
  { position, broken, usedEnd }: IncompleteRound,
): Promise<DamagedWrite | undefined> {
  const isTorn = async (from: number, bytes: number): Promise<boolean> => {
    const [start, end] = [from - (from % SECTOR_BYTES), alignToSector(from + bytes)]
    return end > fileBytes || hasZeroSector(await window.load(start, end - start))
  }
  if (broken === null) return (await isTorn(position, ROUND_RECORD_BYTES)) ? undefined : 'unknown'
  const { record, frames } = broken
  // A later write has begun, so this one was durable.
  if (usedEnd > roundEnd(record)) return 'unknown'
  if (roundEnd(record) > fileBytes) return undefined
  const write = { index: lastIndexOf(record), term: record.term }
  if (frames.length === record.frameCount) return write
  const invalid = frames.reduce((at, { bytes }) => at + bytes.length, position + ROUND_RECORD_BYTES)
  const header = decodeFrameHeader(await window.load(invalid, FRAME_HEADER_BYTES))
  const bytes = typeof header === 'string' ? FRAME_HEADER_BYTES : frameBytes(header.payloadLength)
  return (await isTorn(invalid, bytes)) ? undefined : write
}
