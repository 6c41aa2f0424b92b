/**
 * The methods of the StreamService: converts between their messages and calls of {@link Streams}. The permission for the stream
 * that a request names was checked before (`checkRequest`), and is checked again with each message of a read.
 */

import { create, type MessageInitShape } from '@bufbuild/protobuf'
import {
  Permission,
  type ReadStreamRequest,
  type ReadStreamResponse,
  ReadStreamResponseSchema,
  type StreamInfoSchema,
  type StreamService,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { optionalBigInt } from '@millrace/topics'
import type { CallRights } from '../../access/call-rights.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { Handler } from '../../core/cluster/node-call.ts'
import type { AppendedToStream, StreamAppend, StreamInfo, StreamPage, StreamRef, Streams } from './streams.ts'

type Methods = typeof StreamService.method

export const createStream: Handler<Methods['createStream']> = async (context, request, { access }) => {
  const { topic, fork, body } = request
  if (fork !== undefined) access?.requireStream(Permission.READ, topic, fork.source)
  access?.count(body.length)
  const { streams } = context.features
  const stream = await streams.find(topic, request.stream)
  const {
    info,
    isCreated,
    sourceId = 0,
  } = await streams.create(stream, {
    contentType: request.contentType || undefined,
    ttlSeconds: numberOf(request.ttlSeconds),
    expireTimeMs: numberOf(request.expireTime),
    isClosed: request.isClosed,
    leaseMs: request.leaseMs,
    nonce: request.nonce.length > 0 ? request.nonce : undefined,
    body: body.length > 0 ? body : undefined,
    fork: fork && {
      source: fork.source,
      sourceId: Number(fork.sourceId) || undefined,
      offset: fork.offset || undefined,
      subOffset: fork.subOffset || undefined,
    },
  })
  return { info: streamInfoMessage(stream, info), isCreated, sourceId: BigInt(sourceId) }
}

export const appendToStream: Handler<Methods['appendToStream']> = async (context, request, { access }) => {
  const { body, closes, producerId: id, producerEpoch, producerSequence } = request
  if (id === '' && (producerEpoch > 0n || producerSequence > 0n))
    throw new MillraceError('INVALID_ARGUMENT', 'producer_id: must be set with producer_epoch and producer_sequence')
  access?.count(body.length)
  const { streams } = context.features
  const stream = await streams.find(request.topic, request.stream)
  if (request.abandons) {
    if (body.length > 0) throw new MillraceError('INVALID_ARGUMENT', 'abandons: the call must have no body')
    const { offset, isClosed } = await streams.abandon(stream, Number(request.streamId))
    return { offset, isClosed }
  }
  const append: StreamAppend = {
    streamId: Number(request.streamId) || undefined,
    contentType: request.contentType || undefined,
    body,
    closes,
    producer: id === '' ? undefined : { id, epoch: Number(producerEpoch), sequence: Number(producerSequence) },
  }
  const { offset, isClosed, isAbandoned, isDuplicate } = await appendOrDescribe(streams, stream, append).catch(
    async error => {
      if (!request.creates || append.streamId !== undefined || !hasCode(error, 'UNKNOWN_STREAM')) throw error
      await ensureStream(streams, stream, append.contentType)
      return appendOrDescribe(streams, stream, append)
    },
  )
  return { offset, isClosed, isAbandoned, isDuplicate, ...leadership(context, stream, access) }
}

async function appendOrDescribe(
  streams: Streams,
  stream: StreamRef,
  append: StreamAppend,
): Promise<Omit<AppendedToStream, 'producerSequence'>> {
  if (append.body.length > 0 || append.closes) return await streams.append(stream, append)
  const { offset, isClosed, isAbandoned } = await streams.describe(stream, append.streamId)
  return { offset, isClosed, isAbandoned, isDuplicate: false }
}

/**
 * Creates the stream, tolerating a concurrent creation with other settings. The following append detects any mismatch.
 */
async function ensureStream(streams: Streams, stream: StreamRef, contentType: string | undefined): Promise<void> {
  try {
    await streams.create(stream, { contentType })
  } catch (error) {
    if (!hasCode(error, 'STREAM_CONFLICT')) throw error
  }
}

export const deleteStream: Handler<Methods['deleteStream']> = async (context, request) => {
  const { streams } = context.features
  await streams.delete(await streams.find(request.topic, request.stream), Number(request.streamId) || undefined)
  return {}
}

export const describeStream: Handler<Methods['describeStream']> = async (context, request) => {
  const { streams } = context.features
  const stream = await streams.find(request.topic, request.stream)
  return { info: streamInfoMessage(stream, await streams.describe(stream)) }
}

/**
 * Serves ReadStream with backpressure: more chunks are fetched only after the previous ones were sent.
 *
 * @param signal fires when the caller disconnects or the node stops
 */
export async function* serveStreamRead(
  context: BrokerContext,
  request: ReadStreamRequest,
  signal: AbortSignal,
  access: CallRights,
): AsyncGenerator<ReadStreamResponse> {
  access.countRequest()
  const { streams } = context.features
  const stream = await streams.find(request.topic, request.stream)
  const idleMs = context.settings.readIdleMs
  const last = request.last > 0 ? yield* withKeepAlives(streams.findLast(stream, request.last), signal) : undefined
  const follower = streams.follow(stream, last?.start ?? (request.from || '-1'), { held: access.held, idleMs })
  const close = (): void => follower.close()
  signal.addEventListener('abort', close)
  try {
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const page = await follower.next()
      if (page === undefined) break
      const opening = isFirst && {
        contentType: page.contentType,
        streamId: BigInt(page.id),
        ...last,
        idleMs,
        ...leadership(context, stream, access),
      }
      yield create(ReadStreamResponseSchema, { ...pageFields(page), ...opening })
      if (page.isClosed || (page.isUpToDate && !request.live)) return
    }
    // End with an error: the client would mistake a clean end of the call for the end of the stream.
    if (context.stopping.aborted) throw new MillraceError('SHUTTING_DOWN', `node ${context.nodeId} is stopping`)
    throw new MillraceError('CANCELLED', 'the read was cancelled')
  } finally {
    signal.removeEventListener('abort', close)
    close()
  }
}

