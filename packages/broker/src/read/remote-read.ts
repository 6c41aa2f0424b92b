/** Reads one partition from the node that leads it, over Connect, with the interface of a local read. */
import { create } from '@bufbuild/protobuf'
import {
  ReadRequestSchema,
  type ReadResponse,
  StartPositionSchema,
  type StartPosition as WirePosition,
} from '@millrace/proto'
import { decodeFrame, type Frame, MillraceError, nextOffsetAfter } from '@millrace/record'
import type { TopicInfo } from '@millrace/topics'
import type { Hold } from '../access/allowance.ts'
import type { PeerClients } from '../cluster/node-directory.ts'
import { toMillraceError } from '../support/connect-error.ts'
import type { OpenRead, ReadEvent, ReadOptions } from './partition-read.ts'
import type { StartPosition } from './start-position.ts'

/** @throws MillraceError errors of the other node; UNREACHABLE, CONNECTION_LOST; THROTTLED */
export async function openRemoteRead(
  clients: PeerClients,
  topic: TopicInfo,
  partition: number,
  options: ReadOptions,
): Promise<OpenRead> {
  const hold = await options.room?.enter(options.batchBytesMax)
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
  options: ReadOptions,
  hold: Hold | undefined,
): Promise<OpenRead> {
  const { from, live, batchBytesMax } = options
  const over = new AbortController()
  const signal = AbortSignal.any([options.signal, over.signal])
  const request = create(ReadRequestSchema, {
    topic: topic.name,
    topicId: BigInt(topic.id),
    partition,
    from: wirePosition(from),
    live,
    batchBytesMax,
  })
  const responses = clients.nextForRead().read(request, { signal })[Symbol.asyncIterator]()
  const first = await nextResponse(responses)
  if (first?.event.case !== 'subscribed') {
    throw new MillraceError('INTERNAL', 'a read of another node did not begin with subscribed')
  }
  const { startOffset, logStartOffset, highWatermark } = first.event.value
  const isBehind = startOffset < highWatermark
  if (!isBehind) hold?.release()
  return {
    partition,
    startOffset: Number(startOffset),
    logStartOffset: Number(logStartOffset),
    highWatermark: Number(highWatermark),
    events: counted(events(responses, Number(startOffset), signal), options, isBehind ? hold : undefined, over),
  }
}

/** A read that has to be opened again, since a batch came for which there was no room. */
export class NoRoomError extends Error {}

/**
 * A read keeps its room until it has caught up, since the other node has the next batch under way.
 *
 * @param over ends the call to the other node
 * @throws NoRoomError
 */
async function* counted(
  events: AsyncGenerator<ReadEvent>,
  { room, batchBytesMax }: ReadOptions,
  first: Hold | undefined,
  over: AbortController,
): AsyncGenerator<ReadEvent> {
  let hold = first
  let isEnded = false
  try {
    for await (const event of events) {
      const isBehind = event.type === 'frames' && event.nextOffset < event.highWatermark
      if (event.type === 'frames' && room !== undefined) {
        hold ??= room.holdFrames(event.frames)
        if (hold === undefined) throw new NoRoomError()
        hold.resize(room.bytesOf(event.frames) + (isBehind ? batchBytesMax : 0))
      }
      yield event
      if (isBehind) continue
      hold?.release()
      hold = undefined
    }
    isEnded = true
  } finally {
    hold?.release()
    if (!isEnded) over.abort()
  }
}

async function* events(
  responses: AsyncIterator<ReadResponse>,
  start: number,
  signal: AbortSignal,
): AsyncGenerator<ReadEvent> {
  let nextOffset = start
  for (;;) {
    let response: ReadResponse | undefined
    try {
      response = await nextResponse(responses)
    } catch (error) {
      if (signal.aborted) return
      throw error
    }
    if (response === undefined) return
    const { event } = response
    if (event.case === 'idle') yield { type: 'idle', highWatermark: Number(event.value.highWatermark) }
    if (event.case !== 'frames') continue
    const frames = decodeFrames(event.value.frames)
    const last = frames.at(-1)
    if (last !== undefined) nextOffset = nextOffsetAfter(last.header)
    yield { type: 'frames', frames, nextOffset, highWatermark: Number(event.value.highWatermark) }
  }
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
