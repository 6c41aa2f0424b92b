/** The read of one partition within a Fetch request. */
import { type APIS, type DraftOf, KafkaError, type MessageOf } from '@millrace/kafka'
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

const NO_RECORDS = new Uint8Array(0)

export class PartitionFetch {
  readonly #wanted: Wanted
  #partition: Partition | undefined
  #parts: Uint8Array[] = []
  #offset: number
  #error: KafkaError = KafkaError.NONE
  bytes = 0
  /** Whether more records exist than fit in the response, so that waiting is pointless. */
  isFull = false

  /** @param partition the local replica. If there is none, the caller must report the reason with {@link fail} */
  constructor(wanted: Wanted, partition: Partition | undefined) {
    this.#wanted = wanted
    this.#partition = partition
    this.#offset = wanted.fetchOffset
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
    const hasRecords = this.#partition !== undefined && this.#partition.highWatermark > this.#offset
    return hasRecords ? Math.max(1, this.#wanted.partitionMaxBytes - this.bytes) : 0
  }

  /** Adds the fetched records and bytes to the node's counters. */
  count(counters: Pick<BrokerCounters, 'recordsRead' | 'bytesRead'>): void {
    if (this.isOver) return
    counters.recordsRead += this.#offset - this.#wanted.fetchOffset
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
  async more(bytesMax: number, isFirst: boolean, batches: AnswerBatches): Promise<number> {
    const partition = this.#partition
    if (partition === undefined || this.isOver) return 0
    const before = this.bytes
    try {
      if (partition.highWatermark <= this.#offset) {
        // Report the error only if no records were read: clients discard records that come with an error.
        this.isFull = before > 0 && partition.readRefusal !== undefined
        if (before === 0 && partition.readRefusal !== undefined) throw partition.readRefusal
        return 0
      }
      const budget = Math.min(bytesMax, this.#wanted.partitionMaxBytes - before)
      this.isFull = (budget <= 0 && !isFirst) || batches.isFull
      if (this.isFull) return 0
      const { frames } = await partition.read(this.#offset, Math.max(1, budget))
      this.isFull = !(await batches.offer(frames, this.#offset, batch => this.#add(batch, before + budget, isFirst)))
    } catch (error) {
      this.#error = fetchError(error)
    }
    return this.bytes - before
  }

  /** @returns false if adding the batch would exceed `bytesMax` */
  #add({ bytes, nextOffset }: SentBatch, bytesMax: number, isFirst: boolean): boolean {
    if (this.bytes + bytes.length > bytesMax && !(isFirst && this.bytes === 0)) return false
    this.#parts.push(bytes)
    this.bytes += bytes.length
    this.#offset = nextOffset
    this.#partition?.groups.kafkaFetches.note(nextOffset)
    return true
  }

  answer(): PartitionAnswer {
    const partition = this.#partition
    const isMoved = this.#error === KafkaError.NONE && !this.#isServed
    const highWatermark = partition?.highWatermark ?? -1
    return {
      partitionIndex: this.#wanted.partition,
      errorCode: isMoved ? KafkaError.NOT_LEADER_OR_FOLLOWER : this.#error,
      highWatermark,
      lastStableOffset: highWatermark,
      logStartOffset: partition?.logStartOffset ?? -1,
      abortedTransactions: [],
      records: this.#parts.length > 1 ? Buffer.concat(this.#parts) : (this.#parts[0] ?? NO_RECORDS),
    }
  }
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
