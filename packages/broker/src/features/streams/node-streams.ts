/** Implements the stream API as sequences of steps, each an operation on one partition's leader. */

import { createHash, randomBytes } from 'node:crypto'
import { RecordSetSchema, type StoredPart, StreamStateSchema } from '@millrace/proto'
import { checkNumber, MillraceError, validateStreamName } from '@millrace/record'
import {
  type CreateStep,
  checkStep,
  mediaTypeOf,
  newStreamId,
  parseStreamOffset,
  type ReadStart,
  type StepAnswer,
  type StreamOrigin,
  type StreamStep,
  type StreamView,
  type TopicInfo,
} from '@millrace/topics'
import { requireKeys } from '../../core/catalogue/keyed-topic.ts'
import { catchUp, findTopic, findTopicOrAdvise } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { chunkBytes, NO_BYTES } from './chunk-bytes.ts'
import { findLastItems } from './last-items.ts'
import { LiveReads } from './live-reads.ts'
import { partitionOfStream } from './local-steps.ts'
import { StepRouter } from './step-router.ts'
import { askedOrigin, deletedIdIn, planFork, releaseForks } from './stream-forks.ts'
import { type FoundChunks, findChunks, pageOf, siblingOf } from './stream-pages.ts'
import { offsetIn } from './stream-timelines.ts'
import type {
  AppendedToStream,
  CreatedStream,
  FollowOptions,
  LastItems,
  NewStream,
  StreamAppend,
  StreamFollower,
  StreamInfo,
  StreamPage,
  StreamRef,
  Streams,
} from './streams.ts'

const LAST_ITEMS_LEVEL = 17
const DEFAULT_TYPE = 'application/octet-stream'

type CreatedView = StreamView & Pick<CreatedStream, 'sourceId'>

export class NodeStreams implements Streams {
  readonly #context: BrokerContext
  readonly #router: StepRouter
  readonly #live: LiveReads

  constructor(context: BrokerContext) {
    this.#context = context
    this.#router = new StepRouter(context)
    this.#live = new LiveReads(context)
  }

  async find(topicName: string, name: string): Promise<StreamRef> {
    const context = this.#context
    validateStreamName(name)
    let topic = await findTopicOrAdvise(
      context,
      topicName,
      `create it with: millrace topics create ${topicName} --keys`,
    )
    if (topic.config.keys !== true) {
      await requireKeys(context, topic)
      topic = await findTopic(context, topicName, BigInt(topic.id))
    }
    await this.#requireLevel(RecordSetSchema.field.streamStates)
    return { topic, name, partition: partitionOfStream(topic, name) }
  }

