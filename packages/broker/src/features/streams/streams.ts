/**
 * Streams as every node offers them, to HTTP and to the services. Callers check permissions; everything else is checked here.
 * Implemented in node-streams.ts.
 *
 * Offsets are those of the Durable Streams protocol: texts that only nodes understand. Every call sees all that was acknowledged
 * before it, waits some seconds for a leader, and may fail as appends and reads by key do.
 */
import type { TopicInfo } from '@millrace/topics'
import type { Allowance } from '../../access/allowance.ts'

/** Comes from {@link Streams.find}. */
export interface StreamRef {
  readonly topic: TopicInfo
  readonly name: string
  readonly partition: number
}

export interface StreamInfo {
  /** Differs from that of an earlier stream with the same name. */
  readonly id: number
  readonly contentType: string
  /** Its end. */
  readonly offset: string
  readonly isClosed: boolean
  /** It is closed because its lease has ended. */
  readonly isAbandoned: boolean
  readonly leaseMs: number | undefined
  /** The size of its own data. Undefined for streams from before feature level 17. */
  readonly bytes: number | undefined
  readonly ttlSeconds: number | undefined
  /** All times are milliseconds since 1970. */
  readonly expireTimeMs: number | undefined
  readonly createTimeMs: number
  /** Of its newest record. */
  readonly updateTimeMs: number
  /** The stream that it was forked from, until retention removes the record that created it. */
  readonly source: string | undefined
}

export interface ForkPoint {
  /** A stream of the same topic. */
  readonly source: string
  /** As `streamId` of {@link StreamAppend}. */
  readonly sourceId?: number | undefined
  /** Default: its end. */
  readonly offset?: string | undefined
  /** So many more messages of the append behind `offset`, or bytes where the stream is not JSON. */
  readonly subOffset?: number | undefined
}

export interface NewStream {
  /** Default: that of the source, or application/octet-stream. */
  readonly contentType?: string | undefined
  /** Not together with `expireTimeMs`. A fork with neither has those of its source. */
  readonly ttlSeconds?: number | undefined
  readonly expireTimeMs?: number | undefined
  readonly isClosed?: boolean | undefined
  /** As in {@link StreamAppend}, but it may be an empty array. */
  readonly body?: Uint8Array | undefined
  readonly fork?: ForkPoint | undefined
  /** These two are as in `CreateStreamRequest`. */
  readonly leaseMs?: number | undefined
  readonly nonce?: Uint8Array | undefined
}

export interface CreatedStream {
  readonly info: StreamInfo
  readonly isCreated: boolean
  /** The id of the source, if this call has made a fork of it. */
  readonly sourceId?: number | undefined
}

export interface StreamAppend {
  /** The call fails with UNKNOWN_STREAM if another stream has the name now. Default: any stream of that name. */
  readonly streamId?: number | undefined
  /** Needed unless the body is empty. */
  readonly contentType?: string | undefined
  /** In a JSON stream: one message, or an array of messages. Empty only with `closes`. */
  readonly body: Uint8Array
  readonly closes?: boolean | undefined
  readonly producer?: { readonly id: string; readonly epoch: number; readonly sequence: number } | undefined
  /** `Stream-Seq`: must be above that of every earlier append to the stream. */
  readonly order?: string | undefined
}

export interface AppendedToStream {
  /** The end of the stream. */
  readonly offset: string
  readonly isClosed: boolean
  readonly isAbandoned: boolean
  /** Nothing was stored: the producer had sent this number before, or the stream was closed already. */
  readonly isDuplicate: boolean
  /** The highest number that the stream has of the producer; undefined without one. */
  readonly producerSequence: number | undefined
}

export interface StreamChunk {
  /** One message of a JSON stream, as it was sent, or some bytes of another stream. */
  readonly data: Uint8Array
  /** `data` is a JSON array of several messages, without space around its brackets. */
  readonly isPacked: boolean
  /** Where to go on behind it. */
  readonly offset: string
  readonly timestamp: number
}

