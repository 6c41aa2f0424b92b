/** Handles Fetch, including long polling. Records are read only when the caller's memory budget allows. */
import { type APIS, KafkaError, type MessageOf } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { performance } from '@millrace/record/real-timers'
import type { Partition } from '@millrace/topics'
import { confirmLeadership } from '../../../core/cluster/leader-confirmation.ts'
import { newRecords } from '../../../core/read/new-records.ts'
import { startOffset } from '../../../core/read/start-position.ts'
import type { HandlerOf, KafkaCall } from '../kafka-call.ts'
import { KafkaRefusal } from '../kafka-error.ts'
import { AnswerBatches } from '../records/answer-batches.ts'
import { ITEM_COST_BYTES, WorkMeter } from '../work-meter.ts'
import { NamedTopics } from './named-topics.ts'
import { PartitionFetch, READ_BYTES_MIN, type Wanted } from './partition-fetch.ts'

type Request = MessageOf<typeof APIS.fetch.request>

/** Maximum record bytes per Fetch response; the client fetches again for more. */
const ANSWER_BYTES_MAX = 4_194_304
/** Fetch version from which topics are identified by id instead of name. */
const IDS_VERSION = 13
/** How often a waiting Fetch checks that this node still leads and that the token is still valid. */
const LEADING_CHECK_MS = 500
/** A throttled or out-of-memory client gets an empty response after this time, before its request times out. */
const LIMITED_WAIT_MS = 5_000
/** Cap on a Fetch's long-poll time, since a waiting request holds some of its caller's memory. */
const WAIT_MS_MAX = 60_000
const UNKNOWN_ID = new KafkaRefusal(KafkaError.UNKNOWN_TOPIC_ID, 'there is no topic with this id')

export const fetch: HandlerOf<typeof APIS.fetch> = async (call, request) => {
  if (request.sessionId !== 0) return { errorCode: KafkaError.FETCH_SESSION_ID_NOT_FOUND }
  const { access, budget, signal } = call
  budget?.acceptAnswer()
  const reads = new Reads(call)
  await reads.open(request.topics)
  const untilMs = performance.now() + Math.min(request.maxWaitMs, WAIT_MS_MAX)
  const isAllowed = !access.isLimited || (await access.waitForLimits(LIMITED_WAIT_MS, signal))
  while (isAllowed && (await reads.more(Math.min(request.maxBytes, ANSWER_BYTES_MAX)))) {
    const leftMs = untilMs - performance.now()
    if (reads.bytes >= request.minBytes || leftMs <= 0 || signal.aborted || reads.isComplete) break
    await reads.untilNew(Math.min(leftMs, LEADING_CHECK_MS))
    access.require(Permission.KNOWN)
  }
  const responses = await reads.answers()
  access.require(Permission.KNOWN)
  return { errorCode: KafkaError.NONE, responses }
}

interface TopicReads {
  readonly asked: Request['topics'][number]
  /** The topic name; undefined if the id matches no topic that the caller may see. */
  readonly name: string | undefined
  readonly reads: PartitionFetch[]
}

/** The partition reads of one Fetch request. */
class Reads {
  bytes = 0
  readonly #call: KafkaCall
  readonly #named: NamedTopics
  readonly #work = new WorkMeter()
  readonly #batches: AnswerBatches
  readonly #topics: TopicReads[] = []
  /** The active read of each partition. If a request names a partition several times, only the first is read. */
  readonly #open = new Map<Partition, PartitionFetch>()
  /** The partitions of `#open`, in the order in which they fill the response. */
  #order: readonly Partition[] = []
  #hasError = false
  readonly #confirmed = new Set<Partition>()
  #confirmation: Promise<void> = Promise.resolve()

  constructor(call: KafkaCall) {
    this.#call = call
    this.#named = new NamedTopics(call, Permission.READ)
    this.#batches = new AnswerBatches(call, this.#work)
  }

