/**
 * GET /v1/topics/{topic}/records: records as NDJSON or, if Accept asks for them, as server-sent events. Reads from the
 * leaders of the partitions, so that all acknowledged records are included. Headers are sent once every partition is
 * open.
 */
import { MillraceError } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import type { CallAccess } from '../../../access/call-access.ts'
import { closedSignal, header, type NodeRequest, type NodeResponse, writeAll } from '../../../base/support/node-http.ts'
import { requireKeys } from '../../../core/catalogue/keyed-topic.ts'
import { findTopic } from '../../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../../core/cluster/broker-context.ts'
import { addedRecords } from '../../../core/read/added-partitions.ts'
import { openLeaderRead } from '../../../core/read/leader-read.ts'
import type { MergedEvent } from '../../../core/read/merged-read.ts'
import { countReads, readsFor } from '../../../core/read/open-reads.ts'
import { formatPositions, type PositionVector } from '../../../core/read/position-vector.ts'
import { ReadBudget } from '../../../core/read/read-budget.ts'
import { batchBytesMax, shareBuffer } from '../../../core/read/read-buffer.ts'
import { checkTimeline } from '../../../core/read/start-position.ts'
import { errorLine } from '../http-error.ts'
import { type ReadQuery, type RequestedTopic, readQuery, requestedTopic } from '../read-request.ts'
import { eventQuery, type OpenPartition, openEvents } from '../records/event-start.ts'
import { EVENT_STREAM_HEADERS, EventStream, errorEvent, retryField, wantsEvents } from '../records/event-stream.ts'
import { endingAt, fromNewest } from '../records/newest-records.ts'
import { type RecordFormat, sendRecords, startPositions } from '../records/record-stream.ts'
import type { RouteCall } from '../route-call.ts'

const LINES_HEADERS: Readonly<Record<string, string>> = {
  'content-type': 'application/x-ndjson; charset=utf-8',
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  // Disable nginx buffering, which would delay the records of a live read.
  'x-accel-buffering': 'no',
}

interface ReadCall {
  readonly access: CallAccess
  readonly context: BrokerContext
  readonly topic: TopicInfo
  readonly query: string
  readonly request: NodeRequest
  readonly response: NodeResponse
  /** Fires when the response has ended or the node stops. */
  readonly signal: AbortSignal
}

export async function readRoute({
  context,
  access,
  topic: topicName,
  query,
  request,
  response,
}: RouteCall): Promise<void> {
  using _read = access.openRead()
  const asEvents = wantsEvents(request)
  // Some clients send an empty Last-Event-ID before their first event.
  const lastEventId = (asEvents && header(request, 'last-event-id')) || undefined
  const { topic, replaced } = await findRequested(context, topicName, requestedTopic(query, lastEventId), asEvents)
  const stop = new AbortController()
  const signal = AbortSignal.any([closedSignal(response), context.stopping, stop.signal])
  const call: ReadCall = { context, access, topic, query, request, response, signal }
  try {
    await (asEvents ? answerEvents(call, lastEventId, replaced) : answerLines(call))
  } finally {
    stop.abort()
  }
}

/**
 * Finds the topic that a read position belongs to. If another topic has its name now, an SSE read continues with that
 * one.
 *
 * @throws MillraceError UNKNOWN_TOPIC; TOPIC_REPLACED except for SSE
 */
async function findRequested(
  context: BrokerContext,
  name: string,
  { id, highestPartition }: RequestedTopic,
  asEvents: boolean,
): Promise<{ readonly topic: TopicInfo; readonly replaced?: MillraceError }> {
  try {
    return { topic: await findTopic(context, name, id, highestPartition) }
  } catch (error) {
    if (!asEvents || !(error instanceof MillraceError) || error.code !== 'TOPIC_REPLACED') throw error
    return { topic: await findTopic(context, name), replaced: error }
  }
}

async function answerLines(call: ReadCall): Promise<void> {
  const { context, access, topic, query, request, response } = call
  const parsed = readQuery(topic, query, undefined)
  if (parsed.key !== undefined) await requireKeys(context, topic)
  using _counted = countReads(context, readsFor(parsed))
  const asked = await fromNewest(call, parsed)
  const open = opener(call, asked)
  const reads = await Promise.all(asked.partitions.map(partition => open(partition, asked.from(partition))))
  const added = addedTo(call, asked, open)
  begin(response, LINES_HEADERS)
  if (request.method !== 'HEAD') {
    const format: RecordFormat = {
      record: line => `${line}\n`,
      error: error => `${errorLine(error)}\n`,
      write: text => writeAll(response, text),
    }
    await sendRecords(context, { access, topic: topic.name, reads, added, ...asked }, format)
  }
  response.end()
}

