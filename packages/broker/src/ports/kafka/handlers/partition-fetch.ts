/** What one fetch reads of one partition. */
import { type APIS, type DraftOf, KafkaError, type MessageOf } from '@millrace/kafka'
import type { Partition } from '@millrace/topics'
import type { BrokerCounters } from '../../../base/support/counters.ts'
import { servesReads } from '../../../core/cluster/serves-reads.ts'
import type { ReadPlace } from '../../../core/read/new-records.ts'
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
  /** There are records for which the answer has no room: waiting would not add to it. */
  isFull = false

  /** @param partition undefined: {@link fail} has to say why */
  constructor(wanted: Wanted, partition: Partition | undefined) {
    this.#wanted = wanted
    this.#partition = partition
    this.#offset = wanted.fetchOffset
  }

  /** The client gets this error, and nothing that was read. */
  fail(error: unknown): this {
    this.#error = fetchError(error)
    this.#partition = undefined
    this.#parts = []
    return this
  }

  /** How many more bytes it would take, if there are records. */
  get wantedBytes(): number {
    const hasRecords = this.#partition !== undefined && this.#partition.highWatermark > this.#offset
    return hasRecords ? Math.max(1, this.#wanted.partitionMaxBytes - this.bytes) : 0
  }

  /** Adds what the answer has to the counters of the node. */
  count(counters: Pick<BrokerCounters, 'recordsRead' | 'bytesRead'>): void {
    if (this.isOver) return
    counters.recordsRead += this.#offset - this.#wanted.fetchOffset
    counters.bytesRead += this.bytes
  }

  /** Whether the client has to hear something at once. */
  get isOver(): boolean {
    return this.#error !== KafkaError.NONE || !this.#isServed
  }

  get #isServed(): boolean {
    return this.#partition !== undefined && servesReads(this.#partition)
  }

  /** Where it goes on. Undefined: it cannot. */
  get place(): ReadPlace | undefined {
    return this.#partition && { partition: this.#partition, offset: this.#offset }
  }

  /**
   * Reads what has come since.
   *
   * @param isFirst one batch may be longer than `bytesMax`, or a client would never get it
   * @returns how many bytes
   */
  async more(bytesMax: number, isFirst: boolean, batches: AnswerBatches): Promise<number> {
    const partition = this.#partition
    if (partition === undefined || this.isOver) return 0
    const before = this.bytes
    try {
      if (partition.highWatermark <= this.#offset) {
        // Clients drop the records of an answer with an error.
        this.isFull = before > 0 && partition.readRefusal !== undefined
        if (before === 0 && partition.readRefusal !== undefined) throw partition.readRefusal
        return 0
      }
      const room = Math.min(bytesMax, this.#wanted.partitionMaxBytes - before)
      this.isFull = (room <= 0 && !isFirst) || batches.isFull
      if (this.isFull) return 0
      const { frames } = await partition.read(this.#offset, Math.max(1, room))
      this.isFull = !(await batches.offer(frames, this.#offset, batch => this.#add(batch, before + room, isFirst)))
    } catch (error) {
      this.#error = fetchError(error)
    }
    return this.bytes - before
  }

  /** @returns false if the batch would bring it above `bytesMax` */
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

/** Java ends a consumer for any other one. */
const EXPECTED: ReadonlySet<KafkaError> = new Set([
  KafkaError.OFFSET_OUT_OF_RANGE,
  KafkaError.CORRUPT_MESSAGE,
  KafkaError.UNKNOWN_TOPIC_OR_PARTITION,
  KafkaError.UNKNOWN_TOPIC_ID,
  KafkaError.TOPIC_AUTHORIZATION_FAILED,
  KafkaError.KAFKA_STORAGE_ERROR,
  KafkaError.UNKNOWN_SERVER_ERROR,
])

/** What passes is said as one that makes clients look for the leader again. */
function fetchError(error: unknown): KafkaError {
  const { errorCode } = errorAnswer(error)
  return EXPECTED.has(errorCode) ? errorCode : KafkaError.NOT_LEADER_OR_FOLLOWER
}
