/**
 * Searches local replicas for one time-limited SearchRecords call. A search by key uses the key index, and scans only
 * if the index is missing or not ready.
 */
import { create } from '@bufbuild/protobuf'
import {
  type FoundRecord,
  type OffsetRange,
  OffsetRangeSchema,
  type SearchRecordsRequest,
  type SearchRecordsResponse,
  SearchRecordsResponseSchema,
} from '@millrace/proto'
import { type Frame, FrameRecords, keyHash, MillraceError, type RecordSetReader, timestampAt } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { KeyRecord, Partition } from '@millrace/topics'
import type { Steps } from '../../base/slicing/run-sliced.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { foundRecord, type PlacedData } from './found-record.ts'
import { newestFirst } from './key-history.ts'
import { matchAll, parseTerms } from './record-match.ts'
import { SearchPace } from './search-pace.ts'

const RECORDS_DEFAULT = 100
const VALUE_BYTES_DEFAULT = 2_048
/** Time budget of one SearchRecords call. */
const SEARCH_MS = 400
const READ_BYTES = 1_048_576
/** Read size of a live search by key index, where each record may require reading its batch. */
const KEY_READ_BYTES = 16_384
/** A backward record search scans about this many bytes of the log at a time. */
const PIECE_BYTES = 2 * READ_BYTES
const PIECE_RECORDS_MAX = 65_536
/** A search stops collecting results at this size, however few records it has found. */
export const FOUND_BYTES_MAX = 2_097_152
/** Estimated overhead of each found record and each of its headers. */
const OVERHEAD_BYTES = 256
/**
 * A backward record search continues in the offset range with the newest unsearched record, and so first looks up a
 * timestamp for each range. These constants limit the concurrent lookups and the time in which they may start. Ranges
 * left without a timestamp go first.
 */
const CONCURRENT_RANGES = 8
const RANGES_MS = 1_500

interface SearchRange {
  readonly partition: Partition
  readonly first: number
  readonly end: number
  /** Append time that the backward search has reached in this range; infinite if it has not started. */
  readonly reachedMs: number
}

export class PartitionSearch {
  readonly #request: SearchRecordsRequest
  readonly #recordsMax: number
  readonly #valueBytesMax: number
  readonly #terms: ReturnType<typeof parseTerms>
  readonly #keyHash: number | undefined
  readonly #pace: SearchPace
  readonly #isByIndex: boolean
  /** Partitions whose key index was not ready during this search call. */
  readonly #unindexed = new Set<number>()
  readonly #found: FoundRecord[] = []
  #foundBytes = 0
  #lookedAt = 0
  #leftOut = 0
  #removed = 0

  /** @param hasIndex whether the topic has `keys` */
  constructor(request: SearchRecordsRequest, hasIndex: boolean, signal: AbortSignal) {
    this.#isByIndex = hasIndex && request.key !== undefined
    this.#pace = new SearchPace(SEARCH_MS, signal)
    this.#request = request
    this.#recordsMax = request.recordsMax || RECORDS_DEFAULT
    this.#valueBytesMax = request.valueBytesMax || VALUE_BYTES_DEFAULT
    this.#terms = parseTerms(request.terms)
    this.#keyHash = request.key === undefined ? undefined : keyHash(request.key)
  }

  /** @throws MillraceError where a partition cannot be read here now */
  async run(ranges: readonly (readonly [Partition, OffsetRange])[]): Promise<SearchRecordsResponse> {
    return this.#request.live ? this.#forwards(ranges) : this.#backwards(ranges)
  }

  /** Live search: scans newly appended records in offset order. */
  async #forwards(ranges: readonly (readonly [Partition, OffsetRange])[]): Promise<SearchRecordsResponse> {
    const left: OffsetRange[] = []
    for (const [partition, { first }] of ranges) {
      let offset = Math.max(Number(first ?? partition.core.highWatermark), partition.core.logStartOffset)
      const end = partition.core.highWatermark
      while (offset < end && !this.#pace.isOver) {
        if (this.#asksIndex(partition)) {
          offset = await this.#followKey(partition, offset, end)
          if (this.#asksIndex(partition)) continue
        }
        // If every record matches and the result is already full, further records are only counted and need no
        // decoding.
        const isCounted = this.#terms.length === 0 && this.#keyHash === undefined && this.#isFull
        const { frames, nextOffset } = await partition.core.read(offset, READ_BYTES)
        if (isCounted) {
          this.#lookedAt += Math.min(nextOffset, end) - offset
          this.#leftOut += Math.min(nextOffset, end) - offset
          offset = Math.min(nextOffset, end)
        } else offset = await this.#pace.run(this.#scan(partition, frames, offset, Math.min(nextOffset, end)))
      }
      left.push(create(OffsetRangeSchema, { partition: partition.partition, first: BigInt(offset) }))
    }
    return this.#answer(left, 0n, undefined)
  }