async function answerEvents(
  call: ReadCall,
  lastEventId: string | undefined,
  replaced: MillraceError | undefined,
): Promise<void> {
  const { context, access, topic, query, request, response } = call
  const parsed = eventQuery(topic, query, lastEventId, replaced)
  if (lastEventId !== undefined && parsed.max === 0) return endEvents(response)
  if (parsed.key !== undefined) await requireKeys(context, topic)
  using _counted = countReads(context, readsFor(parsed))
  const asked = await fromNewest(call, parsed)
  const open = opener(call, asked)
  const { reads, notices } = await openEvents(asked, open)
  const isOver = !asked.live && notices.length === 0 && reads.every(read => read.startOffset >= read.highWatermark)
  if (lastEventId !== undefined && isOver) return endEvents(response)
  begin(response, EVENT_STREAM_HEADERS)
  if (request.method !== 'HEAD') {
    using stream = new EventStream(response, context.settings.readIdleMs)
    let left = asked.max
    const idOf = (positions: PositionVector, isOfTopic = true) =>
      formatPositions(positions, isOfTopic ? topic : undefined, context.topics.featureLevel, left)
    const format: RecordFormat = {
      record: (line, positions) => {
        left--
        return `id: ${idOf(positions)}\ndata: ${line}\n\n`
      },
      position: positions => `id:${idOf(positions)}\n\n`,
      error: (error, positions) => {
        const id = isTopicGone(error) ? idOf(atStart(positions), false) : undefined
        return `${retryField()}${errorEvent(error, id)}`
      },
      write: text => stream.write(text),
    }
    const start = idOf(startPositions(reads))
    // Send the start position first, so that a client that disconnects before the first record misses nothing. Omit the
    // space after `id:`, since some scripts take the first `id: ` to be the first record's.
    await stream.write(
      notices.length === 0 ? `id:${start}\n\n` : notices.map(error => errorEvent(error, start)).join(''),
    )
    await sendRecords(
      context,
      { access, topic: topic.name, reads, added: addedTo(call, asked, open), ...asked },
      format,
    )
  }
  response.end()
}

/** Responds 204, which stops EventSource from reconnecting after a finished read. */
function endEvents(response: NodeResponse): void {
  response.writeHead(204)
  response.end()
}

/**
 * Extends a live read of all partitions to those added later. Reads by key are exempt: topics with `keys` never gain
 * partitions.
 */
function addedTo(
  { context, topic, signal }: ReadCall,
  { live, partitions, key }: ReadQuery,
  open: OpenPartition,
): AsyncIterator<MergedEvent> | undefined {
  if (!live || key !== undefined || partitions.length < topic.partitions.length) return undefined
  return addedRecords(context.topics, topic, partition => open(partition, { type: 'earliest' }), signal)
}

/** Whether the topic was deleted. The client then resumes at the start of the next topic of this name. */
function isTopicGone({ code }: MillraceError): boolean {
  return code === 'UNKNOWN_TOPIC' || code === 'TOPIC_REPLACED'
}

function atStart(positions: PositionVector): PositionVector {
  return new Map([...positions.keys()].map(partition => [partition, 0]))
}

function begin(response: NodeResponse, headers: Readonly<Record<string, string>>): void {
  response.writeHead(200, { ...headers })
  // Only HTTP/1.1 needs the flush: HTTP/2 sends the headers in writeHead.
  if ('flushHeaders' in response) response.flushHeaders()
}

function opener({ context, access, topic, signal }: ReadCall, asked: ReadQuery): OpenPartition {
  const { limits, readIdleMs } = context.settings
  const shared = shareBuffer(batchBytesMax(limits), asked.partitions.length)
  const budget = new ReadBudget({ held: access.held, sentAs: 'decoded', idleMs: readIdleMs, signal })
  return async (partition, from, ownSignal) => {
    checkTimeline(topic, partition, from)
    const read = await openLeaderRead(context, topic, partition, {
      ...shared,
      budget,
      from,
      key: asked.key,
      live: asked.live,
      anyReplica: false,
      idleMs: readIdleMs,
      signal: ownSignal === undefined ? signal : AbortSignal.any([signal, ownSignal]),
    })
    const end = asked.ends?.get(partition)
    return end === undefined ? read : endingAt(read, end)
  }
}
