/** The stream metadata in each record, and its encoding as the message `StreamState`. Offsets are partition offsets. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import {
  type StreamState as StateMessage,
  type StreamFork as StreamForkMessage,
  type StreamOrigin as StreamOriginMessage,
  StreamOriginSchema,
  StreamStateSchema,
} from '@millrace/proto'
import { MillraceError } from '@millrace/record'

export interface StreamState {
  readonly id: number
  /** Number of streams that this one inherits from. */
  readonly generation: number
  readonly isFork: boolean
  readonly contentType: string
  readonly createTimeMs: number
  readonly ttlSeconds: number | undefined
  readonly expireTimeMs: number | undefined
  /** Offset of the record that created the stream. */
  readonly created: number
  /** Offset of the stream's last data record; `created` while it has none. */
  readonly end: number
  readonly isClosed: boolean
  /** Whether the stream was closed because its lease ended. */
  readonly isAbandoned: boolean
  readonly isDeleted: boolean
  readonly leaseMs: number | undefined
  /** Size of the stream's own data, excluding inherited data. Undefined for streams from before feature level 17. */
  readonly bytes: number | undefined
  /** The last `Stream-Seq` header value appended to the stream. */
  readonly order: string | undefined
  /** Offset of the record that registers the newest fork that may still exist. */
  readonly lastFork: number | undefined
}

export interface StreamProducer {
  readonly id: string
  readonly epoch: number
  readonly sequence: number
}

/** A range that a fork inherits: the source stream's records after the offset `created`, up to and including `end`. */
export interface StreamPart {
  readonly name: string
  readonly id: number
  readonly created: number
  readonly end: number
}

export interface StreamOrigin {
  /** `source`, `offset` and `subOffset` are the fork point as the client requested it. */
  readonly source: string
  readonly offset: string
  readonly subOffset: number
  /** The offset ranges that the fork inherits, one per ancestor stream, oldest ancestor first. */
  readonly parts: readonly StreamPart[]
}

export interface StreamFork {
  readonly name: string
  readonly id: number
  /** Offset of the record that registers the previous fork. */
  readonly previous: number | undefined
}

export interface StreamNote {
  readonly id: number
  /** The end of the stream before this record. The record that creates a stream has its own offset here. */
  readonly previous: number
  /** The stream's state after this record. If an operation writes several records, only the last has it. */
  readonly state?: StreamState | undefined
  /**
   * Updated states of the stream's producers. They override those with the same id in the record at offset
   * `earlierProducers`.
   */
  readonly producers?: readonly StreamProducer[] | undefined
  readonly earlierProducers?: number | undefined
  readonly origin?: StreamOrigin | undefined
  readonly fork?: StreamFork | undefined
}

export function hasOpenLease(state: StreamState | undefined): state is StreamState & { readonly leaseMs: number } {
  return state?.leaseMs !== undefined && !state.isClosed && !state.isDeleted
}

export function encodeStreamState(note: StreamNote, offset: number): Uint8Array {
  return toBinary(StreamStateSchema, stateMessage(note, offset))
}

/** @throws MillraceError CORRUPT_BATCH if the bytes cannot be decoded */
export function decodeStreamState(bytes: Uint8Array, offset: number, isControl: boolean): StreamNote {
  try {
    return noteOf(fromBinary(StreamStateSchema, bytes), offset, isControl)
  } catch (cause) {
    throw new MillraceError('CORRUPT_BATCH', `stream_states: that of offset ${offset} cannot be read`, { cause })
  }
}