  async create(stream: StreamRef, request: NewStream): Promise<CreatedStream> {
    checkKeepsRecords(stream.topic)
    const { leaseMs, nonce = randomBytes(16) } = request
    if (leaseMs !== undefined) await this.#requireLevel(StreamStateSchema.field.leaseMs)
    // Derive the stream id by hashing the nonce, so that a caller cannot choose another stream's id.
    const hash = createHash('sha256').update(`${stream.name}\0`).update(nonce).digest()
    const id = newStreamId(hash.readUIntLE(0, 6), this.#context.topics.level.current)
    const { contentType = DEFAULT_TYPE, ttlSeconds, expireTimeMs, isClosed = false, body = NO_BYTES, fork } = request
    const origin = fork && askedOrigin(fork)
    const step = { type: 'create', id, contentType, ttlSeconds, expireTimeMs, isClosed, body, leaseMs } as const
    checkStep(stream.name, { ...step, origin: origin && { ...origin, parts: [] } })
    try {
      const view: CreatedView = await (origin === undefined
        ? this.#run(stream, { ...step, origin }).then(answer => answer.stream!)
        : this.#fork(stream, id, request, origin))
      const isCreated = view.state.id === id
      const difference = isCreated ? undefined : differenceOf(stream, view, request, origin)
      if (difference === undefined) return { info: infoOf(stream, view), isCreated, sourceId: view.sourceId }
      throw new MillraceError('STREAM_CONFLICT', `stream ${stream.name} exists, ${difference}`)
    } catch (cause) {
      if (deletedIdIn(cause) === undefined) throw cause
      throw new MillraceError('STREAM_CONFLICT', (cause as MillraceError).message, { cause })
    }
  }

  /** @returns the new fork, or the existing stream of that name */
  async #fork(
    stream: StreamRef,
    id: number,
    request: NewStream,
    asked: Omit<StreamOrigin, 'parts'>,
  ): Promise<CreatedView> {
    // Check for an existing fork first, so that a retry succeeds even if the source has changed or was deleted.
    const existing = await this.#run(stream, { type: 'describe' }).catch((error: unknown) => {
      if (!(error instanceof MillraceError && error.code === 'UNKNOWN_STREAM')) throw error
    })
    if (existing?.stream !== undefined) return existing.stream
    const source = siblingOf(stream, asked.source)
    const plan = await this.#unlessReleased(source, () => planFork(this.#router, source, request, asked))
    const step: CreateStep = { ...plan.step, id }
    checkStep(stream.name, step)
    await this.#run(source, { type: 'fork', id: plan.sourceId, fork: { name: stream.name, id } })
    return { ...(await this.#run(stream, step)).stream!, sourceId: plan.sourceId }
  }

  async append(stream: StreamRef, request: StreamAppend): Promise<AppendedToStream> {
    const { body, closes = false, producer, order, streamId } = request
    // Drop the content type of an empty body: it is not validated, and so must not be forwarded to another node.
    const contentType = body.length === 0 ? '' : (request.contentType ?? '')
    const answer = await this.#run(stream, { type: 'append', contentType, body, closes, producer, order, streamId })
    const { state } = answer.stream!
    return {
      offset: offsetIn(stream, state, state.end),
      isClosed: state.isClosed,
      isAbandoned: state.isAbandoned,
      isDuplicate: answer.stored === 0,
      producerSequence: answer.producerSequence,
    }
  }

  async delete(stream: StreamRef, streamId?: number): Promise<void> {
    await this.#run(stream, { type: 'delete', streamId })
  }

  async abandon(stream: StreamRef, streamId: number): Promise<StreamInfo> {
    return infoOf(stream, (await this.#run(stream, { type: 'abandon', streamId })).stream!)
  }

  async renew(topic: TopicInfo, partition: number, ids: Uint8Array): Promise<readonly number[]> {
    return (await this.#router.run({ topic, name: '', partition }, { type: 'renew', partition, ids })).ended ?? []
  }

  async describe(stream: StreamRef, streamId?: number): Promise<StreamInfo> {
    return infoOf(stream, (await this.#run(stream, { type: 'describe', streamId })).stream!)
  }

  async *findLast(stream: StreamRef, count: number): AsyncGenerator<void, LastItems> {
    checkNumber('streamLast', count, 'last')
    const { level } = this.#context.topics
    if (level.current < LAST_ITEMS_LEVEL) await catchUp(this.#context)
    level.assertReached(LAST_ITEMS_LEVEL, 'reads of the last items of a stream')
    return yield* findLastItems(this.#router, stream, (await this.#run(stream, { type: 'describe' })).stream!, count)
  }

  async read(stream: StreamRef, from: string, bytesMax: number, isStrict = false): Promise<StreamPage> {
    const page = pageOf(await this.#findChunks(stream, parseStreamOffset(from), bytesMax, isStrict))
    this.#count(page.chunks.length, chunkBytes(page.chunks))
    return page
  }

  follow(stream: StreamRef, from: string, { held, idleMs }: FollowOptions): StreamFollower {
    return this.#live.open(stream, {
      held,
      idleMs,
      from,
      findChunks: (start, bytesMax) => this.#findChunks(stream, start, bytesMax, true),
      count: this.#count,
    })
  }

  async #requireLevel(part: StoredPart): Promise<void> {
    const { level } = this.#context.topics
    if (!level.allows(part)) await catchUp(this.#context)
    level.assert(part)
  }

  readonly #count = (chunks: number, bytes: number): void => {
    this.#context.counters.recordsRead += chunks
    this.#context.counters.bytesRead += bytes
  }

  #findChunks(stream: StreamRef, from: ReadStart, bytesMax: number, isStrict: boolean): Promise<FoundChunks> {
    return this.#unlessReleased(stream, () => findChunks(this.#router, stream, from, bytesMax, isStrict))
  }

  #run(stream: StreamRef, step: StreamStep): Promise<StepAnswer> {
    return this.#unlessReleased(stream, () => this.#router.run(stream, step))
  }

  /** Runs a call. If it hits a deleted stream whose forks are all gone, frees that stream's name and retries. */
  async #unlessReleased<T>(stream: StreamRef, call: () => Promise<T>): Promise<T> {
    try {
      return await call()
    } catch (error) {
      const id = deletedIdIn(error)
      if (id === undefined || !(await releaseForks(this.#router, stream, id))) throw error
      return await call()
    }
  }
}

/** @throws MillraceError UNSUPPORTED */
function checkKeepsRecords({ name, config }: TopicInfo): void {
  const problem =
    (config.cleanupPolicy !== undefined &&
      `its cleanup policy ${config.cleanupPolicy} promises only the newest record of a key`) ||
    (config.untilConsumed === true && 'it removes records as soon as they are consumed')
  if (problem === false) return
  const message = `topic ${name} cannot have streams: ${problem}. Use another one, such as: millrace topics create NAME --keys`
  throw new MillraceError('UNSUPPORTED', message, { details: { topic: name } })
}

/**
 * Describes how an existing stream differs from a create request; undefined if it matches. Settings that a fork
 * inherits are not compared.
 */
function differenceOf(
  stream: StreamRef,
  { state, origin }: StreamView,
  { contentType, ttlSeconds, expireTimeMs, isClosed = false, leaseMs }: NewStream,
  asked: Omit<StreamOrigin, 'parts'> | undefined,
): string | undefined {
  if (state.isFork !== (asked !== undefined)) return state.isFork ? 'as a fork' : 'and is no fork'
  if (asked !== undefined && origin !== undefined) {
    const isSamePlace = asked.offset === '' || asked.offset === (origin.offset || endOf(stream, origin))
    if (asked.source !== origin.source || !isSamePlace || asked.subOffset !== origin.subOffset)
      return 'as a fork of another stream, or at another offset'
  }
  const type = contentType ?? (asked === undefined ? DEFAULT_TYPE : state.contentType)
  if (mediaTypeOf(type) !== mediaTypeOf(state.contentType)) return `with the content type ${state.contentType}`
  const isInherited = asked !== undefined && (ttlSeconds ?? expireTimeMs) === undefined
  if (!isInherited && (ttlSeconds !== state.ttlSeconds || expireTimeMs !== state.expireTimeMs))
    return 'with another time to live or expiry'
  // A create request with a writer lease may match a closed stream: the caller only wants to know whether it is the
  // writer, and another writer may have finished already.
  if (leaseMs === undefined && isClosed !== state.isClosed)
    return state.isClosed ? 'and is closed' : 'and is not closed'
  return undefined
}

function endOf(fork: StreamRef, { parts }: StreamOrigin): string | undefined {
  const last = parts.at(-1)
  return last && offsetIn(siblingOf(fork, last.name), { generation: parts.length - 1, id: last.id }, last.end)
}

function infoOf(stream: StreamRef, { state, origin, updateTimeMs }: StreamView): StreamInfo {
  const { id, contentType, isClosed, isAbandoned, leaseMs, bytes, ttlSeconds, expireTimeMs, createTimeMs } = state
  const offset = offsetIn(stream, state, state.end)
  return {
    id,
    contentType,
    offset,
    isClosed,
    isAbandoned,
    leaseMs,
    bytes,
    ttlSeconds,
    expireTimeMs,
    createTimeMs,
    updateTimeMs,
    source: origin?.source,
  }
}