  /** Searches from newest to oldest, always advancing the partition whose position has the latest timestamp. */
  async #backwards(ranges: readonly (readonly [Partition, OffsetRange])[]): Promise<SearchRecordsResponse> {
    const left: SearchRange[] = []
    const timesUntilMs = performance.now() + RANGES_MS
    for (let at = 0; at < ranges.length; at += CONCURRENT_RANGES) {
      await yieldIfDue()
      const withTime = performance.now() < timesUntilMs
      const some = ranges.slice(at, at + CONCURRENT_RANGES)
      left.push(
        ...(await Promise.all(some.map(([partition, range]) => this.#resolveRange(partition, range, withTime)))),
      )
    }
    const open = (): SearchRange[] => left.filter(({ first, end }) => first < end)
    for (let isFirst = true; isFirst || (!this.#isFull && !this.#pace.isOver); isFirst = false) {
      const [next] = open().sort((a, b) => b.reachedMs - a.reachedMs)
      if (next === undefined) break
      const rest = this.#asksIndex(next.partition)
        ? await this.#lookUpKey(next, left.length)
        : await this.#scanBack(next, left.length)
      left.splice(left.indexOf(next), 1, ...rest)
    }
    const rest = open()
    const reached = rest.map(({ reachedMs }) => reachedMs).filter(Number.isFinite)
    const wire = rest.map(({ partition, first, end }) =>
      create(OffsetRangeSchema, { partition: partition.partition, first: BigInt(first), end: BigInt(end) }),
    )
    const count = rest.reduce((sum, { first, end }) => sum + end - first, 0)
    return this.#answer(wire, BigInt(count), reached.length < rest.length ? undefined : Math.max(...reached, 0))
  }

  get #isFull(): boolean {
    return this.#found.length >= this.#recordsMax || this.#foundBytes >= FOUND_BYTES_MAX
  }

  /**
   * Whether the search must stop in the middle of a scan. A live search with a full result continues, to count omitted
   * matches.
   */
  get #mustStop(): boolean {
    return this.#pace.isOver || (!this.#request.live && this.#foundBytes >= FOUND_BYTES_MAX)
  }

  async #resolveRange(partition: Partition, { first, end }: OffsetRange, withTime: boolean): Promise<SearchRange> {
    const { since, until } = this.#request
    const { highWatermark, logStartOffset } = partition.core
    const begin = first ?? (since === undefined ? 0 : await partition.core.offsetAtTime(Number(since)))
    const behind = end ?? (until === undefined ? highWatermark : await partition.core.offsetAtTime(Number(until)))
    const limit = Math.min(Number(behind), highWatermark)
    if (first !== undefined) this.#removed += Math.max(0, Math.min(logStartOffset, limit) - Number(first))
    return {
      partition,
      first: Math.max(Number(begin), logStartOffset),
      end: limit,
      reachedMs: end === undefined || !withTime ? Number.POSITIVE_INFINITY : await timeAt(partition, limit),
    }
  }

