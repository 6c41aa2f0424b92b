/**
 * Follows one partition for all live readers of its streams on this node, and gives each record to those who wait for its key.
 * It reads the replica of this node, and the leader's where there is none that serves.
 *
 * Invariant: a listener hears every record of its stream that is committed after `started` has resolved.
 */
import { type Frame, framePayload, MillraceError, RecordSetReader } from '@millrace/record'
import { decodeStreamState, isPacked, type StreamNote, type TopicInfo } from '@millrace/topics'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { openRead } from '../read/leader-read.ts'
import type { StartPosition } from '../read/start-position.ts'

export interface HeardRecord {
  readonly offset: number
  readonly timestamp: number
  /** Null: a control record. A view of its record set. */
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
  fail(error: unknown): void
}

const BATCH_BYTES_MAX = 262_144
/** A replica that has had no leader for so long may be cut off, while the others go on. */
const LEADERLESS_MS = 3_000
const IDLE_MS = 1_000

export class StreamFeed {
  /** Resolves when it follows the partition, or has failed. */
  readonly started: Promise<void>
  readonly #context: BrokerContext
  readonly #topic: TopicInfo
  readonly #partition: number
  /** By the name of their stream. */
  readonly #listeners = new Map<string, Set<FeedListener>>()
  readonly #over = new AbortController()
  #nextOffset: number | undefined

  constructor(context: BrokerContext, topic: TopicInfo, partition: number) {
    this.#context = context
    this.#topic = topic
    this.#partition = partition
    this.started = new Promise(resolve => void this.#run(resolve))
  }

  get isOver(): boolean {
    return this.#over.signal.aborted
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
    this.#over.abort()
    for (const listeners of this.#listeners.values()) for (const listener of listeners) listener.fail(reason)
  }

  async #run(started: () => void): Promise<void> {
    try {
      await this.#follow(true, started).catch((error: unknown) => {
        if (!(error instanceof MillraceError)) throw error
      })
      // It has its own retries, and fails with the reason if the topic is gone.
      if (!this.isOver) await this.#follow(false, started)
    } catch (error) {
      this.close(error)
    }
    started()
  }

  async #follow(anyReplica: boolean, started: () => void): Promise<void> {
    const context = this.#context
    const offset = this.#nextOffset
    const from: StartPosition = offset === undefined ? { type: 'latest' } : { type: 'offset', offset }
    const { signal } = this.#over
    const options = { from, live: true, anyReplica, batchBytesMax: BATCH_BYTES_MAX, idleMs: IDLE_MS, signal }
    const read = await openRead(context, this.#topic, this.#partition, options)
    this.#nextOffset = read.startOffset
    started()
    for await (const event of read.events) {
      if (event.type === 'frames') {
        if (!this.isUnused) for (const frame of event.frames) this.#handOut(frame)
        this.#nextOffset = event.nextOffset
      } else if (anyReplica && this.#leaderlessMs >= LEADERLESS_MS) return
    }
  }

  get #leaderlessMs(): number {
    return this.#context.topics.partition(this.#topic.name, this.#partition)?.leaderlessMs ?? 0
  }

  #handOut(frame: Frame): void {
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
          value: reader.value(i),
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
