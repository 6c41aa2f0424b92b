/**
 * Decides how much space a round preallocates: the same write appends zeroes, which later rounds overwrite. Overwriting
 * existing blocks avoids a change of the file size, which costs a file system journal commit.
 *
 * This writes every byte twice, so large rounds preallocate nothing. The limits were chosen by measurement:
 * docs/decisions/0008-how-rounds-are-written.md.
 */
import { SECTOR_BYTES } from '../disk/disk.ts'

/** Only rounds up to this size preallocate file space. */
const ROUND_BYTES_MAX = 20_480
/**
 * Maximum size of a round plus its preallocated zeroes. It stays below the threshold for `O_DIRECT` writes: after such
 * a write the next small rounds would miss the page cache, and one that extends the file delays all other writes.
 */
const PREPARING_BYTES_MAX = 65_024

const ZEROES: Uint8Array = new Uint8Array(PREPARING_BYTES_MAX)

/** A round at [start, end) of a segment. From `segmentBytesMax` on, the log continues in a new segment. */
export interface RoundExtent {
  readonly start: number
  readonly end: number
  readonly segmentBytesMax: number
  /** End of the file's written or preallocated space. */
  readonly preparedEnd: number
}

/** The zeroes to write after a round, as preallocation. The caller must not change them. */
export function zeroesAfter(round: RoundExtent): Uint8Array {
  const { start, end, segmentBytesMax, preparedEnd } = round
  if (end <= preparedEnd || end - start > ROUND_BYTES_MAX) return ZEROES.subarray(0, 0)
  // Preallocate no more than the segment's current size, so that the space doubles each time and a small segment wastes
  // little.
  const wanted = Math.min(PREPARING_BYTES_MAX - (end - start), start, segmentBytesMax - end)
  return ZEROES.subarray(0, Math.max(0, Math.floor(wanted / SECTOR_BYTES) * SECTOR_BYTES))
}
