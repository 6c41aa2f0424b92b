/**
 * The stream operations (*steps*) that a partition's leader executes, and their responses. Brokers compose client
 * requests from them.
 */
import { checkNumber, LIMITS, MillraceError, validateStreamName } from '@millrace/record'
import { type ReadStart, STREAM_ID_MAX, type StreamPlace } from './stream-offset.ts'
import type { StreamFork, StreamOrigin, StreamProducer, StreamState } from './stream-state.ts'

export interface StreamSettings {
  readonly contentType: string
  readonly ttlSeconds: number | undefined
  readonly expireTimeMs: number | undefined
  readonly isClosed: boolean
}

/** Creates a stream unless it exists. The stream is new if the response has the id given in this request. */
export interface CreateStep extends StreamSettings {
  readonly type: 'create'
  readonly id: number
  readonly body: Uint8Array
  readonly origin: StreamOrigin | undefined
  readonly leaseMs?: number | undefined
}

/** Closes the stream if it is open and has a lease. */
export interface AbandonStep {
  readonly type: 'abandon'
  readonly streamId: number
  /**
   * Whether the stream's writer lease is still in the partition's replicated state, even if the stream has no records
   * left. Filled in by the leader.
   */
  readonly isListed?: boolean
}

/** Renews the leases of streams in one partition, by stream id. Needs no stream name and stores nothing. */
export interface RenewStep {
  readonly type: 'renew'
  readonly partition: number
  /** Stream ids, encoded with `encodeLeaseIds`. */
  readonly ids: Uint8Array
}

export interface BoundStep {
  /** If set, the operation fails with UNKNOWN_STREAM when the name now belongs to a different stream. */
  readonly streamId?: number | undefined
}

export interface AppendStep extends BoundStep {
  readonly type: 'append'
  readonly contentType: string
  readonly body: Uint8Array
  readonly closes: boolean
  readonly producer: StreamProducer | undefined
  readonly order: string | undefined
}

/** Notes a fork of the stream `id`, before the fork is created. */
export interface ForkStep {
  readonly type: 'fork'
  readonly id: number
  readonly fork: Omit<StreamFork, 'previous'>
}

/**
 * Removes forks that no longer exist from the head of a deleted stream's linked list of forks. Sets the head pointer
 * `lastFork` to `to` if it still equals `from`.
 */
export interface ReleaseStep {
  readonly type: 'release'
  readonly from: number
  readonly to: number | undefined
}

export interface PageLimit {
  /** A stream read ends with the chunk that reaches this total size. */
  readonly bytesMax: number
  /**
   * Whether to stop before a chunk that exceeds the read's byte limit. If it is the first chunk, the read fails with
   * RECORD_TOO_LARGE and the detail `size`.
   */
  readonly isStrict?: boolean
}

/** Reads a stream and resets its TTL. The response has no chunks if `from` lies in inherited data. */
export interface ReadStep extends PageLimit {
  readonly type: 'read'
  readonly from: ReadStart
}

/** Reads a range that a fork inherits, even if the source was deleted since. The response has no `stream`. */
export interface PartStep extends PageLimit {
  readonly type: 'part'
  readonly from: StreamPlace
  readonly end: number
}

/**
 * Walks a stream backwards from offset `end` over at least `items` messages or chunks, or until its creation record or
 * the log start. A slow walk ends early, after at least one record.
 */
export interface BackStep {
  readonly type: 'back'
  readonly created: number
  readonly end: number
  readonly items: number
}

export type StreamStep =
  | CreateStep
  | AppendStep
  | ForkStep
  | ReleaseStep
  | ReadStep
  | PartStep
  | AbandonStep
  | RenewStep
  | BackStep
  | (BoundStep & { readonly type: 'delete' })
  | (BoundStep & { readonly type: 'describe' })
  /** Lists the newest forks of a stream, even a deleted one. */
  | { readonly type: 'forks' }

export interface StreamView {
  readonly state: StreamState
  /** Set for a fork, unless retention has removed its creation record. */
  readonly origin: StreamOrigin | undefined
  /** Offset of the stream's newest record, whose time is `updateTimeMs`. */
  readonly newest: number
  readonly updateTimeMs: number
}

/** One data record of a stream. */
export interface StoredChunk {
  readonly offset: number
  readonly timestamp: number
  readonly data: Uint8Array
  readonly isPacked: boolean
  /** Whether the next record belongs to the same append. */
  readonly continues: boolean
}

