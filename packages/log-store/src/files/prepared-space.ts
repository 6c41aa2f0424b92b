/**
 * Decides how much space a round prepares: it is followed by zeroes, in the same write, which the next rounds
 * overwrite. Writing over existing blocks saves the file system the change of the file's size, which costs a commit of
 * its journal.
 *
 * This writes every byte twice, so large rounds prepare nothing. The limits were chosen by measurement:
 * docs/decisions/0008-how-rounds-are-written.md.
 */
import { SECTOR_BYTES } from '../disk/disk.ts'

/** Only rounds up to this size prepare space. */
const ROUND_BYTES_MAX = 20_480
/**
 * Limit for a round with its zeroes. It is below the size from which direct-writes.ts bypasses the page cache: the next
 * small rounds would not find their pages there, and a direct write that makes the file grow delays all others.
 */
const PREPARING_BYTES_MAX = 65_024

const ZEROES: Uint8Array = new Uint8Array(PREPARING_BYTES_MAX)

/** A round at [start, end) of a segment. From `segmentBytesMax` on, the log continues in a new segment. */
export interface RoundExtent {
  readonly start: number
  readonly end: number
  readonly segmentBytesMax: number
  /** Up to where the file has been written. */
  readonly preparedEnd: number
}

/** The zeroes to write behind a round. The caller must not change them. */
export function zeroesAfter(round: RoundExtent): Uint8Array {
  const { start, end, segmentBytesMax, preparedEnd } = round
  if (end <= preparedEnd || end - start > ROUND_BYTES_MAX) return ZEROES.subarray(0, 0)
  // No more than the segment already has: the prepared space doubles each time, and a segment that stays small wastes
  // little.
  const wanted = Math.min(PREPARING_BYTES_MAX - (end - start), start, segmentBytesMax - end)
  return ZEROES.subarray(0, Math.max(0, Math.floor(wanted / SECTOR_BYTES) * SECTOR_BYTES))
}
