/**
 * Reads the log of one Raft group: from memory if the frames are there, otherwise from the segment with them. If
 * entries are replaced during a read, it starts again, so the result never mixes two histories.
 */
import { type Frame, nextOffsetAfter } from '@millrace/record'
import { asError, LogError } from '../contract/log-error.ts'
import type { LogPosition } from '../contract/log-position.ts'
import type { LogRange } from '../segments/log-ranges.ts'
import type { FrameSearch, SegmentReader } from '../segments/segment-reader.ts'
import type { ReadableRange } from './log-repair.ts'
import type { SegmentedGroupLog } from './segmented-group-log.ts'

/** A search by offset or time. It finds the frame after the last one that lies before the target. */
interface Search extends FrameSearch {
  readonly asked: string
  readonly isCompacted: () => boolean
  /** Whether the frame being searched for comes after this log position, judging by the position alone. */
  readonly isBefore: (position: LogPosition) => boolean
}

export class LogReader {
  readonly #log: SegmentedGroupLog
  readonly #segments: SegmentReader

  constructor(log: SegmentedGroupLog, segments: SegmentReader) {
    this.#log = log
    this.#segments = segments
  }

  async read(from: number, to: number, bytesMax: number): Promise<readonly Frame[]> {
    for (;;) {
      this.#log.assertOpen()
      if (from <= this.#log.base.index) throw this.#compacted(`index ${from}`, `index ${this.#log.base.index + 1}`)
      if (from > this.#log.end.index || to <= from) {
        throw new LogError(
          'OUT_OF_RANGE',
          `group ${this.#log.group} ends at index ${this.#log.end.index}; asked for [${from}, ${to})`,
        )
      }
      const cached = this.#log.tail.slice(from, to, bytesMax)
      if (cached !== null) return cached
      const epoch = this.#log.epoch
      const found = await this.#readRange(this.#log.repair.readableRangeAt(from), ({ source, last }) =>
        this.#segments.frames(source, from, Math.min(to, this.#log.tail.first, last.index + 1), bytesMax),
      )
      if (found !== null && epoch === this.#log.epoch) return found.value
    }
  }

  async indexOfOffset(offset: number): Promise<number> {
    return (await this.frameOfOffset(offset))?.header.index ?? this.#log.end.index + 1
  }

  frameOfOffset(offset: number): Promise<Frame | undefined> {
    return this.#search({
      asked: `offset ${offset}`,
      isCompacted: () => offset < this.#log.base.nextOffset,
      reached: frame => nextOffsetAfter(frame.header) > offset,
      isBefore: position => position.nextOffset <= offset,
      entryIsBefore: entry => entry.offset <= offset,
      rises: true,
    })
  }

  async offsetAtTime(timestamp: number): Promise<number> {
    const frame = await this.#search({
      asked: `time ${timestamp}`,
      isCompacted: () => false,
      reached: frame => frame.header.timestamp >= timestamp && frame.header.index > this.#log.base.index,
      isBefore: position => position.timestamp < timestamp,
      entryIsBefore: entry => entry.timestamp < timestamp,
      rises: false,
    })
    return frame?.header.baseOffset ?? this.#log.end.nextOffset
  }

  /** Finds a frame by offset or time: in the tail cache if that is sufficient, otherwise in the segments. */
  async #search(search: Search): Promise<Frame | undefined> {
    const { isBefore } = search
    for (;;) {
      this.#log.assertOpen()
      if (search.isCompacted()) throw this.#compacted(search.asked, `offset ${this.#log.base.nextOffset}`)
      const { frame: inTail, searchedFrom } = this.#log.tail.search(search)
      const nothingOlder =
        searchedFrom <= this.#log.base.index + 1 || searchedFrom < (inTail?.header.index ?? this.#log.end.index + 1)
      if (nothingOlder || this.#log.end.index === this.#log.base.index) return inTail
      const { index: endIndex } = this.#log.end
      const epoch = this.#log.epoch
      const limit = searchedFrom - 1
      const ranges = this.#log.repair.ranges
        .filter(({ before }) => before.index < limit)
        .filter((range, at) => at === 0 || isBefore(range.before) || (!search.rises && timeDecreases(range)))
      const found = await this.#searchRanges(ranges, limit, search)
      const frame = found?.value ?? inTail
      const isCurrent = epoch === this.#log.epoch && (frame !== undefined || endIndex === this.#log.end.index)
      if (found !== null && isCurrent) return frame
    }
  }

  /**
   * Searches the log's ranges from last to first, until one contains a frame that lies before the target offset or
   * time.
   * @returns null if the caller must retry
   */
  async #searchRanges(
    ranges: readonly LogRange[],
    limit: number,
    search: Search,
  ): Promise<{ readonly value: Frame | undefined } | null> {
    const { isBefore } = search
    for (const [at, range] of [...ranges.entries()].reverse()) {
      if (range.source === null && isBefore(range.last)) return { value: undefined }
      const found = await this.#readRange(this.#log.repair.readable(range), ({ source, before, last }) =>
        this.#segments.find(source, before.index + 1, Math.min(limit, last.index), search),
      )
      const isFirst = found?.value?.header.index === range.before.index + 1
      if (!isFirst || at === 0 || isBefore(range.before)) return found
    }
    return await this.#readRange(undefined, async () => undefined)
  }

  /**
   * Reads a log range. Returns null if it was replaced, trimmed or found damaged meanwhile; the caller must then retry.
   */
  async #readRange<T>(
    range: ReadableRange | undefined,
    use: (range: ReadableRange) => Promise<T>,
  ): Promise<{ readonly value: T } | null> {
    if (range === undefined)
      throw new LogError('DAMAGED', `group ${this.#log.group}: no segment contains the requested entry`)
    const { source } = range
    const { gaps } = source
    try {
      return { value: await use(range) }
    } catch (error) {
      const { repair } = this.#log
      if (!repair.isLive(source) || (await repair.examineDamage(source, gaps, error))) return null
      if (error instanceof LogError) throw error
      throw new LogError('IO', `reading ${source.path} failed: ${asError(error).message}`, error)
    }
  }

  #compacted(asked: string, first: string): LogError {
    return new LogError('COMPACTED', `group ${this.#log.group} no longer holds ${asked}; its log starts at ${first}`)
  }
}

/** Whether the log range ends with an earlier timestamp than it starts with, as after a clock correction. */
function timeDecreases({ before, last }: LogRange): boolean {
  return last.timestamp < before.timestamp
}
