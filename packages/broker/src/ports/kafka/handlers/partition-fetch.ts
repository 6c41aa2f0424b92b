/**
 * The read of one partition within a Fetch request. Gaps and the control records of streams are skipped here, since some
 * clients only move on by the offsets of records.
 */
import { type APIS, type DraftOf, encodeEmptyBatch, encodeMarker, KafkaError, type MessageOf } from '@millrace/kafka'
import type { Partition } from '@millrace/topics'
import type { BrokerCounters } from '../../../base/support/counters.ts'
import { servesReads } from '../../../core/cluster/serves-reads.ts'
import type { ReadCursor } from '../../../core/read/new-records.ts'
import { errorAnswer } from '../kafka-error.ts'
import type { SentBatch } from '../record-conversion.ts'
import type { AnswerBatches } from '../records/answer-batches.ts'

type Request = MessageOf<typeof APIS.fetch.request>
type TopicAnswer = NonNullable<DraftOf<typeof APIS.fetch.answer>['responses']>[number]
type PartitionAnswer = NonNullable<TopicAnswer['partitions']>[number]
export type Wanted = Request['topics'][number]['partitions'][number]

/** Memory that a Fetch reserves at least for a read, which loads a whole frame however little is requested. */
export const READ_BYTES_MIN = 1_048_576
/**
 * Fetch version from which clients skip control batches. kafka-python 2.0 (version 4) and segmentio/kafka-go (up to 10)
 * pass them on as records.
 */
const MARKER_VERSION = 11
const NO_RECORDS = new Uint8Array(0)

/**
 * The last range of each partition in which a Fetch found no record. Clients below `MARKER_VERSION` ask for it again
 * with every Fetch, until a record follows.
 */
const skippedRanges = new WeakMap<Partition, { readonly from: number; readonly end: number }>()

export class PartitionFetch {
  readonly #wanted: Wanted
  #partition: Partition | undefined
  #parts: Uint8Array[] = []
  /** The next offset to read. */
  #offset: number
  /** The offset after the last record of the response. Only gaps lie between this and `#offset`. */
  #sentOffset: number
  #error: KafkaError = KafkaError.NONE
  bytes = 0
  /** Whether more records exist than fit in the response, so that waiting is pointless. */
  isFull = false

  /** @param partition the local replica. If there is none, the caller must report the reason with {@link fail} */
  constructor(wanted: Wanted, partition: Partition | undefined) {
    this.#wanted = wanted
    this.#partition = partition
    this.#offset = wanted.fetchOffset
    this.#sentOffset = wanted.fetchOffset
  }

  /** Fails the partition's read, discarding the records read so far. */
  fail(error: unknown): this {
    this.#error = fetchError(error)
    this.#partition = undefined
    this.#parts = []
    return this
  }

  /** Bytes that the Fetch would still accept from this partition; 0 if no records are available. */
  get wantedBytes(): number {
    const hasRecords = this.#partition !== undefined && this.#partition.core.highWatermark > this.#offset
    return hasRecords ? Math.max(1, this.#wanted.partitionMaxBytes - this.bytes) : 0
  }

  /** Adds the fetched records and bytes to the node's counters. */
  count(counters: Pick<BrokerCounters, 'recordsRead' | 'bytesRead'>): void {
    if (this.isOver) return
    counters.recordsRead += this.#sentOffset - this.#wanted.fetchOffset
    counters.bytesRead += this.bytes
  }

  /** Whether the read has failed or leadership has moved, which the client must learn immediately. */
  get isOver(): boolean {
    return this.#error !== KafkaError.NONE || !this.#isServed
  }

  get #isServed(): boolean {
    return this.#partition !== undefined && servesReads(this.#partition)
  }

  /** The next read position, or undefined after `fail`. */
  get place(): ReadCursor | undefined {
    return this.#partition && { partition: this.#partition, offset: this.#offset }
  }

