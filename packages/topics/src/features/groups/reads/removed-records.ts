/** Finds erased and compacted records that a consumer group has yet to hand out. */
import { FrameRecords, MillraceError } from '@millrace/record'
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { ConsumerGroupState } from '../state/consumer-group-state.ts'
import type { GroupsReplica } from './groups-replica.ts'

const READ_BYTES = 262_144
const READS_MAX = 16

/** Reads on from the offset `from` while each read finds such records, for at most one entry. */
export async function removedRecordsFrom(
  replica: GroupsReplica,
  state: ConsumerGroupState,
  from: number,
): Promise<readonly number[]> {
  const { erasures } = replica.machine
  const removedBelow = Math.max(erasures.endOffset, replica.compactedBelow)
  const end = Math.min(removedBelow, state.past.reach)
  const found: number[] = []
  let offset = from
  for (let reads = 0; reads < READS_MAX && offset < end && found.length < WORK_SIZES.plannedRecords; reads++) {
    const before = found.length
    offset = state.past.firstAbsent(offset)
    if (offset >= end) break
    for (const records of await readIfPossible(replica, offset)) {
      for (; offset < Math.min(end, records.end) && found.length < WORK_SIZES.plannedRecords; offset++) {
        if (erasures.isRemoved(records, offset) && state.isFree(offset)) found.push(offset)
      }
    }
    if (found.length === before) break
  }
  return found
}

/** A failed read only ends the search. The group meets the error when it reaches these records. */
async function readIfPossible(replica: GroupsReplica, offset: number): Promise<readonly FrameRecords[]> {
  try {
    return (await replica.read(offset, READ_BYTES)).frames.map(frame => new FrameRecords(frame))
  } catch (error) {
    if (error instanceof MillraceError) return []
    throw error
  }
}
