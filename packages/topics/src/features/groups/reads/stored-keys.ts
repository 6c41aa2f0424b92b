/** Reads the keys of single records from a partition's log. */
import { FrameRecords, MillraceError } from '@millrace/record'
import type { GroupsReplica } from './groups-replica.ts'

type Replica = Pick<GroupsReplica, 'read' | 'logStartOffset' | 'highWatermark' | 'machine'>

const READ_BYTES = 65_536
/** A read continues beyond its record's frame only if the next record is at most this far away. */
const NEAR_OFFSETS = 64

/** Null for a record without a key, and undefined for one that is trimmed, compacted, erased or not committed yet. */
export type StoredKey = Uint8Array | null | undefined

/**
 * Yields the key and the timestamp at each offset. The keys are copies, so they keep no frame in memory.
 *
 * @param offsets ascending
 * @param isDamageSkipped yields undefined for a record that cannot be read
 * @throws MillraceError if the log cannot be read
 */
export async function* storedKeys(
  replica: Replica,
  offsets: readonly number[],
  isDamageSkipped = false,
): AsyncGenerator<readonly [offset: number, key: StoredKey, timeMs?: number]> {
  let frames: readonly FrameRecords[] = []
  let at = 0
  for (const [i, offset] of offsets.entries()) {
    while (at < frames.length && frames[at]!.end <= offset) at++
    if (at === frames.length) {
      const isNear = (offsets[i + 1] ?? Number.POSITIVE_INFINITY) - offset <= NEAR_OFFSETS
      frames = await framesAt(replica, offset, isNear ? READ_BYTES : 1, isDamageSkipped)
      at = 0
    }
    const records = frames[at]
    if (records === undefined || replica.machine.erasures.isRemoved(records, offset)) yield [offset, undefined]
    else {
      const index = records.indexOf(offset)
      const key = records.set.key(index)
      yield [offset, key && Uint8Array.from(key), records.timestamp(index)]
    }
  }
}

async function framesAt(
  replica: Replica,
  offset: number,
  bytesMax: number,
  isDamageSkipped: boolean,
): Promise<readonly FrameRecords[]> {
  if (offset < replica.logStartOffset || offset >= replica.highWatermark) return []
  try {
    return (await replica.read(offset, bytesMax)).frames.map(frame => new FrameRecords(frame))
  } catch (error) {
    if (offset < replica.logStartOffset || (isDamageSkipped && error instanceof MillraceError)) return []
    throw error
  }
}
