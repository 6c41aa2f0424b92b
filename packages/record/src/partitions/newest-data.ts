/**
 * Finds where the newest `count` records begin for a reader that leaves out the control records of streams. It widens a window
 * at the end of the partitions until that has enough other records, and then searches among those alone.
 */
import { newestRecords, type OffsetRange, type OffsetsAt } from './newest-records.ts'

export interface DataRange extends OffsetRange {
  /** False: the partition is not searched for control records. */
  readonly mayHaveControl: boolean
}

/** The control records of a partition from some offset on and below `nextOffset`, rising. */
export interface ControlPage {
  readonly offsets: readonly number[]
  /** The gaps that compaction has left there: for each its first offset, and the offset after it. */
  readonly gapBounds?: readonly number[]
  readonly nextOffset: number
}

/** What is asked of the leaders. */
export interface OffsetQuestions {
  readonly offsetsAt: OffsetsAt
  /** The page may end before `end`, but not at `from`. */
  readonly controlIn: (partition: number, from: number, end: number) => Promise<ControlPage>
}

/** Partitions that are searched at the same time. */
const SEARCHES_MAX = 16

/** As {@link newestRecords}, but control records and gaps do not count. */
export async function newestData(
  ranges: readonly DataRange[],
  count: number,
  { offsetsAt, controlIn }: OffsetQuestions,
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

/** The end of one partition. The rank of an offset is the number of data records before it in the window. */
class DataWindow {
  readonly #range: DataRange
  #start: number
  /** The ranges without data, rising. */
  readonly #skipped: (readonly [first: number, end: number])[] = []

  constructor(range: DataRange) {
    this.#range = range
    this.#start = range.end
  }

  get dataCount(): number {
    return this.rankOf(this.#range.end)
  }

  async widenTo(start: number, controlIn: OffsetQuestions['controlIn']): Promise<void> {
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

  /** The data record with this rank; the end of the partition if there is none. */
  offsetOf(rank: number): number {
    let offset = this.#start + rank
    for (const [first, end] of this.#skipped) if (first <= offset) offset += end - first
    return offset
  }
}
