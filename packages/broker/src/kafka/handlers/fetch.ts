/** Reads records, or waits for them. What waits holds no records. */
import { type APIS, type DraftOf, KafkaError, type MessageOf } from '@millrace/kafka'
import { nextTurn, performance } from '@millrace/record/real-timers'
import type { Partition } from '@millrace/topics'
import { servesReads } from '../../cluster/serves-reads.ts'
import { newRecords, type ReadPlace } from '../../read/new-records.ts'
import { startOffset } from '../../read/start-position.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { errorAnswer, KafkaRefusal } from '../kafka-error.ts'
import { readablePartition } from '../readable-partition.ts'
import { kafkaBatchesOf } from '../record-conversion.ts'
import { topicWithUuid } from './topic-ids.ts'

type Request = MessageOf<typeof APIS.fetch.request>
type Answer = DraftOf<typeof APIS.fetch.answer>
type TopicAnswer = NonNullable<Answer['responses']>[number]
type PartitionAnswer = NonNullable<TopicAnswer['partitions']>[number]

/** Of one answer: the client asks again. */
const ANSWER_BYTES_MAX = 4_194_304
/** After a batch of this size others get a turn. */
const PAUSE_BYTES = 65_536
/** From this version on topics have ids instead of names. */
const IDS_VERSION = 13
/** How often a waiting request looks whether this node still leads. */
const LEADING_CHECK_MS = 500
/** A client above its limits gets an empty answer after this time, before it gives up the request. */
const LIMITED_WAIT_MS = 5_000

export const fetch: HandlerOf<typeof APIS.fetch> = async (call, request) => {
  const { maxWaitMs, minBytes, maxBytes, sessionId, topics } = request
  if (sessionId !== 0) return { errorCode: KafkaError.FETCH_SESSION_ID_NOT_FOUND }
  const reads = await Promise.all(
    topics.flatMap(topic => topic.partitions.map(wanted => PartitionFetch.open(call, topic, wanted))),
  )
  const bytesMax = Math.min(maxBytes, ANSWER_BYTES_MAX)
  const untilMs = performance.now() + maxWaitMs
  const isAllowed = !call.access.isLimited || (await call.access.waitForLimits(LIMITED_WAIT_MS, call.signal))
  while (isAllowed) {
    let bytes = reads.reduce((sum, read) => sum + read.bytes, 0)
    for (const read of reads) bytes += await read.more(bytesMax - bytes, bytes === 0)
    const leftMs = untilMs - performance.now()
    if (bytes >= minBytes || leftMs <= 0 || call.signal.aborted || reads.some(read => read.isOver || read.isFull)) break
    const places = reads.flatMap(({ place }) => place ?? [])
    await newRecords(places, { ms: Math.min(leftMs, LEADING_CHECK_MS), signal: call.signal })
  }
  let at = 0
  return {
    errorCode: KafkaError.NONE,
    responses: topics.map(({ topic, topicId, partitions }) => {
      const answers = partitions.map(() => reads[at++]!.answer())
      return { topic, topicId, partitions: answers }
    }),
  }
}

type Wanted = Request['topics'][number]['partitions'][number]

/** What one request reads of one partition. */
class PartitionFetch {
  readonly #wanted: Wanted
  readonly #partition: Partition | undefined
  readonly #parts: Uint8Array[] = []
  #offset: number
  #error: KafkaError = KafkaError.NONE
  bytes = 0
  /** There are records for which the answer has no room: waiting would not add to it. */
  isFull = false

  private constructor(wanted: Wanted, partition: Partition | undefined, error: KafkaError) {
    this.#wanted = wanted
    this.#partition = partition
    this.#offset = wanted.fetchOffset
    this.#error = error
  }

  static async open(
    call: KafkaCall,
    { topic, topicId }: Request['topics'][number],
    wanted: Wanted,
  ): Promise<PartitionFetch> {
    const { context } = call.node
    try {
      const name = call.version < IDS_VERSION ? topic : topicWithUuid(context, topicId)?.name
      if (name === undefined) throw new KafkaRefusal(KafkaError.UNKNOWN_TOPIC_ID, 'there is no topic with this id')
      const partition = await readablePartition(call, name, wanted.partition)
      await startOffset(partition, { type: 'offset', offset: wanted.fetchOffset })
      return new PartitionFetch(wanted, partition, KafkaError.NONE)
    } catch (error) {
      return new PartitionFetch(wanted, undefined, fetchError(error))
    }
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
  async more(bytesMax: number, isFirst: boolean): Promise<number> {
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
      this.isFull = room <= 0 && !isFirst
      if (this.isFull) return 0
      const { frames } = await partition.read(this.#offset, Math.max(1, room))
      for (const frame of frames)
        for (const { bytes, nextOffset } of kafkaBatchesOf(frame, this.#offset)) {
          this.isFull = this.bytes - before + bytes.length > room && !(isFirst && this.bytes === 0)
          if (this.isFull) return this.bytes - before
          this.#parts.push(bytes)
          this.bytes += bytes.length
          this.#offset = nextOffset
          // The node has other work.
          if (bytes.length > PAUSE_BYTES) await nextTurn()
        }
    } catch (error) {
      this.#error = fetchError(error)
    }
    return this.bytes - before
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
      records: this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts),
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
