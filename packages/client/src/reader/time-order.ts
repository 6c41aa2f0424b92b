/**
 * Puts the beginning of a read in order of time: records of several partitions, up to an offset in each. What comes after is
 * read as usual. Holds one batch per partition; from a stream of many partitions, what it brings until the slowest has come.
 */
import type { PartitionBatch, PartitionCursor } from './partition-cursor.ts'

export interface BatchSource {
  readonly batches: AsyncGenerator<PartitionBatch>
  /** The partitions that it reads. */
  readonly cursors: readonly PartitionCursor[]
}

/**
 * Leaves the sources where they stand when it ends; when it is left early, it ends them.
 *
 * @param ends offset of each partition behind the last record that is to be in order; undefined: its high watermark
 *   when the read began. Its cursor must be watched then. A fold that overtakes the read extends the order to the fold's end
 */
export async function* inTimeOrder(
  sources: readonly BatchSource[],
  ends: ReadonlyMap<PartitionCursor, number | undefined>,
): AsyncGenerator<PartitionBatch> {
  /** Arrived, by partition, in pieces of one time each. */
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
      // Which record is the oldest is known when each partition has shown its next one.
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

/** Records of one time stay together. */
function byTime(batch: PartitionBatch): PartitionBatch[] {
  const count = batch.runs.reduce((sum, run) => sum + run.end - run.first, 0)
  return batch.runs.map(run => {
    const baseOffset = run.baseOffset + run.first
    const nextOffset = run.baseOffset + run.end
    const byteLength = Math.ceil((batch.byteLength * (nextOffset - baseOffset)) / count)
    return { ...batch, runs: [run], baseOffset, nextOffset, byteLength }
  })
}

/** The partition whose next record is the oldest, up to where another one is older. */
function takeOldest(waiting: ReadonlyMap<PartitionCursor, PartitionBatch[]>): PartitionBatch | undefined {
  const queues = [...waiting.values()].filter(queue => queue.length > 0).toSorted(byFirst)
  const [queue, next] = queues
  if (queue === undefined) return undefined
  const pieces: PartitionBatch[] = []
  while (queue.length > 0 && (next === undefined || byFirst(queue, next) < 0)) pieces.push(queue.shift()!)
  return {
    ...pieces[0]!,
    runs: pieces.flatMap(({ runs }) => runs),
    nextOffset: pieces.at(-1)!.nextOffset,
    byteLength: pieces.reduce((sum, piece) => sum + piece.byteLength, 0),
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

/** Below 0 where `a` counts as the older one of two records in different partitions. Nodes decide so for `latest`, too. */
export function compareAppends(a: AppendTime, b: AppendTime): number {
  return a.timestamp - b.timestamp || b.partition - a.partition
}
