/**
 * A record search that runs until it has enough matches, has scanned everything, or is stopped. Each request scans
 * briefly and returns the remaining ranges, so a node failure costs only one request.
 */
import { base64OfText } from '../base/bytes.ts'
import { CallError, call } from '../base/call.ts'
import type { Answer, Request } from '../base/wire.ts'
import type { FoundRecord } from './record-text.ts'

type SearchAnswer = Answer<'ConsoleService', 'searchRecords'>

export interface SearchQuery {
  readonly topic: string
  readonly sinceMs: number | undefined
  /** The search excludes records from this time on. */
  readonly untilMs: number | undefined
  /** The key to match; empty matches any. */
  readonly key: string
  readonly terms: readonly string[]
  readonly partition: number | undefined
  readonly isLive: boolean
  /** Whether to include the control records of streams. */
  readonly withControl: boolean
}

export interface SearchState {
  /** The matching records, newest first. */
  readonly records: readonly FoundRecord[]
  readonly lookedAt: number
  readonly left: number
  /** The search has scanned all records from this time on. */
  readonly reachedMs: number | undefined
  readonly isRunning: boolean
  readonly isFinished: boolean
  /** In live mode, the records per second that arrive too fast to be shown. */
  readonly leftOut: number
  readonly removed: number
  /** Unreachable partitions, which are searched once they recover. */
  readonly partitionsMissing: readonly number[]
  /** Partitions whose key index is still being built. */
  readonly partitionsIndexing: readonly number[]
  readonly error: CallError | undefined
}

export const NO_SEARCH: SearchState = {
  records: [],
  lookedAt: 0,
  left: 0,
  reachedMs: undefined,
  isRunning: false,
  isFinished: false,
  leftOut: 0,
  removed: 0,
  partitionsMissing: [],
  partitionsIndexing: [],
  error: undefined,
}

/** The search pauses after this many new matches, until the user asks for more. */
const ENOUGH = 100
const RECORDS_MAX = 2_000
const LIVE_MS = 500
/** Maximum records per poll in live mode. */
const LIVE_RECORDS = 25
const RETRY_MS = 1_000

export class Search {
  readonly #query: SearchQuery
  readonly #onChange: (state: SearchState) => void
  #state: SearchState = NO_SEARCH
  #ranges: SearchAnswer['ranges'] = []
  #stop: AbortController | undefined
  /**
   * Search results held back until all partitions are scanned back to their time, so that displayed results do not
   * shift.
   */
  #early: readonly FoundRecord[] = []

  constructor(query: SearchQuery, onChange: (state: SearchState) => void) {
    this.#query = query
    this.#onChange = onChange
  }

  /** Starts or resumes the search. */
  async run(): Promise<void> {
    if (this.#state.isRunning || this.#state.isFinished) return
    const stop = new AbortController()
    this.#stop = stop
    const { isLive } = this.#query
    const enough = this.#state.records.length + ENOUGH
    this.#change({ isRunning: true, error: undefined })
    try {
      while (!stop.signal.aborted && !this.#state.isFinished) {
        if (!isLive && this.#state.records.length >= enough) break
        const pauseMs = await this.#poll(stop.signal)
        if (pauseMs > 0) await new Promise(resolve => setTimeout(resolve, pauseMs))
      }
    } catch (error) {
      if (!stop.signal.aborted)
        this.#change({ error: error instanceof CallError ? error : new CallError('INTERNAL', String(error)) })
    } finally {
      this.#change({ isRunning: false })
    }
  }

  /**
   * Sends one search request.
   * @returns the delay before the next one
   */
  async #poll(signal: AbortSignal): Promise<number> {
    const { isLive } = this.#query
    try {
      const answer = await call('ConsoleService', 'searchRecords', this.#request(), signal)
      if (isLive) this.#addLive(answer)
      else this.#add(answer)
      return isLive ? LIVE_MS : answer.nodesMissing.length > 0 || isStuck(answer) ? RETRY_MS : 0
    } catch (error) {
      // Retry transient errors; the search resumes from its remaining ranges.
      if (signal.aborted || !(error instanceof CallError) || !error.isRetryable) throw error
      this.#change({ error })
      return RETRY_MS
    }
  }

  stop(): void {
    this.#stop?.abort()
  }

  #request(): Request<'ConsoleService', 'searchRecords'> {
    const { topic, sinceMs, untilMs, key, terms, partition, isLive, withControl } = this.#query
    return {
      topic,
      ranges: this.#ranges,
      terms,
      live: isLive,
      recordsMax: isLive ? LIVE_RECORDS : ENOUGH,
      ...(withControl && { withControl }),
      ...(key !== '' && { key: base64OfText(key) }),
      ...(partition !== undefined && { partition }),
      ...(sinceMs !== undefined && { since: String(Math.floor(sinceMs)) }),
      ...(untilMs !== undefined && { until: String(Math.ceil(untilMs)) }),
    }
  }

  #add(answer: SearchAnswer): void {
    const { records, lookedAt, left, ranges, time, removed, partitionsMissing } = answer
    const { untilMs = Number.POSITIVE_INFINITY } = this.#query
    const isFinished = ranges.length === 0
    const reachedMs = time === undefined ? undefined : Number(time)
    // Filter by time here too, because older nodes ignore the search's `until`.
    const found = [...this.#early, ...records.filter(({ record }) => Number(record!.timestamp) < untilMs)]
    const isAll = isFinished || isStuck(answer)
    const isSettled = ({ record }: FoundRecord): boolean =>
      isAll || (reachedMs !== undefined && Number(record!.timestamp) >= reachedMs)
    this.#early = found.filter(record => !isSettled(record))
    this.#ranges = ranges
    this.#change({
      records: [...this.#state.records, ...found.filter(isSettled)].sort(newestFirst).slice(0, RECORDS_MAX),
      lookedAt: this.#state.lookedAt + Number(lookedAt),
      left: Number(left),
      removed: this.#state.removed + Number(removed),
      reachedMs,
      isFinished,
      partitionsMissing,
      // Accumulate the partitions that are being indexed, since each search request may reach only some partitions.
      partitionsIndexing: [...new Set([...this.#state.partitionsIndexing, ...answer.partitionsIndexing])].sort(
        (a, b) => a - b,
      ),
      error: undefined,
    })
  }

  #addLive({ records, lookedAt, ranges, leftOut, partitionsMissing, partitionsIndexing }: SearchAnswer): void {
    this.#ranges = ranges
    this.#change({
      records: [...records.toSorted(newestFirst), ...this.#state.records].slice(0, RECORDS_MAX),
      lookedAt: this.#state.lookedAt + Number(lookedAt),
      leftOut: (Number(leftOut) * 1_000) / LIVE_MS,
      partitionsMissing,
      partitionsIndexing,
      error: undefined,
    })
  }

  #change(change: Partial<SearchState>): void {
    this.#state = { ...this.#state, ...change }
    this.#onChange(this.#state)
  }
}

/** Whether all partitions that remain to be searched are currently unreadable. */
function isStuck({ ranges, partitionsMissing }: SearchAnswer): boolean {
  return ranges.length > 0 && ranges.every(({ partition }) => partitionsMissing.includes(partition))
}

function newestFirst(a: FoundRecord, b: FoundRecord): number {
  const byTime = Number(b.record!.timestamp) - Number(a.record!.timestamp)
  return byTime || a.partition - b.partition || Number(b.record!.offset) - Number(a.record!.offset)
}
