/**
 * One live read of a stream. While behind, it fetches pages from the leader. At the tail it takes records from the feed
 * (this node's shared read of the partition), and falls back to paging as soon as its reader lags. So it holds at most
 * one page.
 *
 * Invariant: a record is accepted from the feed only if it names the last accepted record as its predecessor.
 */
import { MillraceError } from '@millrace/record'
import { performance, wallMs } from '@millrace/record/real-timers'
import { parseStreamOffset, type ReadStart, type StreamState, unknownStream } from '@millrace/topics'
import type { Hold } from '../../access/allowance.ts'
import { chunkBytes } from './chunk-bytes.ts'
import type { FeedListener, FeedRecord, StreamFeed } from './stream-feed.ts'
import { chunkOf, type FoundChunks, neededBytesIn, pageOf } from './stream-pages.ts'
import { offsetIn } from './stream-timelines.ts'
import type { FollowOptions, StreamChunk, StreamFollower, StreamPage, StreamRef } from './streams.ts'

export interface LiveReadOptions extends FollowOptions {
  readonly stream: StreamRef
  readonly from: string
  readonly feed: StreamFeed
  /** Fetches a stream's next chunks, never more than `bytesMax` bytes; see `PageLimit`. */
  readonly findChunks: (from: ReadStart, bytesMax: number) => Promise<FoundChunks>
  /** Reports the number and size of the chunks passed to the reader, for metrics. */
  readonly count: (chunks: number, bytes: number) => void
  readonly onClose: (read: LiveRead) => void
}

const PAGE_BYTES = 65_536
const PAGE_CHUNKS_MAX = 256
/**
 * Chunk bytes that a live stream read buffers, outside any memory budget, while its reader is busy with earlier chunks.
 */
const KEPT_BYTES_MAX = 4_096
const MEMORY_WAIT_MS = 30_000
/** Minimum interval between expiry checks of a stream. */
const CHECK_MS_MIN = 250

export class LiveRead implements StreamFollower, FeedListener {
  isBehind = true
  readonly #options: LiveReadOptions
  /** Stream offset after the last chunks delivered to the reader. */
  #offset: string
  /** The stream's state as of the last record that this read accepted. Undefined until the leader first responds. */
  #state: StreamState | undefined
  /**
   * Offsets of the stream's newest record that this read has accepted or skipped, and of the newest one known to exist.
   */
  #taken = -1
  #announced = -1
  /**
   * Whether the node's shared read of the partition has skipped records since this reader last fetched chunks from the
   * leader.
   */
  #hasMissed = false
  #chunks: StreamChunk[] = []
  #bytes = 0
  #hold: Hold | undefined
  /**
   * Memory reserved for each fetch of stream chunks. It grows to the size of the largest chunk, until the reader has
   * caught up.
   */
  #pageBytes = PAGE_BYTES
  #idleAtMs = 0
  /** When to next contact the leader, to refresh the stream's TTL or to check its expiry. */
  #checkAtMs = Number.POSITIVE_INFINITY
  #wake: (() => void) | undefined
  #waitForMemory: AbortController | undefined
  #failure: { readonly error: unknown } | undefined
  #isOver = false

  constructor(options: LiveReadOptions) {
    this.#options = options
    this.#offset = options.from
    options.feed.add(options.stream.name, this)
  }

