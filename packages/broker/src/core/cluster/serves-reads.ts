/** Which replica answers the reads that must see everything that was acknowledged. */
import type { Partition } from '@millrace/topics'

/** The leader, or any replica of a partition that has halted. */
export function servesReads(partition: Partition): boolean {
  return partition.leading || partition.halt !== undefined
}

/** Offset at which a read has had everything. In a partition that has halted it may get the error before that. */
export function endOffset(partition: Partition): number {
  return Math.max(partition.highWatermark, partition.halt?.endOffset ?? 0)
}
