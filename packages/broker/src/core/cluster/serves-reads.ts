/** Decides which replica serves linearizable reads. */
import type { Partition } from '@millrace/topics'

/** Whether a replica serves reads: it leads, or its partition has halted. */
export function servesReads(partition: Partition): boolean {
  return partition.core.leading || partition.core.halt !== undefined
}

/** The offset at which a read is complete. In a halted partition, the read may fail before reaching it. */
export function endOffset(partition: Partition): number {
  return Math.max(partition.core.highWatermark, partition.core.halt?.endOffset ?? 0)
}
