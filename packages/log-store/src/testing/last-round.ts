/** Finds the last write in the bytes of a segment. */
import { SECTOR_BYTES } from '../disk/disk.ts'
import { alignToSector } from '../files/format.ts'
import { decodeRoundRecord, roundEnd } from '../files/round-record.ts'

/** Whether the round at a position ends in a later sector than that position's. */
export function continuesInNextSector(segment: Uint8Array, position: number): boolean {
  for (let at = position - (position % SECTOR_BYTES); at >= 0; at -= SECTOR_BYTES) {
    const record = decodeRoundRecord(segment.subarray(at))
    if (typeof record !== 'string') return roundEnd(record) > alignToSector(position + 1)
  }
  return false
}