  /**
   * Searches the newest records of an offset range.
   * @returns the unsearched remainder: two ranges if the scan stopped early
   */
  async #scanBack(range: SearchRange, ranges: number): Promise<SearchRange[]> {
    const { partition, first, end } = range
    const bytesPerRecord =
      partition.core.logBytes / Math.max(1, partition.core.highWatermark - partition.core.logStartOffset)
    // Choose how many records to scan from the match rate so far. The first scans split the wanted matches evenly
    // across partitions.
    const share = (this.#found.length + 1) / (this.#lookedAt + 1)
    const isFirst = range.reachedMs === Number.POSITIVE_INFINITY
    const wanted = (this.#recordsMax - this.#found.length) / (isFirst ? ranges : 1)
    const most = Math.min(PIECE_RECORDS_MAX, Math.ceil((1.5 * wanted) / share))
    const records = Math.max(1, Math.min(most, Math.floor(PIECE_BYTES / Math.max(1, bytesPerRecord))))
    const start = Math.max(first, end - records)
    let offset = start
    let reachedMs: number | undefined
    while (offset < end && (offset === start || !this.#mustStop)) {
      const { frames, nextOffset } = await partition.core.read(offset, READ_BYTES)
      reachedMs ??= frames[0] && timestampAt(frames[0], offset)
      offset = await this.#pace.run(this.#scan(partition, frames, offset, Math.min(nextOffset, end)))
    }
    const rest = { ...range, end: start, reachedMs: reachedMs ?? range.reachedMs }
    return offset < end ? [{ ...range, first: offset }, rest] : [rest]
  }

  #asksIndex({ partition }: Partition): boolean {
    return this.#isByIndex && !this.#unindexed.has(partition)
  }

  /**
   * Searches an offset range backwards through the key index.
   * @returns the unsearched remainder
   */
  async #lookUpKey(range: SearchRange, ranges: number): Promise<SearchRange[]> {
    const { partition } = range
    let rest = range
    try {
      for await (const record of newestFirst(partition, this.#request.key!, range, () => this.#pace.isOver)) {
        await this.#matchRecord(partition, record)
        rest = { ...range, end: record.offset, reachedMs: record.timestamp }
        if (this.#isFull || this.#pace.isOver) return [rest]
      }
      rest = { ...rest, end: range.first }
      return []
    } catch (error) {
      this.#noteRefusal(partition, error)
    } finally {
      this.#lookedAt += range.end - rest.end
    }
    // The key index is unavailable, so scan the log now. Waiting for the index may have used up this call's time, and
    // every call must make progress.
    return rest.first < rest.end ? this.#scanBack(rest, ranges) : []
  }

  /**
   * Searches one batch of the key's new records.
   * @returns the offset at which it stopped
   */
  async #followKey(partition: Partition, from: number, end: number): Promise<number> {
    try {
      const { records, nextOffset } = await partition.keys.read(this.#request.key!, from, KEY_READ_BYTES)
      for (const record of records) if (record.offset < end) await this.#matchRecord(partition, record)
      this.#lookedAt += Math.min(nextOffset, end) - from
      return Math.min(nextOffset, end)
    } catch (error) {
      this.#noteRefusal(partition, error)
      return from
    }
  }

  /**
   * Marks a partition's key index as unavailable: a replica may lag the catalogue in enabling it. Rethrows unrelated
   * errors.
   */
  #noteRefusal({ partition }: Partition, error: unknown): void {
    const code = error instanceof MillraceError ? error.code : undefined
    if (code !== 'REPLICA_BEHIND' && code !== 'UNSUPPORTED') throw error
    this.#unindexed.add(partition)
  }

  async #matchRecord({ partition }: Partition, record: KeyRecord): Promise<void> {
    const { key, value, headers, isControl } = record.data
    if (isControl && !this.#request.withControl) return
    const parts = { key: () => key, value: () => value, headers: () => headers }
    // Without search terms there is no matching work to throttle.
    const matchAt = this.#terms.length === 0 ? 0 : await this.#pace.run(matchAll(this.#terms, parts))
    if (matchAt === undefined) return
    if (this.#request.live && this.#isFull) this.#leftOut++
    else this.#keep({ ...record, partition }, matchAt)
  }

  /**
   * Scans frames for matches, always at least one record.
   * @returns the offset at which it stopped
   */
  *#scan(partition: Partition, frames: readonly Frame[], from: number, end: number): Steps<number> {
    for (const frame of frames) {
      const records = new FrameRecords(frame)
      const [first, last] = [records.indexFrom(from), records.indexFrom(end)]
      // Count compacted offsets as scanned, so that the search takes wider offset ranges where few records remain.
      this.#lookedAt += Math.max(0, Math.min(records.end, end) - Math.max(records.first, from)) - (last - first)
      for (let i = first; i < last; i++) {
        const { set } = records
        const offset = records.offset(i)
        if (offset > from && this.#mustStop) return offset
        this.#lookedAt++
        yield
        if (set.index.isControl(i) && !this.#request.withControl) continue
        if (this.#keyHash !== undefined && !this.#hasKey(set, i)) continue
        const parts = { key: () => set.key(i), value: () => set.value(i), headers: () => set.headers(i) }
        const matchAt = yield* matchAll(this.#terms, parts)
        if (matchAt === undefined) continue
        if (this.#request.live && this.#isFull) this.#leftOut++
        else
          this.#keep(
            { partition: partition.partition, offset, timestamp: records.timestamp(i), data: set.record(i) },
            matchAt,
          )
      }
    }
    return end
  }

  #keep(placed: PlacedData, matchAt: number): void {
    this.#found.push(foundRecord(placed, this.#valueBytesMax, matchAt))
    const { key, value, headers } = placed.data
    this.#foundBytes += OVERHEAD_BYTES + (key?.length ?? 0) + Math.min(value?.length ?? 0, this.#valueBytesMax)
    for (const header of headers) this.#foundBytes += OVERHEAD_BYTES + header.name.length + header.value.length
  }

  #hasKey(set: RecordSetReader, i: number): boolean {
    if (set.keyHash(i) !== this.#keyHash) return false
    const key = set.key(i)
    return key !== null && Buffer.compare(key, this.#request.key!) === 0
  }

  #answer(ranges: OffsetRange[], left: bigint, reachedMs: number | undefined): SearchRecordsResponse {
    return create(SearchRecordsResponseSchema, {
      records: this.#found,
      lookedAt: BigInt(this.#lookedAt),
      left,
      leftOut: BigInt(this.#leftOut),
      ranges,
      removed: BigInt(this.#removed),
      partitionsIndexing: [...this.#unindexed],
      ...(reachedMs !== undefined && { time: BigInt(reachedMs) }),
    })
  }
}

/** Append time of the record at an offset: infinite at the high watermark, 0 below the log start. */
async function timeAt(partition: Partition, offset: number): Promise<number> {
  if (offset >= partition.core.highWatermark) return Number.POSITIVE_INFINITY
  if (offset < partition.core.logStartOffset) return 0
  const { frames } = await partition.core.read(offset, 1)
  return frames[0] === undefined ? 0 : timestampAt(frames[0], offset)
}