  async next(): Promise<StreamPage | undefined> {
    this.#hold?.release()
    this.#hold = undefined
    this.#idleAtMs = performance.now() + this.#options.idleMs
    while (!this.#isOver) {
      if (this.#failure !== undefined) throw this.#failure.error
      const page = this.isBehind ? await this.#catchUp() : this.#takeBuffered()
      if (this.#isOver) break
      if (page !== undefined) return this.#deliver(page)
      if (this.isBehind || this.#hasOutput || this.#failure !== undefined) continue
      await new Promise<void>(resolve => {
        this.#wake = resolve
      })
    }
    return undefined
  }

  close(): void {
    this.#isOver = true
    this.#hold?.release()
    this.#waitForMemory?.abort()
    this.#options.feed.remove(this.#options.stream.name, this)
    this.#options.onClose(this)
    this.#wakeUp()
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#checkAtMs) {
      this.#checkAtMs = Number.POSITIVE_INFINITY
      if (this.#wake === undefined) this.#checkWhileBusy().catch(error => this.fail(error))
      else this.#fallBehind()
    } else if (nowMs >= this.#idleAtMs) this.#wakeUp()
  }

  onRecord({ offset, timestamp, value, isPacked, note }: FeedRecord): void {
    const state = this.#state!
    this.#announced = offset
    if (offset <= this.#taken) return
    const isNext = note.id === state.id && note.previous === state.end && note.state?.isDeleted !== true
    if (!isNext || (value !== null && !this.#reserve(value.length))) {
      this.#fallBehind()
      return
    }
    this.#taken = offset
    this.#state = note.state ?? (value === null ? state : { ...state, end: offset })
    if (value !== null) {
      this.#chunks.push(chunkOf(this.#options.stream, state, { offset, timestamp, data: value, isPacked }))
      this.#bytes += value.length
      // A write refreshes the stream's TTL, so postpone the next check.
      this.#checkLater(state)
    }
    if (this.#hasOutput) this.#wake?.()
  }

  onOffset(offset: number): void {
    this.#announced = offset
  }

  missed(): void {
    this.#hasMissed = true
    this.#fallBehind()
  }

  fail(error: unknown): void {
    this.#failure ??= { error }
    this.#waitForMemory?.abort()
    this.#wakeUp()
  }

  get #hasOutput(): boolean {
    return this.#chunks.length > 0 || this.#state?.isClosed === true
  }

  /** Reserves memory for a chunk synchronously, because all readers of the stream receive a record in the same tick. */
  #reserve(bytes: number): boolean {
    if (this.#chunks.length >= PAGE_CHUNKS_MAX) return false
    const total = this.#bytes + bytes
    if (total <= KEPT_BYTES_MAX) return true
    if (this.#wake === undefined || this.#bytes >= PAGE_BYTES || !this.#options.held.hasRoom('answer', total))
      return false
    this.#holdBytes(total)
    return true
  }

  #holdBytes(bytes: number): void {
    if (bytes > 0) this.#hold ??= this.#options.held.count('answer', bytes)
    this.#hold?.resize(bytes)
  }

  /**
   * Takes the buffered chunks for the stream's reader. Returns undefined if there is nothing to send and no heartbeat
   * is due.
   */
  #takeBuffered(): StreamPage | undefined {
    this.#wake = undefined
    if (!this.#hasOutput && performance.now() < this.#idleAtMs) return undefined
    const state = this.#state!
    const { id, contentType, isClosed } = state
    const chunks = this.#chunks
    this.#chunks = []
    this.#bytes = 0
    return {
      id,
      contentType,
      chunks,
      offset: offsetIn(this.#options.stream, state, state.end),
      isUpToDate: true,
      isClosed,
      ...(state.isAbandoned && { isAbandoned: true }),
    }
  }

  async #catchUp(): Promise<StreamPage | undefined> {
    const { feed, findChunks, stream } = this.#options
    const before = this.#state
    this.#wake = undefined
    this.#holdBytes(0)
    await feed.started
    const hold = await this.#reservePage()
    if (hold === undefined) return undefined
    this.#hasMissed = false
    let found: FoundChunks
    try {
      found = await findChunks(parseStreamOffset(this.#offset), this.#pageBytes)
      // Charge the chunks to the memory budget before releasing their reservation, or a waiting reader would get that
      // memory.
      if (!this.#isOver) this.#holdBytes(chunkBytes(found.chunks))
    } catch (error) {
      const neededBytes = neededBytesIn(error)
      this.#pageBytes = neededBytes ?? PAGE_BYTES
      if (this.#isOver || neededBytes !== undefined) return undefined
      // If a previously valid offset is rejected, the stream was replaced by another of the same name.
      const isReplaced = before !== undefined && error instanceof MillraceError && error.code === 'INVALID_ARGUMENT'
      throw isReplaced ? unknownStream(stream.name) : error
    } finally {
      hold.release()
    }
    const { state, newest } = found.view
    if (before !== undefined && before.id !== state.id) throw unknownStream(stream.name)
    const page = pageOf(found)
    if (page.isUpToDate) this.#pageBytes = PAGE_BYTES
    this.#state = state
    this.#taken = newest
    this.isBehind = !page.isUpToDate || this.#announced > newest || this.#hasMissed
    this.#checkLater(state)
    const isNews = before === undefined || page.chunks.length > 0 || page.isClosed
    return isNews || performance.now() >= this.#idleAtMs ? page : undefined
  }

  /**
   * Reserves memory for the next fetch of stream chunks. Returns undefined if the read ended meanwhile.
   * @throws MillraceError THROTTLED
   */
  async #reservePage(): Promise<Hold | undefined> {
    const { held } = this.#options
    if (this.#isOver || this.#failure !== undefined) return undefined
    if (held.hasRoom('answer', this.#pageBytes)) return held.count('answer', this.#pageBytes)
    this.#waitForMemory = new AbortController()
    const { signal } = this.#waitForMemory
    try {
      return await held.waitToHold('answer', this.#pageBytes, { ms: MEMORY_WAIT_MS, signal })
    } catch (error) {
      if (signal.aborted) return undefined
      throw error
    } finally {
      this.#waitForMemory = undefined
    }
  }

  #deliver(page: StreamPage): StreamPage {
    const bytes = chunkBytes(page.chunks)
    this.#holdBytes(bytes)
    this.#options.count(page.chunks.length, bytes)
    this.#offset = page.offset
    this.#isOver = page.isClosed
    return page
  }

  /** Refreshes the stream's TTL for a reader that is still busy with earlier chunks. */
  async #checkWhileBusy(): Promise<void> {
    const { findChunks, stream } = this.#options
    const { state } = (await findChunks('now', 1)).view
    if (state.id !== this.#state?.id) throw unknownStream(stream.name)
    this.#checkLater(state)
  }

  #checkLater({ ttlSeconds, expireTimeMs = Number.POSITIVE_INFINITY }: StreamState): void {
    const leftMs = ttlSeconds === undefined ? expireTimeMs - wallMs() : (ttlSeconds * 1_000) / 3
    this.#checkAtMs = performance.now() + Math.max(CHECK_MS_MIN, leftMs)
  }

  /** Switches to catch-up mode, dropping buffered chunks, which are then re-read from the leader. */
  #fallBehind(): void {
    this.isBehind = true
    this.#chunks = []
    this.#bytes = 0
    this.#wakeUp()
  }

  #wakeUp(): void {
    this.#wake?.()
    this.#wake = undefined
  }
}
