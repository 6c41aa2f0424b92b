/**
 * Tells retention about log entries with outbox items or flows' last records, which count towards the size limit.
 */
import type { LogCopies } from '../retention/retention-decision.ts'
import type { PartitionStorage } from './build-partition.ts'
import { itemTimeMs } from './results/state/outbox.ts'

/**
 * Tells retention which part of the log holds records destined for other partitions: outbox items and the last records
 * of flows.
 *
 * @param doneBefore the offset below which all consumer groups have settled every record
 * @returns undefined if the log holds none, or the topic has no consumer group yet
 */
export function logCopiesOf(
  { machine, handle }: Pick<PartitionStorage, 'machine' | 'handle'>,
  doneBefore: number | undefined,
): LogCopies | undefined {
  if (doneBefore === undefined) return undefined
  const { outbox, flows } = machine.results.tables
  const lastItemMs = itemTimeMs({ number: outbox.lastNumber })
  // Find the time up to which log entries may hold outbox items or flows' last records. An item's number encodes
  // when it was logged. The last records of flows have no such time, so any entry may hold one while there are flows.
  const untilMs = flows.bytes + flows.endedBytes > 0 ? Number.POSITIVE_INFINITY : lastItemMs
  if (untilMs === 0 || untilMs < handle.log.base.timestamp) return undefined
  let endedBefore = doneBefore
  for (const { job } of outbox.items.all.values())
    if (job !== undefined) endedBefore = Math.min(endedBefore, job.offset)
  return { untilMs, endedBefore, pinnedBytes: machine.schedules.waiting.bytes }
}
