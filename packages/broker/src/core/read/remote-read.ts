/** Reads one partition from the node that leads it, over Connect, with the interface of a local read. */
import { create } from '@bufbuild/protobuf'
import {
  decodeHeaders,
  type ReadRecord,
  ReadRequestSchema,
  type ReadResponse,
  type RecordBatch,
  StartPositionSchema,
  type StartPosition as WirePosition,
} from '@millrace/proto'
import { decodeFrame, type Frame, MillraceError, nextOffsetAfter } from '@millrace/record'
import type { KeyRecord, TopicInfo } from '@millrace/topics'
import type { Hold } from '../../access/allowance.ts'
import { toMillraceError } from '../../base/support/connect-error.ts'
import type { PeerClients } from '../cluster/node-directory.ts'
import type { OpenRead, ReadEvent, ReadOptions, RecordsEvent } from './read-event.ts'
import { withinBudget } from './remote-budget.ts'
import type { StartPosition } from './start-position.ts'

export interface RemoteReadOptions extends ReadOptions {
  /**
   * Whether the reader needs this partition's records now. If false and the memory budget is exhausted, fetching is
   * deferred so that the reader can open its other partitions.
   */
  readonly isAwaited: boolean
}

/** @throws MillraceError errors of the other node; UNREACHABLE, CONNECTION_LOST; THROTTLED */
export async function openRemoteRead(
  clients: PeerClients,
  topic: TopicInfo,
  partition: number,
  options: RemoteReadOptions,
): Promise<OpenRead> {
  const hold = await options.budget?.enter()
  try {
    return await subscribe(clients, topic, partition, options, hold)
  } catch (error) {
    hold?.release()
    throw error
  }
}

async function subscribe(
  clients: PeerClients,
  topic: TopicInfo,
  partition: number,
  options: RemoteReadOptions,
  hold: Hold | undefined,
): Promise<OpenRead> {
  const { from, key, live, batchBytesMax, budget, isAwaited } = options
  const over = new AbortController()
  const signal = AbortSignal.any([options.signal, over.signal])
  const request = create(ReadRequestSchema, {
    topic: topic.name,
    topicId: BigInt(topic.id),
    partition,
    from: wirePosition(from),
    live,
    batchBytesMax,
    acceptsGaps: true,
    ...(key !== undefined && { key }),
  })
  const responses = clients.read(request, signal)
  const first = await nextResponse(responses)
  if (first?.event.case !== 'subscribed') {
    throw new MillraceError('INTERNAL', 'a read of another node did not begin with subscribed')
  }
  const { startOffset, logStartOffset, highWatermark, byKey } = first.event.value
  if (key !== undefined && !byKey) {
    over.abort()
    const message = `the node that leads ${topic.name}/${partition} is of an older version, which cannot read by key`
    throw new MillraceError('UNSUPPORTED', message)
  }
  const isBehind = startOffset < highWatermark
  const isPostponed = isBehind && !isAwaited && budget?.hasRoom() === false
  if (!isBehind || isPostponed) hold?.release()
  if (isPostponed) over.abort()
  const arriving = (byKey ? keyEvents : events)(whileOpen(responses, signal), Number(startOffset))
  return {
    partition,
    startOffset: Number(startOffset),
    logStartOffset: Number(logStartOffset),
    highWatermark: Number(highWatermark),
    events: budget === undefined ? arriving : withinBudget(arriving, budget, isBehind ? hold : undefined, over),
  }
}

type NextResponse = () => Promise<ReadResponse | undefined>

/** Wraps a response iterator so that it ends without an error once the signal has fired. */
function whileOpen(responses: AsyncIterator<ReadResponse>, signal: AbortSignal): NextResponse {
  return () =>
    nextResponse(responses).catch((error: unknown) => {
      if (signal.aborted) return undefined
      throw error
    })
}

async function* events(next: NextResponse, start: number): AsyncGenerator<ReadEvent> {
  let nextOffset = start
  for (let response = await next(); response !== undefined; response = await next()) {
    const { event } = response
    if (event.case === 'idle') yield { type: 'idle', highWatermark: Number(event.value.highWatermark) }
    if (event.case === 'records') yield recordsEvent(event.value)
    if (event.case !== 'frames') continue
    const frames = decodeFrames(event.value.frames)
    const last = frames.at(-1)
    if (last !== undefined) nextOffset = nextOffsetAfter(last.header)
    yield { type: 'frames', frames, nextOffset, highWatermark: Number(event.value.highWatermark) }
  }
}

async function* keyEvents(next: NextResponse): AsyncGenerator<ReadEvent> {
  for (let response = await next(); response !== undefined; response = await next()) {
    const { event } = response
    if (event.case === 'records') yield recordsEvent(event.value)
    if (event.case === 'idle')
      yield {
        type: 'idle',
        nextOffset: Number(event.value.nextOffset),
        highWatermark: Number(event.value.highWatermark),
      }
  }
}

function recordsEvent({ records, nextOffset, highWatermark, compactedBelow }: RecordBatch): RecordsEvent {
  return {
    type: 'records',
    records: records.map(recordOf),
    nextOffset: Number(nextOffset),
    highWatermark: Number(highWatermark),
    ...(compactedBelow > 0n && { compactedBelow: Number(compactedBelow) }),
  }
}

/** Converts a protobuf `ReadRecord` back to a record. */
export function recordOf(message: ReadRecord): KeyRecord {
  const { offset, timestamp, key = null, value = null, contentType, createTime, scheduledFor, id, partOf } = message
  const data = {
    key,
    value,
    contentType,
    headers: decodeHeaders(message),
    createTime: Number(createTime),
    ...(scheduledFor !== undefined && { scheduledFor: Number(scheduledFor) }),
    ...(id !== undefined && { id }),
    ...(partOf !== undefined && { partOf }),
    ...(message.isControl && { isControl: true as const }),
  }
  return { offset: Number(offset), timestamp: Number(timestamp), data }
}

async function nextResponse(responses: AsyncIterator<ReadResponse>): Promise<ReadResponse | undefined> {
  try {
    const result = await responses.next()
    return result.done ? undefined : result.value
  } catch (error) {
    throw toMillraceError(error)
  }
}

/** Verifies every frame, so that damaged bytes are not passed on. */
function decodeFrames(bytes: Uint8Array): Frame[] {
  const frames: Frame[] = []
  for (let at = 0; at < bytes.length; ) {
    const frame = decodeFrame(bytes, at)
    if (typeof frame === 'string') {
      throw new MillraceError('INTERNAL', `a frame from another node is not valid: ${frame}`)
    }
    frames.push(frame)
    at += frame.bytes.length
  }
  return frames
}

export function wirePosition(from: StartPosition): WirePosition {
  switch (from.type) {
    case 'earliest':
      return create(StartPositionSchema, { position: { case: 'earliest', value: true } })
    case 'latest':
      return create(StartPositionSchema, { position: { case: 'latest', value: true } })
    case 'offset':
      return create(StartPositionSchema, { position: { case: 'offset', value: BigInt(from.offset) } })
    case 'time':
      return create(StartPositionSchema, { position: { case: 'time', value: BigInt(from.timeMs) } })
  }
}
