/**
 * One AppendStream call, with several batches in flight.
 *
 * Two loops share this object. The pump reads requests and passes batches to partitions. It stops reading while the
 * unanswered bytes are at the limit, so that HTTP/2's flow control stops the client. The generator sends all available
 * results in one message. Invariant: every request is answered exactly once, in order per partition. A request counts
 * as unanswered until its result is taken for sending, so a client that does not read results stops the pump, too.
 */
import { create } from '@bufbuild/protobuf'
import {
  type AppendResult,
  AppendResultSchema,
  type AppendStreamRequest,
  type AppendStreamResponse,
  AppendStreamResponseSchema,
  Permission,
} from '@millrace/proto'
import { Condition, invariants, MillraceError, validateTopicName } from '@millrace/record'
import type { AppendDone, Appended, Partition } from '@millrace/topics'
import type { Hold } from '../../access/allowance.ts'
import type { CallAccess } from '../../access/call-access.ts'
import { checkFlowTopics } from '../../access/named-topics.ts'
import { errorDetail, toMillraceError } from '../../base/support/connect-error.ts'
import { requireKeys } from '../catalogue/keyed-topic.ts'
import { checkPartition, findTopic, localPartition } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { checkHello, serverHello } from '../cluster/hello.ts'
import { notLeader } from '../cluster/not-leader.ts'
import { appendedMessage } from './appended-message.ts'
import { appendCounted, checkBatch, checkSupported, scheduleCounted } from './partition-append.ts'

/**
 * Bytes that each batch counts towards the in-flight limit in addition to its payload, so that many tiny batches are
 * bounded, too.
 */
const BATCH_OVERHEAD_BYTES = 512
/** Estimated memory of one decoded key condition. */
const CONDITION_BYTES = 64
/** Fraction of the caller's memory budget that one stream's unanswered batches may use. */
const STREAM_SHARE = 1 / 4

export interface IncomingAppend {
  readonly request: AppendStreamRequest
  /** Whether the record set's buffer is exclusively owned, so that it may be reused. */
  readonly owned: boolean
}

/** A request that waits for its result, and for the results of earlier requests. */
class Slot implements AppendDone {
  readonly cost: number
  result: AppendResult | undefined
  readonly #id: bigint
  readonly #partition: number
  readonly #answered: () => void

  /** @param answered called when the request's result is available */
  constructor({ id, topic, partition, recordSet, keyConditions }: AppendStreamRequest, answered: () => void) {
    this.cost = recordSet.length + topic.length + BATCH_OVERHEAD_BYTES + keyConditions.length * CONDITION_BYTES
    this.#id = id
    this.#partition = partition
    this.#answered = answered
  }

  stored(place: Appended): void {
    this.#answer({ case: 'appended', value: appendedMessage(this.#partition, place) })
  }

  failed(error: unknown): void {
    this.#answer({ case: 'error', value: errorDetail(toMillraceError(error)) })
  }

  #answer(result: AppendResult['result']): void {
    invariants?.check(this.result === undefined, 'an append is answered once')
    this.result = create(AppendResultSchema, { id: this.#id, result })
    this.#answered()
  }
}

export class AppendStream {
  readonly #context: BrokerContext
  readonly #signal: AbortSignal
  readonly #access: CallAccess
  /** Unanswered requests per `topic/partition`, oldest first. */
  readonly #lanes = new Map<string, Slot[]>()
  #ready: AppendResult[] = []
  #readyCost = 0
  #unansweredBytes = 0
  readonly #unansweredBytesMax: number
  /** Charges the unanswered bytes to the caller's memory budget. Admission was already checked on arrival. */
  readonly #hold: Hold
  #pumpEnded = false
  #pumpError: unknown
  /** Wakes the response generator when results are ready, and the request pump when capacity frees up. */
  readonly #changed = new Condition()

  /** @param signal fires when the call ends or the node stops */
  constructor(context: BrokerContext, signal: AbortSignal, access: CallAccess) {
    this.#context = context
    this.#signal = signal
    this.#access = access
    const { streamInflightBytesMax } = context.settings.limits
    this.#unansweredBytesMax = Math.min(streamInflightBytesMax, Math.ceil(access.held.bytesMax * STREAM_SHARE))
    this.#hold = access.held.count('request', 0)
  }