export function stateMessage(note: StreamNote, offset: number): StateMessage {
  const { state, origin, fork } = note
  const message = create(StreamStateSchema)
  message.id = BigInt(note.id)
  message.gap = BigInt(offset - note.previous)
  message.continues = state === undefined
  if (origin !== undefined) message.origin = originMessage(origin)
  if (fork !== undefined) message.fork = forkMessage(fork)
  if (state === undefined) return message
  message.contentType = state.contentType
  message.age = BigInt(offset - state.created)
  message.createTime = BigInt(state.createTimeMs)
  message.isClosed = state.isClosed
  message.isAbandoned = state.isAbandoned
  message.isDeleted = state.isDeleted
  message.generation = state.generation
  message.isFork = state.isFork
  if (state.ttlSeconds !== undefined) message.ttlSeconds = BigInt(state.ttlSeconds)
  if (state.expireTimeMs !== undefined) message.expireTime = BigInt(state.expireTimeMs)
  if (state.leaseMs !== undefined) message.leaseMs = state.leaseMs
  if (state.bytes !== undefined) message.bytes = BigInt(state.bytes)
  if (state.order !== undefined) message.order = state.order
  if (state.lastFork !== undefined) message.lastFork = BigInt(state.lastFork)
  if (note.earlierProducers !== undefined) message.earlierProducers = BigInt(note.earlierProducers)
  if (note.producers !== undefined) message.producers = note.producers.map(producerMessage)
  return message
}

export function noteOf(message: StateMessage, offset: number, isControl: boolean): StreamNote {
  const id = Number(message.id)
  const previous = offset - Number(message.gap)
  const origin = message.origin && originOf(message.origin)
  if (message.continues) return { id, previous, origin }
  const state: StreamState = {
    id,
    generation: message.generation,
    isFork: message.isFork,
    contentType: message.contentType,
    createTimeMs: Number(message.createTime),
    ttlSeconds: optionalNumber(message.ttlSeconds),
    expireTimeMs: optionalNumber(message.expireTime),
    created: offset - Number(message.age),
    end: isControl ? previous : offset,
    isClosed: message.isClosed,
    isDeleted: message.isDeleted,
    isAbandoned: message.isAbandoned,
    leaseMs: message.leaseMs,
    bytes: optionalNumber(message.bytes),
    order: message.order,
    lastFork: optionalNumber(message.lastFork),
  }
  const producers = message.producers.map(producerOf)
  const earlierProducers = optionalNumber(message.earlierProducers)
  return { id, previous, state, producers, earlierProducers, origin, fork: message.fork && forkOf(message.fork) }
}

type ProducerMessage = StateMessage['producers'][number]

export function producerMessage({ id, epoch, sequence }: StreamProducer): ProducerMessage {
  return { $typeName: 'millrace.v1alpha1.StreamProducer', id, epoch: BigInt(epoch), sequence: BigInt(sequence) }
}

export function producerOf({ id, epoch, sequence }: ProducerMessage): StreamProducer {
  return { id, epoch: Number(epoch), sequence: Number(sequence) }
}

export function originMessage({ source, offset, subOffset, parts }: StreamOrigin): StreamOriginMessage {
  return create(StreamOriginSchema, {
    source,
    offset,
    subOffset,
    parts: parts.map(({ name, id, created, end }) => ({
      name,
      id: BigInt(id),
      created: BigInt(created),
      end: BigInt(end),
    })),
  })
}

export function originOf({ source, offset, subOffset, parts }: StreamOriginMessage): StreamOrigin {
  return {
    source,
    offset,
    subOffset,
    parts: parts.map(({ name, id, created, end }) => ({
      name,
      id: Number(id),
      created: Number(created),
      end: Number(end),
    })),
  }
}

export function forkMessage({ name, id, previous }: StreamFork): StreamForkMessage {
  const earlier = previous !== undefined && { previous: BigInt(previous) }
  return { $typeName: 'millrace.v1alpha1.StreamFork', name, id: BigInt(id), ...earlier }
}

export function forkOf({ name, id, previous }: StreamForkMessage): StreamFork {
  return { name, id: Number(id), previous: optionalNumber(previous) }
}

export function optionalNumber(value: bigint | undefined): number | undefined {
  return value === undefined ? undefined : Number(value)
}

export function optionalBigInt(value: number | undefined): bigint | undefined {
  return value === undefined ? undefined : BigInt(value)
}