  /**
   * Reads newly available records.
   *
   * @param isFirst whether the response is still empty; its first batch may exceed `bytesMax`, or the client could
   * never get it
   * @returns the number of bytes added
   */
  async more(bytesMax: number, isFirst: boolean, batches: AnswerBatches, signal: AbortSignal): Promise<number> {
    const partition = this.#partition
    if (partition === undefined || this.isOver) return 0
    const before = this.bytes
    try {
      if (partition.core.highWatermark <= this.#offset) {
        // Report the error only if no records were read: clients discard records that come with an error.
        this.isFull = before > 0 && partition.core.readRefusal !== undefined
        if (before === 0 && partition.core.readRefusal !== undefined) throw partition.core.readRefusal
        return 0
      }
      const budget = Math.min(bytesMax, this.#wanted.partitionMaxBytes - before)
      this.isFull = (budget <= 0 && !isFirst) || batches.isFull
      if (this.isFull) return 0
      await this.#readToRecords(partition, budget, isFirst, batches, signal)
    } catch (error) {
      this.#error = fetchError(error)
    }
    if (this.#offset > this.#wanted.fetchOffset) partition.groups.kafkaFetches.note(this.#offset)
    return this.bytes - before
  }

  /**
   * Reads until it has found records or reached the present end. It ignores the Fetch's wait time: a client that stays at
   * its offset would otherwise never get past a long gap.
   */
  async #readToRecords(
    partition: Partition,
    budget: number,
    isFirst: boolean,
    batches: AnswerBatches,
    signal: AbortSignal,
  ): Promise<void> {
    const before = this.bytes
    const end = partition.core.highWatermark
    const take = (batch: SentBatch): boolean => this.#add(batch, before + budget, isFirst)
    const known = skippedRanges.get(partition)
    if (known !== undefined && known.from <= this.#offset) this.#offset = Math.max(this.#offset, known.end)
    for (let bytes = Math.max(1, budget); this.#offset < end && !signal.aborted; bytes = READ_BYTES_MIN) {
      const { frames, nextOffset } = await partition.core.read(this.#offset, bytes)
      this.isFull = !(await batches.offer(frames, this.#offset, take))
      if (this.isFull) return
      this.#offset = nextOffset
      if (this.bytes > before) return
      noteSkipped(partition, this.#sentOffset, nextOffset)
    }
  }

  /** @returns false if adding the batch would exceed `bytesMax` */
  #add({ bytes, nextOffset }: SentBatch, bytesMax: number, isFirst: boolean): boolean {
    if (this.bytes + bytes.length > bytesMax && !(isFirst && this.bytes === 0)) return false
    this.#parts.push(bytes)
    this.bytes += bytes.length
    this.#offset = nextOffset
    this.#sentOffset = nextOffset
    return true
  }

  /** @param version of the Fetch request */
  answer(version: number): PartitionAnswer {
    const partition = this.#partition
    const isMoved = this.#error === KafkaError.NONE && !this.#isServed
    const highWatermark = partition?.core.highWatermark ?? -1
    return {
      partitionIndex: this.#wanted.partition,
      errorCode: isMoved ? KafkaError.NOT_LEADER_OR_FOLLOWER : this.#error,
      highWatermark,
      lastStableOffset: highWatermark,
      logStartOffset: partition?.core.logStartOffset ?? -1,
      abortedTransactions: [],
      records: this.#records(version),
    }
  }

  #records(version: number): Uint8Array {
    const parts = [...this.#parts, ...this.#lastGap(version)]
    return parts.length > 1 ? Buffer.concat(parts) : (parts[0] ?? NO_RECORDS)
  }

  /** The batch, if any, that moves the consumer over the gap at the end of what was read. */
  #lastGap(version: number): readonly Uint8Array[] {
    if (this.#offset === this.#sentOffset || this.isOver) return []
    if (this.#parts.length > 0) return [encodeEmptyBatch(this.#sentOffset, this.#offset)]
    // An empty batch must not come alone: kafka-python 2.0.2 fails on the first such answer, and librdkafka on the
    // eleventh. A client that gets nothing stays at its offset, and gets the next record from there.
    return version >= MARKER_VERSION ? [encodeMarker(this.#offset - 1, Date.now())] : []
  }
}

/** Keeps the range that is nearest to the end of the partition, where consumers wait. */
function noteSkipped(partition: Partition, from: number, end: number): void {
  const known = skippedRanges.get(partition)
  if (known === undefined || from > known.end) skippedRanges.set(partition, { from, end })
  else if (end >= known.from)
    skippedRanges.set(partition, { from: Math.min(from, known.from), end: Math.max(end, known.end) })
}

/** Fetch error codes that are passed through. The Java consumer treats unexpected codes as fatal. */
const EXPECTED: ReadonlySet<KafkaError> = new Set([
  KafkaError.OFFSET_OUT_OF_RANGE,
  KafkaError.CORRUPT_MESSAGE,
  KafkaError.UNKNOWN_TOPIC_OR_PARTITION,
  KafkaError.UNKNOWN_TOPIC_ID,
  KafkaError.TOPIC_AUTHORIZATION_FAILED,
  KafkaError.KAFKA_STORAGE_ERROR,
  KafkaError.UNKNOWN_SERVER_ERROR,
])

/** Maps transient errors to NOT_LEADER_OR_FOLLOWER, which makes clients refresh their metadata and retry. */
function fetchError(error: unknown): KafkaError {
  const { errorCode } = errorAnswer(error)
  return EXPECTED.has(errorCode) ? errorCode : KafkaError.NOT_LEADER_OR_FOLLOWER
}
