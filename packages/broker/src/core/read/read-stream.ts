/** Serves one Read call: opens the partition, sends `subscribed` immediately, then frames or decoded records. */
import { create, toBinary } from '@bufbuild/protobuf'
import {
  encodeHeaders,
  Format,
  FrameBatchSchema,
  IdleSchema,
  type ReadRecord,
  ReadRecord_FlowNameSchema,
  ReadRecordSchema,
  type ReadRequest,
  type ReadResponse,
  ReadResponseSchema,
  RecordBatchSchema,
  RecordHeaderSchema,
  SubscribedSchema,
} from '@millrace/proto'
import { frameBatchParts, type MessageParts } from '@millrace/proto/message-parts'
import {
  type Frame,
  framePayload,
  MillraceError,
  type RecordData,
  RecordSetReader,
  recordBytes,
  timelinesOf,
} from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import type { Allowance } from '../../access/allowance.ts'
import { yieldIfDue } from '../../base/support/yield-if-due.ts'
import { checkKey, requireKeys } from '../catalogue/keyed-topic.ts'
import { checkPartition, findTopic, localPartition } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { checkHello, serverHello } from '../cluster/hello.ts'
import { notLeader } from '../cluster/not-leader.ts'
import { openRead } from './leader-read.ts'
import { countReads } from './open-reads.ts'
import { openPartitionRead } from './partition-read.ts'
import { keptRequest, ReadBudget, type SentAs } from './read-budget.ts'
import type { FramesEvent, IdleEvent, OpenRead, ReadOptions, RecordsEvent } from './read-event.ts'
import { decodedBytes } from './record-bytes.ts'
import { checkTimeline, fromWirePosition } from './start-position.ts'

/**
 * One response message of a Read call. Frames are sent as stored, by reference; a `frames` message has at least one.
 */
export type ReadMessage =
  | { readonly type: 'response'; readonly response: ReadResponse }
  | { readonly type: 'frames'; readonly frames: readonly Frame[]; readonly highWatermark: number }

export interface ReadCall {
  /** Fires when the call ends or the node stops. */
  readonly signal: AbortSignal
  /** Maximum batch size; the request may lower it. */
  readonly batchBytesMax: number
  readonly held: Allowance
  /** How frames are sent, unless the request asks for decoded records. */
  readonly sentAs: SentAs
}

/** Maximum size of a message of decoded records, since a small batch may decompress to hundreds of megabytes. */
const DECODED_BYTES_MAX = 524_288

/** Reads a partition for a client. */
export async function* readStream(
  context: BrokerContext,
  request: ReadRequest,
  call: ReadCall,
): AsyncGenerator<ReadMessage> {
  using _counted = countReads(context, 1)
  using _request = keptRequest(call.held, request)
  checkHello(request.hello)
  if (request.key !== undefined) checkKey(request.key)
  const topic = await findTopic(context, request.topic, request.topicId, request.partition)
  if (request.key !== undefined) await requireKeys(context, topic)
  const read = await open(context, request, topic, call)
  yield subscribed(context, read, topic, request)
  yield* readBatches(context, request, read)
  if (context.stopping.aborted) throw new MillraceError('SHUTTING_DOWN', `node ${context.nodeId} is stopping`)
}

