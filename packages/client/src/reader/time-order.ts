/**
 * Merges the initial records of several partitions by append time, up to an end offset in each; later records are read
 * as usual. Buffers one batch per partition or, for a multi-partition stream, everything that arrives before the
 * slowest partition responds.
 */
import type { PartitionBatch, PartitionCursor } from './partition-cursor.ts'

export interface BatchSource {
  readonly batches: AsyncGenerator<PartitionBatch>
  /** The read positions of the partitions that this source of batches reads. */
  readonly cursors: readonly PartitionCursor[]
}

/**
 * Merges batch generators in append-time order. Leaves them open when it completes, and closes them on early exit.
 * A source must yield an empty batch when it skips offsets, or the merge would keep waiting for it.
 * @param ends maps each partition to the offset at which merging stops, or to undefined for its initial high watermark.
 * If compaction replaces unread records with newer ones meanwhile, the merge extends over those
 */
export async function* inTimeOrder(
  sources: readonly BatchSource[],
  ends: ReadonlyMap<PartitionCursor, number | undefined>,
): AsyncGenerator<PartitionBatch> {
  /** Buffered batches by partition, split so that each has a single timestamp. */
  const waiting = new Map<PartitionCursor, PartitionBatch[]>()
  const isMissing = (cursor: PartitionCursor): boolean => {
    const { position } = cursor
    const end = ends.get(cursor) ?? cursor.firstHighWatermark
    const hasMore =
      position.at !== 'offset' || end === undefined || position.offset < Math.max(end, cursor.compactedBelow)
    return hasMore && (waiting.get(cursor)?.length ?? 0) === 0
  }
  const open = new Set(sources)
  let isOver = false
  try {
    for (;;) {
      // The oldest record is known only once every partition's next record is buffered.
      const asked = [...open].filter(({ cursors }) => cursors.some(isMissing))
      await Promise.all(
        asked.map(async source => {
          const { value: batch } = await source.batches.next()
          if (batch === undefined) open.delete(source)
          else waiting.set(batch.cursor, [...(waiting.get(batch.cursor) ?? []), ...byTime(batch)])
        }),
      )
      if (asked.length > 0) continue
      const oldest = takeOldest(waiting)
      if (oldest === undefined) break
      yield oldest
    }
    isOver = true
  } finally {
    if (!isOver) for (const { batches } of sources) void batches.return(undefined).catch(() => {})
  }
}

/** Splits a batch into batches with a single timestamp each. */
function byTime(batch: PartitionBatch): PartitionBatch[] {
  const count = batch.runs.reduce((sum, run) => sum + run.end - run.first, 0)
  return batch.runs.map(run => {
    const baseOffset = run.baseOffset + run.first
    const nextOffset = run.baseOffset + run.end
    const byteLength = Math.ceil((batch.byteLength * (nextOffset - baseOffset)) / count)
    return { ...batch, runs: [run], baseOffset, nextOffset, byteLength }
  })
}

/** Dequeues records from the partition with the oldest one, until another partition has an older record. */
function takeOldest(waiting: ReadonlyMap<PartitionCursor, PartitionBatch[]>): PartitionBatch | undefined {
  const queues = [...waiting.values()].filter(queue => queue.length > 0).toSorted(byFirst)
  const [queue, next] = queues
  if (queue === undefined) return undefined
  const slices: PartitionBatch[] = []
  while (queue.length > 0 && (next === undefined || byFirst(queue, next) < 0)) slices.push(queue.shift()!)
  return {
    ...slices[0]!,
    runs: slices.flatMap(({ runs }) => runs),
    nextOffset: slices.at(-1)!.nextOffset,
    byteLength: slices.reduce((sum, slice) => sum + slice.byteLength, 0),
  }
}

function byFirst([a]: readonly PartitionBatch[], [b]: readonly PartitionBatch[]): number {
  return compareAppends(
    { timestamp: a!.runs[0]!.timestamp, partition: a!.cursor.partition },
    { timestamp: b!.runs[0]!.timestamp, partition: b!.cursor.partition },
  )
}

/** When and where a record was appended. */
export interface AppendTime {
  readonly timestamp: number
  readonly partition: number
}

/** Orders records of different partitions; negative if `a` is older. Nodes use the same order for `latest`. */
export function compareAppends(a: AppendTime, b: AppendTime): number {
  return a.timestamp - b.timestamp || b.partition - a.partition
}
