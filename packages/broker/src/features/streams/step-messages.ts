/** Converts stream operations (steps) and their results to and from the protobuf messages sent between nodes. */

import type { MessageInitShape } from '@bufbuild/protobuf'
import type {
  StepAnswer as AnswerMessage,
  StepAnswerSchema,
  StreamStep as StepMessage,
  StreamStepSchema,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import type { PageLimit } from '@millrace/topics'
import {
  forkMessage,
  forkOf,
  noteOf,
  optionalBigInt,
  optionalNumber,
  originMessage,
  originOf,
  parseStreamOffset,
  producerMessage,
  producerOf,
  type ReadStart,
  retainable,
  type StepAnswer,
  type StreamStep,
  type StreamView,
  stateMessage,
  streamOffset,
} from '@millrace/topics'

export type StepInit = MessageInitShape<typeof StreamStepSchema>
export type AnswerInit = MessageInitShape<typeof StepAnswerSchema>

export function stepFields(step: StreamStep): { step: NonNullable<StepInit['step']>; streamId: bigint } {
  return { step: stepMessage(step), streamId: BigInt('streamId' in step ? (step.streamId ?? 0) : 0) }
}

function stepMessage(step: StreamStep): NonNullable<StepInit['step']> {
  switch (step.type) {
    case 'create': {
      const { id, contentType, ttlSeconds, expireTimeMs, isClosed, body, origin, leaseMs } = step
      const expiry = { ttlSeconds: optionalBigInt(ttlSeconds), expireTime: optionalBigInt(expireTimeMs) }
      const value = {
        id: BigInt(id),
        contentType,
        ...expiry,
        isClosed,
        body,
        leaseMs,
        origin: origin && originMessage(origin),
      }
      return { case: 'create', value }
    }
    case 'append': {
      const { contentType, body, closes, producer, order } = step
      const value = { contentType, body, closes, producer: producer && producerMessage(producer), order }
      return { case: 'append', value }
    }
    case 'read':
      return { case: 'read', value: { from: startText(step.from), ...limitOf(step) } }
    case 'part':
      return { case: 'part', value: { from: startText(step.from), ...limitOf(step), end: BigInt(step.end) } }
    case 'fork':
      return { case: 'fork', value: { id: BigInt(step.id), fork: forkMessage({ ...step.fork, previous: undefined }) } }
    case 'release':
      return { case: 'release', value: { from: BigInt(step.from), to: optionalBigInt(step.to) } }
    case 'back':
      return { case: 'back', value: { created: BigInt(step.created), end: BigInt(step.end), items: step.items } }
    case 'renew':
      return { case: 'renew', value: { partition: step.partition, ids: step.ids } }
    case 'abandon':
    case 'delete':
    case 'describe':
    case 'forks':
      return { case: step.type, value: true }
  }
}

/** @throws MillraceError INVALID_ARGUMENT */
export function stepOf(message: StepMessage): StreamStep {
  const { step } = message
  const streamId = Number(message.streamId) || undefined
  switch (step.case) {
    case 'create': {
      const { id, contentType, ttlSeconds, expireTime, isClosed, body, origin, leaseMs } = step.value
      const expiry = { ttlSeconds: optionalNumber(ttlSeconds), expireTimeMs: optionalNumber(expireTime) }
      return {
        type: 'create',
        id: Number(id),
        contentType,
        ...expiry,
        isClosed,
        body,
        leaseMs,
        origin: origin && originOf(origin),
      }
    }
    case 'append': {
      const { contentType, body, closes, producer, order } = step.value
      return { type: 'append', contentType, body, closes, producer: producer && producerOf(producer), order, streamId }
    }
    case 'read':
      return { type: 'read', from: parseStreamOffset(step.value.from), ...limitOf(step.value) }
    case 'part': {
      const from = parseStreamOffset(step.value.from)
      if (typeof from === 'string') break
      return { type: 'part', from, end: Number(step.value.end), ...limitOf(step.value) }
    }
    case 'fork': {
      if (step.value.fork === undefined) break
      const { name, id } = forkOf(step.value.fork)
      return { type: 'fork', id: Number(step.value.id), fork: { name, id } }
    }
    case 'release':
      return { type: 'release', from: Number(step.value.from), to: optionalNumber(step.value.to) }
    case 'delete':
    case 'describe':
      return { type: step.case, streamId }
    case 'forks':
      return { type: step.case }
    case 'abandon':
      return { type: 'abandon', streamId: streamId ?? 0 }
    case 'renew':
      return { type: 'renew', partition: step.value.partition, ids: step.value.ids }
    case 'back':
      return { type: 'back', created: Number(step.value.created), end: Number(step.value.end), items: step.value.items }
    case undefined:
      break
  }
  throw new MillraceError('INVALID_ARGUMENT', 'step: is missing, incomplete, or of a later version')
}

export function answerMessage(number: number, answer: StepAnswer): AnswerInit {
  const { stream, stored, producerSequence, chunks, forks, ended = [], reached = 0, items = 0 } = answer
  return {
    number,
    ...(stream !== undefined && viewFields(stream)),
    stored,
    producerSequence: optionalBigInt(producerSequence),
    hasChunks: chunks !== undefined,
    chunks:
      chunks?.map(chunk => ({ ...chunk, offset: BigInt(chunk.offset), timestamp: BigInt(chunk.timestamp) })) ?? [],
    forks: forks?.map(forkMessage) ?? [],
    ended,
    reached: BigInt(reached),
    items,
  }
}

export function answerOf(message: AnswerMessage): StepAnswer {
  const chunks = message.chunks.map(({ offset, timestamp, data, isPacked, continues }) => ({
    offset: Number(offset),
    timestamp: Number(timestamp),
    // Avoid pinning the whole RPC message in memory, since it may hold the chunks of many readers.
    data: retainable(data),
    isPacked,
    continues,
  }))
  return {
    stream: viewOf(message),
    stored: message.stored,
    producerSequence: optionalNumber(message.producerSequence),
    chunks: message.hasChunks ? chunks : undefined,
    forks: message.forks.map(forkOf),
    ended: message.ended,
    reached: Number(message.reached),
    items: message.items,
  }
}

function viewFields({
  state,
  origin,
  newest,
  updateTimeMs,
}: StreamView): Pick<AnswerMessage, 'state' | 'newest' | 'updateTime'> {
  return {
    state: stateMessage({ id: state.id, previous: state.end, state, origin }, newest),
    newest: BigInt(newest),
    updateTime: BigInt(updateTimeMs),
  }
}

function viewOf(message: AnswerMessage): StreamView | undefined {
  const newest = Number(message.newest)
  const note = message.state && noteOf(message.state, newest, true)
  return note?.state && { state: note.state, origin: note.origin, newest, updateTimeMs: Number(message.updateTime) }
}

function startText(start: ReadStart): string {
  if (typeof start !== 'string') return streamOffset(start, start.offset)
  return start === 'now' ? 'now' : '-1'
}

function limitOf({ bytesMax, isStrict = false }: PageLimit): Required<PageLimit> {
  return { bytesMax, isStrict }
}