async function open(
  context: BrokerContext,
  request: ReadRequest,
  topic: TopicInfo,
  { signal, batchBytesMax, held, sentAs }: ReadCall,
): Promise<OpenRead> {
  const { topics, directory, settings } = context
  checkPartition(topic, request.partition)
  const options: ReadOptions = {
    from: fromWirePosition(request.from),
    key: request.key,
    live: request.live,
    anyReplica: request.anyReplica,
    linearizable: request.linearizable,
    batchBytesMax: request.batchBytesMax === 0 ? batchBytesMax : Math.min(request.batchBytesMax, batchBytesMax),
    idleMs: settings.readIdleMs,
    signal,
    budget: new ReadBudget({
      held,
      sentAs: request.format === Format.RECORDS ? 'decoded' : sentAs,
      idleMs: settings.readIdleMs,
      signal,
    }),
  }
  checkTimeline(topic, request.partition, options.from)
  // With `anyReplica`, the caller may have picked a node without a replica, so the read may be forwarded.
  if (request.anyReplica) return openRead(context, topic, request.partition, options)
  const partition = await localPartition(context, topic, request.partition)
  if (partition !== undefined) return openPartitionRead(context, partition, options)
  const leaderNode = topics.leaderOf(topic.name, request.partition)
  throw notLeader(directory, { what: `${topic.name}/${request.partition}`, leaderNode, term: 0 })
}

/** Converts to a message of protobuf-es. Frames are joined, which copies them unless there is only one. */
export function readResponse(message: ReadMessage): ReadResponse {
  if (message.type === 'response') return message.response
  const frames = joinFrames(message.frames)
  const highWatermark = BigInt(message.highWatermark)
  return create(ReadResponseSchema, {
    event: { case: 'frames', value: create(FrameBatchSchema, { frames, highWatermark }) },
  })
}

/** Encodes the message with its frames by reference. */
export function readMessageParts(message: ReadMessage): MessageParts {
  if (message.type === 'response') return [toBinary(ReadResponseSchema, message.response)]
  return frameBatchParts(
    message.frames.map(frame => frame.bytes),
    message.highWatermark,
  )
}

export function subscribed(
  context: BrokerContext,
  read: OpenRead,
  topic: TopicInfo,
  { key }: Pick<ReadRequest, 'key'>,
): ReadMessage {
  const response = create(ReadResponseSchema, {
    event: {
      case: 'subscribed',
      value: create(SubscribedSchema, {
        hello: serverHello(context),
        startOffset: BigInt(read.startOffset),
        logStartOffset: BigInt(read.logStartOffset),
        highWatermark: BigInt(read.highWatermark),
        topicId: BigInt(topic.id),
        byKey: key !== undefined,
        timelines: timelinesOf(topic, read.partition).map(({ id, offset }) => ({ id, offset: BigInt(offset) })),
      }),
    },
  })
  return { type: 'response', response }
}

/** Yields a Read call's response messages after the initial `subscribed` message. */
export async function* readBatches(
  context: BrokerContext,
  request: Pick<ReadRequest, 'topic' | 'key' | 'format' | 'recordsMax' | 'acceptsGaps'>,
  read: OpenRead,
): AsyncGenerator<ReadMessage> {
  const { counters } = context
  let offset = read.startOffset
  let left = request.recordsMax === 0n ? Number.POSITIVE_INFINITY : Number(request.recordsMax)
  for await (const event of read.events) {
    if (event.type === 'idle') {
      yield idle(event)
      continue
    }
    if (event.type === 'records') {
      const { records, nextOffset, highWatermark, compactedBelow } = firstRecords(event, left)
      if (compactedBelow !== undefined && request.key === undefined && !request.acceptsGaps)
        throw gapsRefused(request.topic, read, compactedBelow)
      counters.recordsRead += records.length
      counters.bytesRead += records.reduce((sum, { data }) => sum + recordBytes(data), 0)
      const messages = records.map(record => recordMessage(record.data, record.offset, record.timestamp))
      yield recordsMessage(messages, highWatermark, nextOffset, compactedBelow)
      offset = nextOffset
      left -= records.length
      if (left <= 0) return
      continue
    }
    const { frames, nextOffset, highWatermark } = event
    counters.recordsRead += nextOffset - offset
    counters.bytesRead += frames.reduce((sum, frame) => sum + frame.bytes.length, 0)
    if (request.format === Format.RECORDS) yield* decodedMessages(event, offset, left)
    else yield { type: 'frames', frames, highWatermark }
    left -= nextOffset - offset
    offset = nextOffset
    if (left <= 0) return
  }
}

