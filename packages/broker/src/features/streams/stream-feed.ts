/**
 * Follows one partition on behalf of all live stream readers on this node, dispatching each record by key. Reads the
 * local replica if it is serving and keeps up, and otherwise the leader.
 *
 * Invariant: a listener receives every record of its stream committed after `started` resolves, or is notified that it
 * may have missed some.
 */

import { type Frame, framePayload, MillraceError, RecordSetReader } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { decodeStreamState, erasedKeyOf, isPacked, retainable, type StreamNote, type TopicInfo } from '@millrace/topics'
import { isSettledHere } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { confirmLeadership } from '../../core/cluster/leader-confirmation.ts'
import { openRead } from '../../core/read/leader-read.ts'

export interface FeedRecord {
  readonly offset: number
  readonly timestamp: number
  /** The record's value, or null for a control record. Shared by all listeners, which may retain it. */
  readonly value: Uint8Array | null
  readonly isPacked: boolean
  readonly note: StreamNote
}

export interface FeedListener {
  /** Whether the stream reader is catching up, and so needs only the offsets of new records. */
  readonly isBehind: boolean
  onRecord(record: FeedRecord): void
  /** Announces a new record's offset to a listener that is catching up. */
  onOffset(offset: number): void
  /**
   * Tells the listener that it may have missed records and must read them itself. It is notified of all records
   * committed from now on.
   */
  missed(): void
  fail(error: unknown): void
}

const BATCH_BYTES_MAX = 262_144
/** Interval of the read barriers that check whether the local replica keeps up. */
const CHECK_MS = 1_000
/**
 * Live stream readers share one read of their partition. It switches between the local replica and the leader after
 * this many consecutive health checks favour the other source.
 */
const CONTRARY_CHECKS_MAX = 3

export class StreamFeed {
  /** Resolves when the partition read that live stream readers share has started, or has failed. */
  readonly started: Promise<void>
  readonly #context: BrokerContext
  readonly #topic: TopicInfo
  readonly #partition: number
  /** The live readers that share this partition read, by stream name. */
  readonly #listeners = new Map<string, Set<FeedListener>>()
  #isOver = false
  /** Whether to read from the local replica rather than from the leader. */
  #readsOwn = true
  #reading = new AbortController()
  #checkAtMs = performance.now() + CHECK_MS
  #contraryChecks = 0

  constructor(context: BrokerContext, topic: TopicInfo, partition: number) {
    this.#context = context
    this.#topic = topic
    this.#partition = partition
    this.started = new Promise(resolve => void this.#run(resolve))
  }

  get isOver(): boolean {
    return this.#isOver
  }

  get isUnused(): boolean {
    return this.#listeners.size === 0
  }

  add(name: string, listener: FeedListener): void {
    this.#listeners.set(name, (this.#listeners.get(name) ?? new Set()).add(listener))
  }

  remove(name: string, listener: FeedListener): void {
    const listeners = this.#listeners.get(name)
    if (listeners?.delete(listener) && listeners.size === 0) this.#listeners.delete(name)
  }

  close(reason: unknown): void {
    this.#isOver = true
    this.#reading.abort()
    for (const listeners of this.#listeners.values()) for (const listener of listeners) listener.fail(reason)
  }

  /** Checks the local replica's health when due. Must be called several times a second. */
  tick(nowMs: number): void {
    if (nowMs < this.#checkAtMs) return
    this.#checkAtMs = nowMs + CHECK_MS
    this.#checkReplica().catch((error: unknown) => this.close(error))
  }

  async #run(started: () => void): Promise<void> {
    while (!this.isOver) {
      const isOwn = this.#readsOwn
      try {
        await this.#follow(isOwn, started)
      } catch (error) {
        const code = error instanceof MillraceError ? error.code : undefined
        // Fall back to the leader: that read has its own retries, and reports the cause if the topic was deleted.
        if (isOwn && code !== undefined) this.#switchTo(false)
        else if (code !== 'OFFSET_OUT_OF_RANGE' && !this.#reading.signal.aborted) this.close(error)
      }
    }
    started()
  }

  async #follow(anyReplica: boolean, started: () => void): Promise<void> {
    // Start at the tail, not at the previous position: the leader may be far ahead, or may have trimmed that offset.
    const from = { type: 'latest' } as const
    this.#reading = new AbortController()
    const { signal } = this.#reading
    const options = { from, live: true, anyReplica, batchBytesMax: BATCH_BYTES_MAX, idleMs: CHECK_MS, signal }
    const read = await openRead(this.#context, this.#topic, this.#partition, options)
    this.#missed()
    started()
    for await (const event of read.events) {
      // Receiving compacted records means that compaction has overtaken this read, so listeners may have missed
      // records.
      if (event.type === 'records') this.#missed()
      if (event.type === 'frames' && !this.isUnused) for (const frame of event.frames) this.#dispatch(frame)
    }
  }

  #missed(): void {
    for (const listeners of this.#listeners.values()) for (const listener of listeners) listener.missed()
  }

  async #checkReplica(): Promise<void> {
    const { topics } = this.#context
    const replica = topics.partition(this.#topic.name, this.#partition)
    // Skip the health check if there is no local replica, or if it is moving: records then come from the leader anyway.
    if (replica === undefined || !isSettledHere(this.#context, replica)) return
    let keepsUp = true
    try {
      await confirmLeadership(replica)
    } catch (error) {
      if (!(error instanceof MillraceError)) throw error
      keepsUp = false
    }
    this.#contraryChecks = keepsUp === this.#readsOwn ? 0 : this.#contraryChecks + 1
    if (this.#contraryChecks >= CONTRARY_CHECKS_MAX) this.#switchTo(keepsUp)
  }

  #switchTo(own: boolean): void {
    this.#readsOwn = own
    this.#contraryChecks = 0
    this.#reading.abort()
  }

  #dispatch(frame: Frame): void {
    const erased = erasedKeyOf(frame)
    if (erased !== undefined) for (const listener of this.#listeners.get(erased.toString()) ?? []) listener.missed()
    const reader = streamRecordsIn(frame)
    if (reader === undefined) return
    const { baseOffset, timestamp } = frame.header
    const { index } = reader
    const keys = Buffer.from(index.keys.buffer, index.keys.byteOffset, index.keys.length)
    index.eachKey((i, from, to) => {
      const offset = baseOffset + i
      let record: FeedRecord | undefined
      for (const listener of this.#listeners.get(keys.toString('utf8', from, to)) ?? []) {
        if (listener.isBehind) {
          listener.onOffset(offset)
          continue
        }
        record ??= {
          offset,
          timestamp,
          value: index.isControl(i) ? null : retainable(reader.value(i)!),
          isPacked: !index.isControl(i) && isPacked(reader.headers(i)),
          note: decodeStreamState(index.streamState(i)!, offset, index.isControl(i)),
        }
        listener.onRecord(record)
      }
    })
  }
}

function streamRecordsIn(frame: Frame): RecordSetReader | undefined {
  try {
    const reader = new RecordSetReader(framePayload(frame))
    return reader.index.hasStreams ? reader : undefined
  } catch (error) {
    // An undecodable record set holds no stream records, since leaders encode those themselves.
    if (error instanceof MillraceError) return undefined
    throw error
  }
}