  async open(topics: Request['topics']): Promise<void> {
    for (const asked of topics) {
      const name = this.#call.version < IDS_VERSION ? asked.topic : this.#named.nameWithId(asked.topicId)
      const reads: PartitionFetch[] = []
      this.#topics.push({ asked, name, reads })
      for (const wanted of asked.partitions) {
        reads.push(await this.#openOne(name, wanted))
        const pause = this.#work.spend(ITEM_COST_BYTES)
        if (pause !== undefined) await pause
      }
      await this.#work.spend(ITEM_COST_BYTES + asked.topic.length)
    }
    this.#order = this.#call.fetchTurns.inOrder(this.#open.keys())
  }

  async #openOne(name: string | undefined, wanted: Wanted): Promise<PartitionFetch> {
    try {
      if (name === undefined) throw UNKNOWN_ID
      const partition = await this.#named.partition(name, wanted.partition)
      // Confirm leadership first: a deposed leader lacks its successor's records, and OFFSET_OUT_OF_RANGE would reset
      // the client's offset.
      if (wanted.fetchOffset > partition.core.highWatermark) await this.#confirm(partition)
      await startOffset(partition, { type: 'offset', offset: wanted.fetchOffset })
      const read = new PartitionFetch(wanted, partition)
      if (!this.#open.has(partition)) this.#open.set(partition, read)
      return read
    } catch (error) {
      this.#hasError = true
      return new PartitionFetch(wanted, undefined).fail(error)
    }
  }

  /**
   * Confirms leadership once per partition. After one failure all others fail too, so a request waits for at most one
   * timeout.
   */
  #confirm(partition: Partition): Promise<void> {
    if (!this.#confirmed.has(partition))
      this.#confirmation = this.#confirmation.then(() => confirmLeadership(partition))
    this.#confirmed.add(partition)
    return this.#confirmation
  }

  /** Whether to respond now, because a partition has an error or its read is full. */
  get isComplete(): boolean {
    return this.#hasError || [...this.#open.values()].some(read => read.isOver || read.isFull)
  }

  /**
   * Reads newly available records.
   * @returns false if the caller's memory budget is exhausted
   */
  async more(bytesMax: number): Promise<boolean> {
    const { budget, signal } = this.#call
    let wantedBytes = 0
    for (const read of this.#open.values()) wantedBytes += read.wantedBytes
    if (wantedBytes > 0 && budget !== undefined) {
      const moreBytes = Math.max(READ_BYTES_MIN, Math.min(wantedBytes, bytesMax - this.bytes))
      if (!(await budget.forAnswer(this.bytes, moreBytes, { ms: LIMITED_WAIT_MS, signal }))) return false
    }
    for (const partition of this.#order) {
      const read = this.#open.get(partition)!
      // Skip records that arrived after memory was reserved: the Fetch reserves more before it reads again.
      if (wantedBytes === 0 && read.wantedBytes > 0) continue
      this.bytes += await read.more(bytesMax - this.bytes, this.bytes === 0, this.#batches, signal)
      const pause = this.#work.spend(ITEM_COST_BYTES / 8)
      if (pause !== undefined) await pause
    }
    budget?.countAnswer(this.bytes)
    return true
  }

  async untilNew(ms: number): Promise<void> {
    const places = [...this.#open.values()].flatMap(({ place }) => place ?? [])
    await newRecords(places, { ms, signal: this.#call.signal })
  }

  /** Builds the response, rechecking read permissions since the request may have waited a long time. */
  async answers() {
    this.#call.fetchTurns.served(this.#order.filter(partition => this.#open.get(partition)!.bytes > 0))
    const responses = []
    for (const { asked, name, reads } of this.#topics) {
      try {
        if (name !== undefined && reads.some(({ place }) => place !== undefined)) this.#named.require(name)
      } catch (error) {
        for (const read of reads) read.fail(error)
      }
      if (this.#call.budget !== undefined) for (const read of reads) read.count(this.#call.node.context.counters)
      responses.push({
        topic: asked.topic,
        topicId: asked.topicId,
        partitions: reads.map(read => read.answer(this.#call.version)),
      })
      await this.#work.spend(ITEM_COST_BYTES * (1 + reads.length / 8))
    }
    return responses
  }
}
