/** Divides the records of one round of hand-outs among the members that have credit. */
import { WORK_SIZES } from '../../../base/work-sizes.ts'
import type { Taker } from './hand-out-candidate.ts'

export interface RecordSource {
  /** Number of records and keys in the ready queue. */
  readonly readyCount: number
  readonly roomForNew: number
  /** Adds at most `countMax` records to the taker's offsets. */
  take(taker: Taker, countMax: number): void
}

/**
 * Distributes in three passes with a rising cap per member: an even share of the ready records, an even share of the
 * remaining capacity, then no cap. Otherwise one member's keys could use up the group's window of open records, and
 * stall it until the others catch up.
 */
export function distribute(source: RecordSource, takers: readonly Taker[], recordsMax: number): void {
  const room = takers.reduce((sum, taker) => sum + taker.room, 0)
  const shareOf = (records: number): number => Math.ceil(Math.min(room, records) / Math.max(1, takers.length))
  // Cap the records handed out per entry to keep the node's turn short.
  let left = Math.min(recordsMax, WORK_SIZES.plannedRecords)
  const ofReady = shareOf(source.readyCount)
  const ofKeys = shareOf(Math.min(left, Math.max(0, source.roomForNew)))
  for (const most of [ofReady, Math.max(ofReady, ofKeys), Number.POSITIVE_INFINITY]) {
    for (const taker of takers) {
      const before = taker.offsets.length
      source.take(taker, Math.min(left, Math.min(taker.room, most) - before))
      left -= taker.offsets.length - before
    }
  }
}
