/** Reads single frames for descriptions of consumer groups, which stay valid if a read fails. */
import { type Frame, timestampAt } from '@millrace/record'
import type { Partition } from '@millrace/topics'

/** Reads the frame that contains an offset. Returns undefined if the read fails. */
export async function frameOf(partition: Partition, offset: number): Promise<Frame | undefined> {
  try {
    const { frames } = await partition.core.read(Math.max(offset, partition.core.logStartOffset), 1)
    return frames[0]
  } catch {
    // The record was just trimmed, or the log is being repaired.
    return undefined
  }
}

export async function timestampOf(partition: Partition, offset: number): Promise<number | undefined> {
  const frame = await frameOf(partition, offset)
  return frame && timestampAt(frame, offset)
}