/**
 * Runs the search for a stream read's start, sending a keep-alive response whenever it yields.
 * @returns the result, or undefined if the signal has fired
 */
async function* withKeepAlives<T>(
  search: AsyncGenerator<void, T>,
  signal: AbortSignal,
): AsyncGenerator<ReadStreamResponse, T | undefined> {
  while (!signal.aborted) {
    const step = await search.next()
    if (step.done) return step.value
    yield create(ReadStreamResponseSchema, { isSearching: true })
  }
  return undefined
}

function pageFields({ chunks, offset, isUpToDate, isClosed, isAbandoned = false }: StreamPage) {
  return {
    chunks: chunks.map(chunk => ({ ...chunk, timestamp: BigInt(chunk.timestamp) })),
    offset,
    isUpToDate,
    isAbandoned,
    isClosed,
  }
}

export function streamInfoMessage(
  { topic, name, partition }: StreamRef,
  info: StreamInfo,
): MessageInitShape<typeof StreamInfoSchema> {
  const { contentType, offset, isClosed, ttlSeconds, expireTimeMs } = info
  return {
    name,
    partition,
    contentType,
    offset,
    isClosed,
    ...(ttlSeconds !== undefined && { ttlSeconds: BigInt(ttlSeconds) }),
    ...(expireTimeMs !== undefined && { expireTime: BigInt(expireTimeMs) }),
    isAbandoned: info.isAbandoned,
    leaseMs: info.leaseMs,
    bytes: optionalBigInt(info.bytes),
    retentionMs: BigInt(topic.config.retentionMs),
    createTime: BigInt(info.createTimeMs),
    updateTime: BigInt(info.updateTimeMs),
  }
}

/**
 * Tells a client whether this node leads the stream's partition. Omitted if the client may not describe the topic and
 * so cannot look up the leader.
 */
export function leadership(
  { topics, nodeId }: BrokerContext,
  { topic, partition }: StreamRef,
  access: CallRights | undefined,
): { readonly isLeader?: boolean } {
  if (access?.may(Permission.KNOW_TOPIC, topic.name) === false) return {}
  return { isLeader: topics.leaderOf(topic.name, partition) === nodeId }
}

function numberOf(value: bigint | undefined): number | undefined {
  return value === undefined ? undefined : Number(value)
}

function hasCode(error: unknown, code: MillraceError['code']): boolean {
  return error instanceof MillraceError && error.code === code
}
