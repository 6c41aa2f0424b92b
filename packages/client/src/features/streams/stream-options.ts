/** Options and results of stream calls, and their conversion to protocol messages. */

import { type CreateStreamRequest, type StreamDescription, type StreamInfo, streamDescription } from '@millrace/proto'
import { checkNumber, MillraceError } from '@millrace/record'
import { warnOnce } from '../../base/warning.ts'
import type { CallOptions } from '../../cluster/topic-admin.ts'
import { positionOf, type StreamPosition } from './stream-items.ts'

/** Options of `stream.create()`. By default a stream does not expire and has no lease. */
export interface CreateStreamOptions extends CallOptions {
  /** The stream expires after this long without a read or write. Rounded up to whole seconds. */
  readonly ttlMs?: number | undefined
  /**
   * The stream expires at this time, given as a `Date` or in milliseconds since 1970. Cannot be combined with `ttlMs`.
   */
  readonly expireTime?: number | Date | undefined
  /**
   * If this call creates the stream, the handle holds a lease that the client renews automatically. After this long
   * without a renewal, the cluster closes the stream as abandoned. At least 1,000; choose more than the process's
   * longest pause. Needs feature level 17.
   */
  readonly leaseMs?: number | undefined
}

/** The result of `stream.create()`. */
export interface CreatedStream extends StreamDescription {
  /** Whether this call created the stream. True for only one of several concurrent callers. */
  readonly created: boolean
}

/** Options of `stream.fork()`. Without `ttlMs` or `expireTime`, the fork inherits its source's expiry. */
export interface ForkStreamOptions extends Omit<CreateStreamOptions, 'leaseMs'> {
  /**
   * The fork inherits everything before this offset; pass the `offset` of the last item to keep. Default `latest`
   * (everything).
   */
  readonly at?: StreamFrom | undefined
}

/** A position in a stream: its start, its current end, or an offset from an item, `append` or `describe`. */
export type StreamFrom = 'earliest' | 'latest' | (string & {})

/** Options of `stream.observe()`. */
export interface StreamObserveOptions {
  /**
   * Where to start. Default `earliest`. `{ last: n }` starts n items before the end (at most 10,000; needs feature
   * level 17).
   */
  readonly from?: StreamFrom | { readonly last: number } | undefined
  /**
   * Whether to keep reading until the stream is closed, instead of ending when caught up. Default: false for `read`,
   * true for `observe`.
   */
  readonly live?: boolean | undefined
  /**
   * How long to wait for a stream that does not exist yet, before UNKNOWN_STREAM. Default: without limit for a live read from
   * `earliest`, `latest` or `last`, otherwise 0. A stream that was deleted or has expired looks like one that does not exist yet.
   */
  readonly waitMs?: number | undefined
}

/** Options of `stream.read()`. */
export interface StreamReadOptions extends StreamObserveOptions {
  /** Ends the read with CANCELLED. */
  readonly signal?: AbortSignal | undefined
}

/** The result of appending to a stream or closing it. */
export interface StreamEnd {
  /** An offset after the appended value. It may also be after later values that were appended concurrently. */
  readonly offset: string
}

/** The options of a read, checked and with their defaults. */
export interface ReadPlan {
  readonly from: StreamPosition
  /** If positive, the read starts this many items before the end instead of at `from`. */
  readonly last: number
  readonly live: boolean
  readonly waitMs: number
  readonly signal: AbortSignal | undefined
}

/** Wire offsets for the start and the current end of a stream. */
export const BEGINNING = '-1'
export const END = 'now'

export function readPlan({ from = 'earliest', live = false, waitMs, signal }: StreamReadOptions): ReadPlan {
  if (typeof live !== 'boolean') throw new MillraceError('INVALID_ARGUMENT', `live: ${live} is neither true nor false`)
  const isLast = typeof from === 'object' && from !== null
  const position = checkedPosition('from', isLast ? 'earliest' : from)
  const waits = live && (position.offset === BEGINNING || position.offset === END) && position.subOffset === 0
  return {
    from: position,
    last: isLast ? checkNumber('streamLast', from.last, 'from.last') : 0,
    live,
    waitMs: checkNumber('timeoutMs', waitMs ?? (waits ? Number.POSITIVE_INFINITY : 0), 'waitMs'),
    signal,
  }
}

export function checkedPosition(option: string, from: StreamFrom): StreamPosition {
  if (typeof from === 'string' && from !== '')
    return positionOf(from === 'earliest' ? BEGINNING : from === 'latest' ? END : from)
  throw new MillraceError(
    'INVALID_ARGUMENT',
    `${option}: takes 'earliest', 'latest' or an offset of the stream, which is a text`,
  )
}

export function wireExpiry({
  ttlMs,
  expireTime,
}: CreateStreamOptions): Partial<Pick<CreateStreamRequest, 'ttlSeconds' | 'expireTime'>> {
  if (expireTime === undefined)
    return ttlMs === undefined ? {} : { ttlSeconds: BigInt(Math.ceil(checkNumber('time', ttlMs, 'ttlMs') / 1_000)) }
  if (ttlMs !== undefined) throw new MillraceError('INVALID_ARGUMENT', 'give either ttlMs or expireTime, not both')
  return {
    expireTime: BigInt(
      checkNumber('time', expireTime instanceof Date ? expireTime.getTime() : expireTime, 'expireTime'),
    ),
  }
}

export function descriptionOf({ info }: { readonly info?: StreamInfo | undefined }): StreamDescription {
  if (info === undefined) throw new MillraceError('INTERNAL', 'the broker returned no stream description')
  return streamDescription(info)
}

export function warnOfRetention(topic: string, { retentionMs, ttlSeconds, expireTime, createTime }: StreamInfo): void {
  const lifeMs = expireTime === undefined ? (ttlSeconds ?? 0n) * 1_000n : expireTime - createTime
  if (retentionMs > 0n && lifeMs > retentionMs)
    warnOnce(
      `streams of ${topic} lose their records before they expire: raise the topic's retentionMs (${retentionMs})`,
    )
}
