/**
 * Finds where the newest `count` records begin for a reader that skips the control records of streams. Widens a window
 * at the end of the partitions until it has enough data records, and then searches only among those.
 */
import { newestRecords, type OffsetRange, type OffsetsAt } from './newest-records.ts'

export interface DataRange extends OffsetRange {
  /** Whether the partition must be searched for control records. */
  readonly mayHaveControl: boolean
}

/** One page of a partition's control record offsets, ascending and below `nextOffset`. */
export interface ControlPage {
  readonly offsets: readonly number[]
  /** The gaps that compaction has left in the scanned offset range, as flattened [first, end) offset pairs. */
  readonly gapBounds?: readonly number[]
  readonly nextOffset: number
}

/** The queries that the search for a topic's newest records sends to partition leaders. */
export interface OffsetQueries {
  readonly offsetsAt: OffsetsAt
  /** Lists the control records at offsets [from, end). May stop early, but must advance past `from`. */
  readonly controlIn: (partition: number, from: number, end: number) => Promise<ControlPage>
}

/** Maximum partitions searched concurrently. */
const SEARCHES_MAX = 16

/** Like {@link newestRecords}, but does not count control records or compaction gaps. */
export async function newestData(
  ranges: readonly DataRange[],
  count: number,
  { offsetsAt, controlIn }: OffsetQueries,
  nowMs: number,
): Promise<readonly number[]> {
  const total = ranges.reduce((sum, { first, end }) => sum + end - first, 0)
  const windows = ranges.map(range => new DataWindow(range))
  for (let size = count; ; size *= 2) {
    const starts = await newestRecords(ranges, size, offsetsAt, nowMs)
    if (total <= count) return starts
    const left = windows.entries()
    const widen = async (): Promise<void> => {
      for (const [i, window] of left) await window.widenTo(starts[i]!, controlIn)
    }
    await Promise.all(Array.from({ length: SEARCHES_MAX }, widen))
    const found = windows.reduce((sum, window) => sum + window.dataCount, 0)
    if (found > count) break
    if (found === count || size >= total) return starts
  }
  const ranks = await newestRecords(
    ranges.map(({ partition }, i) => ({ partition, first: 0, end: windows[i]!.dataCount })),
    count,
    async timeMs => (await offsetsAt(timeMs)).map((offset, i) => windows[i]!.rankOf(offset)),
    nowMs,
  )
  return ranks.map((rank, i) => windows[i]!.offsetOf(rank))
}

/**
 * An offset range at the end of one partition. An offset's rank is the number of data records before it in that range.
 */
class DataWindow {
  readonly #range: DataRange
  #start: number
  /** Offset ranges without data records, in ascending order. */
  readonly #skipped: (readonly [first: number, end: number])[] = []

  constructor(range: DataRange) {
    this.#range = range
    this.#start = range.end
  }

  get dataCount(): number {
    return this.rankOf(this.#range.end)
  }

  async widenTo(start: number, controlIn: OffsetQueries['controlIn']): Promise<void> {
    const { partition, mayHaveControl } = this.#range
    for (let from = start; mayHaveControl && from < this.#start; ) {
      const { offsets, gapBounds = [], nextOffset } = await controlIn(partition, from, this.#start)
      for (const offset of offsets) this.#skipped.push([offset, offset + 1])
      for (let at = 0; at < gapBounds.length; at += 2) this.#skipped.push([gapBounds[at]!, gapBounds[at + 1]!])
      from = nextOffset
    }
    this.#skipped.sort(([a], [b]) => a - b)
    this.#start = Math.min(this.#start, start)
  }

  rankOf(offset: number): number {
    let rank = offset - this.#start
    for (const [first, end] of this.#skipped) if (first < offset) rank -= Math.min(end, offset) - first
    return rank
  }

  /** The offset of the `rank`-th data record in this offset range, or the partition's end if there is none. */
  offsetOf(rank: number): number {
    let offset = this.#start + rank
    for (const [first, end] of this.#skipped) if (first <= offset) offset += end - first
    return offset
  }
}