function gapsRefused(topic: string, { partition }: OpenRead, compactedBelow: number): MillraceError {
  const message = `${topic}/${partition} is compacted below offset ${compactedBelow}, and this client cannot read offsets with gaps; upgrade the SDK, or set accepts_gaps`
  return new MillraceError('UNSUPPORTED', message, { details: { topic, partition, compactedBelow } })
}

/** Truncates a batch of read records to `count`. The reader continues at the first omitted one. */
function firstRecords(event: RecordsEvent, count: number): RecordsEvent {
  const { records } = event
  if (records.length <= count) return event
  return { ...event, records: records.slice(0, count), nextOffset: records[count]!.offset }
}

function idle({ highWatermark, nextOffset = 0 }: IdleEvent): ReadMessage {
  const response = create(ReadResponseSchema, {
    event: {
      case: 'idle',
      value: create(IdleSchema, { highWatermark: BigInt(highWatermark), nextOffset: BigInt(nextOffset) }),
    },
  })
  return { type: 'response', response }
}

async function* decodedMessages(
  { frames, highWatermark }: FramesEvent,
  from: number,
  recordsMax: number,
): AsyncGenerator<ReadMessage> {
  let records: ReadRecord[] = []
  let bytes = 0
  let left = recordsMax
  for (const frame of frames) {
    const { baseOffset, timestamp } = frame.header
    const set = new RecordSetReader(framePayload(frame))
    for (let i = Math.max(0, from - baseOffset); i < set.count && left > 0; i++, left--) {
      if (bytes >= DECODED_BYTES_MAX) {
        yield recordsMessage(records, highWatermark)
        records = []
        bytes = 0
        await yieldIfDue()
      }
      const record = set.record(i)
      records.push(recordMessage(record, baseOffset + i, timestamp))
      bytes += decodedBytes(record)
    }
  }
  yield recordsMessage(records, highWatermark)
}

/**
 * Builds a read response of decoded records.
 * @param nextOffset where the reader continues; set only if the records' offsets may have gaps
 */
function recordsMessage(records: ReadRecord[], highWatermark: number, nextOffset = 0, compactedBelow = 0): ReadMessage {
  const value = create(RecordBatchSchema, {
    records,
    highWatermark: BigInt(highWatermark),
    nextOffset: BigInt(nextOffset),
    compactedBelow: BigInt(compactedBelow),
  })
  return { type: 'response', response: create(ReadResponseSchema, { event: { case: 'records', value } }) }
}

/**
 * Converts a record to its protobuf message.
 * @param timestamp time of the append
 */
export function recordMessage(record: RecordData, offset: number, timestamp: number): ReadRecord {
  const { key, value, contentType, createTime, headers, scheduledFor, id, partOf } = record
  // A literal takes a fraction of the time of `create`, which looks up each field of the schema.
  const message: ReadRecord = {
    $typeName: ReadRecordSchema.typeName,
    offset: BigInt(offset),
    timestamp: BigInt(timestamp),
    createTime: BigInt(createTime),
    contentType,
    headers: {},
    headerList: [],
    isControl: record.isControl === true,
  }
  if (headers.length > 0) {
    const encoded = encodeHeaders(headers)
    message.headers = encoded.headers
    message.headerList = encoded.headerList.map(header => create(RecordHeaderSchema, header))
  }
  if (key !== null) message.key = key
  if (value !== null) message.value = value
  if (scheduledFor !== undefined) message.scheduledFor = BigInt(scheduledFor)
  if (id !== undefined) message.id = id
  if (partOf !== undefined) message.partOf = create(ReadRecord_FlowNameSchema, partOf)
  return message
}

export function joinFrames(frames: readonly Frame[]): Uint8Array {
  return frames.length === 1 ? frames[0]!.bytes : Buffer.concat(frames.map(frame => frame.bytes))
}
