/** Reads the records of a hand-out as the broker's `handedOutParts` does, which the simulation does not run. */
import { FrameRecords } from '@millrace/record'
import type { HostedPartition } from '@millrace/topics/partitions'

const READ_BYTES = 2_000

export interface MissingRecords {
  /** The offsets below the log start. The broker returns them to the group. */
  readonly trimmed: readonly number[]
  /** The offsets whose records are compacted or erased. The broker cancels them. */
  readonly removed: readonly number[]
}

/** @param offsets in ascending order. @throws MillraceError if the replica cannot be read now */
export async function missingRecords(replica: HostedPartition, offsets: readonly number[]): Promise<MissingRecords> {
  const trimmed = offsets.filter(offset => offset < replica.core.logStartOffset)
  const removed: number[] = []
  let frames: readonly FrameRecords[] = []
  for (const offset of offsets.slice(trimmed.length)) {
    while (offset >= (frames.at(-1)?.end ?? 0)) {
      const { compactedBelow } = replica.core
      const read = await replica.core.read(offset, READ_BYTES)
      // A fold that ends during the read may have removed more records.
      if (compactedBelow === replica.core.compactedBelow) frames = read.frames.map(frame => new FrameRecords(frame))
    }
    const records = frames.find(({ end }) => offset < end)!
    const i = records.indexOf(offset)
    const { state } = replica.erasures
    if (i < 0 || (records.first < state.endOffset && offset < state.erasedBelow(records.set.key(i))))
      removed.push(offset)
  }
  return { trimmed, removed }
}