  async *run(requests: AsyncIterable<IncomingAppend>): AsyncGenerator<AppendStreamResponse> {
    // Register one abort listener for the whole stream: one per wait would cost more than the wait itself.
    this.#signal.addEventListener('abort', this.#changed.notify, { once: true })
    this.#context.counters.appendStreams++
    try {
      // Send the hello immediately: it flushes the response headers, and the client is waiting for its in-flight limit.
      const hello = { ...serverHello(this.#context), inflightBytesMax: BigInt(this.#unansweredBytesMax) }
      yield create(AppendStreamResponseSchema, { hello })
      const pump = this.#pump(requests)
      while (!this.#signal.aborted) {
        if (this.#ready.length > 0) {
          yield create(AppendStreamResponseSchema, { results: this.#take() })
        } else if (this.#isAnswered) {
          break
        } else {
          await this.#changed.until(() => this.#ready.length > 0 || this.#isAnswered || this.#signal.aborted)
        }
      }
      if (this.#context.stopping.aborted) throw new MillraceError('SHUTTING_DOWN', 'the node is stopping')
      if (this.#pumpEnded) await pump
      if (this.#pumpError !== undefined) throw this.#pumpError
    } finally {
      this.#context.counters.appendStreams--
      this.#hold.release()
      this.#signal.removeEventListener('abort', this.#changed.notify)
    }
  }

  /** Whether the request stream has ended and all results have been sent. */
  get #isAnswered(): boolean {
    return this.#pumpEnded && this.#unansweredBytes === 0
  }

  /** Dequeues all ready results and releases their bytes from the in-flight limit. */
  #take(): AppendResult[] {
    const results = this.#ready
    this.#ready = []
    this.#unansweredBytes -= this.#readyCost
    invariants?.check(
      this.#lanes.size > 0 || this.#unansweredBytes === 0,
      'a stream without unanswered appends counts no bytes',
    )
    this.#hold.resize(this.#unansweredBytes)
    this.#readyCost = 0
    this.#changed.notify()
    return results
  }

  async #pump(requests: AsyncIterable<IncomingAppend>): Promise<void> {
    const mayRead = (): boolean => this.#unansweredBytes < this.#unansweredBytesMax || this.#signal.aborted
    try {
      for await (const { request, owned } of requests) {
        if (this.#signal.aborted) break
        checkHello(request.hello)
        if (request.topic !== '') {
          await this.#accept(request, owned)
          if (this.#access.isLimited) await this.#access.pace(request.recordSet.length, 1)
        }
        if (!mayRead()) await this.#changed.until(mayRead)
      }
    } catch (error) {
      // The client disconnected, or sent an invalid request: the stream ends, and appends in flight continue.
      if (!this.#signal.aborted) this.#pumpError = error
    } finally {
      this.#pumpEnded = true
      this.#changed.notify()
    }
  }

  async #accept(request: AppendStreamRequest, owned: boolean): Promise<void> {
    const key = `${request.topic}/${request.partition}`
    const slot = new Slot(request, () => this.#settle(key))
    const lane = this.#lanes.get(key)
    if (lane === undefined) this.#lanes.set(key, [slot])
    else lane.push(slot)
    this.#unansweredBytes += slot.cost
    this.#hold.resize(this.#unansweredBytes)
    try {
      this.#access.require(Permission.APPEND, request.topic)
      const batch = checkBatch({
        payload: request.recordSet,
        payloadOwned: owned,
        payloadCrc: request.payloadCrc,
        count: request.count,
        codec: request.codec,
        producer: request.producer,
        expect: request.expect,
        keyConditions: request.keyConditions,
      })
      checkSupported(this.#context, batch)
      if (batch.hasFlows === true) checkFlowTopics(this.#access, batch.payload)
      // No further request is read during this wait, so later batches cannot overtake this one.
      if (batch.conditions !== undefined) await this.#requireKeys(request)
      const partition = this.#partition(request) ?? (await this.#lookUp(request))
      if (batch.isCommand === true) await scheduleCounted(this.#context, partition, batch, slot)
      else appendCounted(this.#context, partition, batch, slot)
    } catch (error) {
      slot.failed(retryableIfTokenExpired(error))
    }
  }

  async #requireKeys({ topic, topicId, partition }: AppendStreamRequest): Promise<void> {
    await requireKeys(this.#context, await findTopic(this.#context, topic, topicId, partition))
  }

  /** Synchronous fast path that looks up a replica that is already open. */
  #partition({ topic, partition, topicId }: AppendStreamRequest): Partition | undefined {
    const { topics } = this.#context
    if (!topics.hasCaughtUp) return undefined
    try {
      if (topicId !== 0n && BigInt(topics.describe(topic).id) !== topicId) return undefined
      return topics.partition(topic, partition)
    } catch (error) {
      if (error instanceof MillraceError && error.code === 'UNKNOWN_TOPIC') return undefined
      throw error
    }
  }

  async #lookUp(request: AppendStreamRequest): Promise<Partition> {
    validateTopicName(request.topic)
    const { topics, directory } = this.#context
    const topic = await findTopic(this.#context, request.topic, request.topicId, request.partition)
    checkPartition(topic, request.partition)
    const partition = await localPartition(this.#context, topic, request.partition)
    if (partition !== undefined) return partition
    const leaderNode = topics.leaderOf(request.topic, request.partition)
    throw notLeader(directory, { what: `${request.topic}/${request.partition}`, leaderNode, term: 0 })
  }

  /** Moves a lane's leading completed results to the send queue, preserving per-partition order. */
  #settle(key: string): void {
    const lane = this.#lanes.get(key)
    while (lane?.[0]?.result !== undefined) {
      const done = lane.shift()!
      this.#ready.push(done.result!)
      this.#readyCost += done.cost
    }
    if (lane?.length === 0) this.#lanes.delete(key)
    if (this.#ready.length > 0) this.#changed.notify()
  }
}

/**
 * Marks UNAUTHENTICATED as retryable: the token expired mid-stream, and the client may have a new one for its next
 * stream.
 */
function retryableIfTokenExpired(error: unknown): unknown {
  if (!(error instanceof MillraceError && error.code === 'UNAUTHENTICATED')) return error
  return new MillraceError(error.code, error.message, { details: error.details, retryable: true })
}
