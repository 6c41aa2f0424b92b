/**
 * Follows one partition for all live readers of its streams on this node, and gives each record to those who wait for its key.
 * It reads the replica of this node, and the leader's where there is none that serves and keeps up.
 *
 * Invariant: a listener hears every record of its stream that is committed after `started` has resolved, or is told that
 * it may have missed some.
 */

import { type Frame, framePayload, MillraceError, RecordSetReader } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { decodeStreamState, erasedKeyOf, isPacked, retainable, type StreamNote, type TopicInfo } from '@millrace/topics'
import { isPlacedHere } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { confirmLeadership } from '../../core/cluster/leader-confirmation.ts'
import { openRead } from '../../core/read/leader-read.ts'

export interface HeardRecord {
  readonly offset: number
  readonly timestamp: number
  /** Null: a control record. Shared by all listeners, which may keep it. */
  readonly value: Uint8Array | null
  readonly isPacked: boolean
  readonly note: StreamNote
}

export interface FeedListener {
  /** Whether it would only note that there are more records. */
  readonly isBehind: boolean
  hear(record: HeardRecord): void
  /** Instead of `hear` while it is behind. */
  hearOf(offset: number): void
  /** The feed has skipped records. It tells of all that are committed from now on. */
  missed(): void
  fail(error: unknown): void
}

const BATCH_BYTES_MAX = 262_144
/** How often the replica of this node has to show that it has all that is committed. */
const CHECK_MS = 1_000
/** After so many in a row it is left, or taken again. It may be cut off, far behind or on a full disk, while the others go on. */
const CONTRARY_CHECKS_MAX = 3

export class StreamFeed {
  /** Resolves when it follows the partition, or has failed. */
  readonly started: Promise<void>
  readonly #context: BrokerContext
  readonly #topic: TopicInfo
  readonly #partition: number
  /** By the name of their stream. */
  readonly #listeners = new Map<string, Set<FeedListener>>()
  #isOver = false
  /** Whether it reads the replica of this node, if there is one. */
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

  /** Must be called several times a second. */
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
        // A read of the leader has its own retries, and fails with the reason if the topic is gone.
        if (isOwn && code !== undefined) this.#switchTo(false)
        else if (code !== 'OFFSET_OUT_OF_RANGE' && !this.#reading.signal.aborted) this.close(error)
      }
    }
    started()
  }

  async #follow(anyReplica: boolean, started: () => void): Promise<void> {
    // Not where the last read has stopped: the leader may have much more, or have removed that offset.
    const from = { type: 'latest' } as const
    this.#reading = new AbortController()
    const { signal } = this.#reading
    const options = { from, live: true, anyReplica, batchBytesMax: BATCH_BYTES_MAX, idleMs: CHECK_MS, signal }
    const read = await openRead(this.#context, this.#topic, this.#partition, options)
    this.#missed()
    started()
    for await (const event of read.events) {
      // Compaction has overtaken the feed.
      if (event.type === 'records') this.#missed()
      if (event.type === 'frames' && !this.isUnused) for (const frame of event.frames) this.#handOut(frame)
    }
  }

  #missed(): void {
    for (const listeners of this.#listeners.values()) for (const listener of listeners) listener.missed()
  }

  async #checkReplica(): Promise<void> {
    const { topics } = this.#context
    const replica = topics.partition(this.#topic.name, this.#partition)
    // One that moves away is not read.
    if (replica === undefined || !isPlacedHere(this.#context, replica)) return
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

  #handOut(frame: Frame): void {
    const erased = erasedKeyOf(frame)
    if (erased !== undefined) for (const listener of this.#listeners.get(erased.toString()) ?? []) listener.missed()
    const reader = streamRecordsIn(frame)
    if (reader === undefined) return
    const { baseOffset, timestamp } = frame.header
    const { index } = reader
    const keys = Buffer.from(index.keys.buffer, index.keys.byteOffset, index.keys.length)
    index.eachKey((i, from, to) => {
      const offset = baseOffset + i
      let record: HeardRecord | undefined
      for (const listener of this.#listeners.get(keys.toString('utf8', from, to)) ?? []) {
        if (listener.isBehind) {
          listener.hearOf(offset)
          continue
        }
        record ??= {
          offset,
          timestamp,
          value: index.isControl(i) ? null : retainable(reader.value(i)!),
          isPacked: !index.isControl(i) && isPacked(reader.headers(i)),
          note: decodeStreamState(index.streamState(i)!, offset, index.isControl(i)),
        }
        listener.hear(record)
      }
    })
  }
}

function streamRecordsIn(frame: Frame): RecordSetReader | undefined {
  try {
    const reader = new RecordSetReader(framePayload(frame))
    return reader.index.hasStreams ? reader : undefined
  } catch (error) {
    // A set that nobody can open was not written by a leader.
    if (error instanceof MillraceError) return undefined
    throw error
  }
}
