/** Finds the timestamps of single records, which are in the headers of their frames. */
import { type Frame, nextOffsetAfter, timestampAt } from '@millrace/record'
import type { GroupsReplica } from './groups-replica.ts'

const READ_BYTES = 65_536

/**
 * Throws like {@link GroupsReplica.read}.
 * @param known the result of an earlier call, used as a cache
 * @returns timestamps by offset, omitting uncommitted and removed records
 */
export async function recordTimes(
  replica: Pick<GroupsReplica, 'read' | 'logStartOffset' | 'highWatermark'>,
  offsets: readonly number[],
  known: ReadonlyMap<number, number> = new Map(),
): Promise<ReadonlyMap<number, number>> {
  const times = new Map<number, number>()
  let frames: readonly Frame[] = []
  for (const offset of offsets.toSorted((a, b) => a - b)) {
    let time = known.get(offset) ?? timeIn(frames, offset)
    if (time === undefined && offset >= replica.logStartOffset && offset < replica.highWatermark) {
      frames = (await replica.read(offset, READ_BYTES)).frames
      time = timeIn(frames, offset)
    }
    if (time !== undefined) times.set(offset, time)
  }
  return times
}

function timeIn(frames: readonly Frame[], offset: number): number | undefined {
  const frame = frames.find(({ header }) => offset >= header.baseOffset && offset < nextOffsetAfter(header))
  return frame && timestampAt(frame, offset)
}