export interface StreamPage {
  /** Of the stream; see {@link StreamInfo}. */
  readonly id: number
  readonly contentType: string
  readonly chunks: readonly StreamChunk[]
  /** Where to go on. */
  readonly offset: string
  /** `offset` is the end of the stream. */
  readonly isUpToDate: boolean
  /** Up to date, and nothing more will come. */
  readonly isClosed: boolean
  /** With `isClosed`: the lease of the stream has ended. */
  readonly isAbandoned?: boolean
}

export interface LastItems {
  /** The offset at which the read begins. */
  readonly start: string
  /** The first chunk has so many messages more than were asked for. */
  readonly skipped: number
}

export interface FollowOptions {
  /** Where its pages are counted, until the next one is asked for. */
  readonly held: Allowance
  /** After so long without news, `next` returns a page without chunks. Exact to a quarter of a second. */
  readonly idleMs: number
}

/** A live read. It has no timer and no connection of its own. */
export interface StreamFollower {
  /**
   * The first page comes at once, also without chunks. Only one call at a time.
   *
   * @returns undefined after a page with `isClosed`, and after `close`
   * @throws MillraceError as {@link Streams.read}, also when the stream is deleted or expires; SHUTTING_DOWN
   */
  next(): Promise<StreamPage | undefined>
  /** Must be called in the end, and when the reader has gone. Ends a `next` that waits. May be called more than once. */
  close(): void
}

export interface Streams {
  /** @throws MillraceError INVALID_NAME, UNKNOWN_TOPIC; UNSUPPORTED without `keys`, or below the feature level */
  find(topic: string, name: string): Promise<StreamRef>

  /**
   * Succeeds also if the stream exists with the same settings; the body is ignored then.
   *
   * @throws MillraceError STREAM_CONFLICT (also for a deleted source, or one of another content type); UNKNOWN_STREAM for a
   *   source; STREAM_GONE if retention has removed its beginning; INVALID_ARGUMENT; RECORD_TOO_LARGE
   */
  create(stream: StreamRef, request: NewStream): Promise<CreatedStream>

  /**
   * @throws MillraceError UNKNOWN_STREAM, STREAM_GONE; STREAM_CLOSED with the detail `offset`; STREAM_CONFLICT; PRODUCER_FENCED
   *   with the detail `epoch`; PRODUCER_SEQUENCE_GAP with the details `expected` and `received`; INVALID_ARGUMENT;
   *   RECORD_TOO_LARGE
   */
  append(stream: StreamRef, request: StreamAppend): Promise<AppendedToStream>

  /** @throws MillraceError UNKNOWN_STREAM, STREAM_GONE */
  delete(stream: StreamRef, streamId?: number): Promise<void>

  /** Closes the stream as abandoned if it is open and has a lease. @throws MillraceError UNKNOWN_STREAM, STREAM_GONE */
  abandon(stream: StreamRef, streamId: number): Promise<StreamInfo>

  /** Renews leases in one partition. @returns the ids that have none */
  renew(topic: TopicInfo, partition: number, ids: Uint8Array): Promise<readonly number[]>

  /** Does not count as a use. @throws MillraceError UNKNOWN_STREAM, STREAM_GONE */
  describe(stream: StreamRef, streamId?: number): Promise<StreamInfo>

  /** Yields between the steps of a long search. @throws MillraceError as `describe`; UNSUPPORTED */
  findLast(stream: StreamRef, count: number): AsyncGenerator<void, LastItems>

  /**
   * One page. It has a chunk unless it is up to date.
   *
   * @param from an offset of the stream, `-1` for its beginning, or `now`
   * @param bytesMax of its chunks; one more chunk may come
   * @param isStrict as in `PageLimit`, for a caller that has reserved memory for the page
   * @throws MillraceError UNKNOWN_STREAM, STREAM_GONE; INVALID_ARGUMENT for an offset that is none of this stream
   */
  read(stream: StreamRef, from: string, bytesMax: number, isStrict?: boolean): Promise<StreamPage>

  /**
   * Counts as an open read of the node until it is closed.
   *
   * @throws MillraceError THROTTLED
   */
  follow(stream: StreamRef, from: string, options: FollowOptions): StreamFollower
}