export interface StepAnswer {
  /** The stream after the operation, if it exists. */
  readonly stream?: StreamView | undefined
  /** Number of records that the operation stored. */
  readonly stored: number
  /** The highest sequence number of the appending producer. */
  readonly producerSequence?: number | undefined
  readonly chunks?: readonly StoredChunk[] | undefined
  readonly forks?: readonly StreamFork[] | undefined
  /** The stream ids in a renewal that have no lease. */
  readonly ended?: number[] | undefined
  /** The offset at which a backward walk of a stream stopped. `items` counts the messages or chunks after it. */
  readonly reached?: number | undefined
  readonly items?: number | undefined
}

/** Whether a stream operation may be retried when its outcome is unknown. */
export function isRepeatable(step: StreamStep): boolean {
  if (step.type === 'append') return step.producer !== undefined || step.body.length === 0
  return step.type !== 'delete'
}

/**
 * Validates a stream operation, except for the content of its body.
 * @throws MillraceError INVALID_NAME, INVALID_ARGUMENT, RECORD_TOO_LARGE
 */
export function checkStep(name: string, step: StreamStep): void {
  if (step.type !== 'renew') validateStreamName(name)
  if (step.type === 'create') checkCreate(step)
  else if (step.type === 'append') checkAppend(step)
  else if (step.type === 'fork') validateStreamName(step.fork.name)
}

function checkCreate({ id, contentType, ttlSeconds, expireTimeMs, body, origin, leaseMs, isClosed }: CreateStep): void {
  if (!(Number.isInteger(id) && id >= 1 && id <= STREAM_ID_MAX)) throw invalid(`${id} is no id of a stream`)
  checkContentType(contentType)
  checkBody(body)
  if (ttlSeconds !== undefined && expireTimeMs !== undefined)
    throw invalid('a stream has a time to live or a time at which it expires, not both')
  if (ttlSeconds !== undefined) checkWhole('the time to live', ttlSeconds)
  if (expireTimeMs !== undefined && !(Number.isInteger(expireTimeMs) && Math.abs(expireTimeMs) <= 8.64e15))
    throw invalid(`the time at which the stream expires: ${expireTimeMs} is no whole number of ms since 1970`)
  if (leaseMs !== undefined) checkNumber('leaseMs', leaseMs)
  if (leaseMs !== undefined && (body.length > 0 || isClosed || origin !== undefined))
    throw invalid('a stream with a lease begins empty and open, and is no fork')
  if (origin === undefined) return
  if (origin.parts.length > LIMITS.streamSourcesMax)
    throw invalid(`a fork can inherit from ${LIMITS.streamSourcesMax} streams at most (streamSourcesMax)`)
  for (const name of [origin.source, ...origin.parts.map(part => part.name)]) validateStreamName(name)
  checkToken('the offset of the fork', origin.offset)
}

function checkAppend({ contentType, body, closes, producer, order }: AppendStep): void {
  checkBody(body)
  if (body.length === 0 && !closes) throw invalid('nothing to append: the body is empty')
  if (body.length > 0) checkContentType(contentType)
  if (order !== undefined) checkToken('Stream-Seq', order)
  if (producer === undefined) return
  if (producer.id === '') throw invalid('the id of a producer must not be empty')
  checkToken('the id of the producer', producer.id)
  checkWhole('the epoch of the producer', producer.epoch)
  checkWhole('the number of the append', producer.sequence)
}

function checkContentType(contentType: string): void {
  if (contentType === '') throw invalid('the content type is missing')
  if (contentType.length > LIMITS.contentTypeBytesMax)
    throw invalid(`the content type is above ${LIMITS.contentTypeBytesMax} bytes (contentTypeBytesMax)`)
  // HTTP/2 allows no header that ends with a space.
  if (!/^[\w!#$&^.+-]+\/[\w!#$&^.+-]+ *(;[\x20-\x7e]*)?$/.test(contentType) || contentType.endsWith(' '))
    throw invalid(`${JSON.stringify(contentType)} is no content type, such as application/json`)
}

function checkBody({ length }: Uint8Array): void {
  const max = LIMITS.streamAppendBytesMax
  if (length <= max) return
  const message = `body bytes: ${length} is above the limit of ${max} (streamAppendBytesMax)`
  throw new MillraceError('RECORD_TOO_LARGE', message, {
    details: { limit: 'streamAppendBytesMax', size: length, max },
  })
}

function checkToken(what: string, text: string): void {
  const max = LIMITS.streamTokenBytesMax
  if (Buffer.byteLength(text) > max) throw invalid(`${what} is above ${max} bytes (streamTokenBytesMax)`)
  // A lone surrogate would not survive encoding as UTF-8.
  if (!text.isWellFormed()) throw invalid(`${what} contains half of a surrogate pair`)
}

function checkWhole(what: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0)
    throw invalid(`${what}: ${value} is no whole number from 0 to 2^53 - 1`)
}

function invalid(message: string): MillraceError {
  return new MillraceError('INVALID_ARGUMENT', message)
}
