/**
 * The stream API that every node offers to HTTP routes and RPC services. Callers check permissions; everything else is
 * checked here. Implemented in node-streams.ts.
 *
 * Offsets are the opaque strings of the Durable Streams protocol. Every call is linearizable, waits a few seconds for a
 * leader, and may fail like appends and reads by key.
 */
import type { TopicInfo } from '@millrace/topics'
import type { Allowance } from '../../access/allowance.ts'

/** A stream name resolved to its topic and partition by {@link Streams.find}. */
export interface StreamRef {
  readonly topic: TopicInfo
  readonly name: string
  readonly partition: number
}

export interface StreamInfo {
  /** Distinguishes the stream from earlier streams with the same name. */
  readonly id: number
  readonly contentType: string
  /** The stream's end offset. */
  readonly offset: string
  readonly isClosed: boolean
  /** Whether the stream was closed because its writer's lease ended. */
  readonly isAbandoned: boolean
  readonly leaseMs: number | undefined
  /** Size of the stream's data, excluding inherited data. Undefined for streams created before feature level 17. */
  readonly bytes: number | undefined
  readonly ttlSeconds: number | undefined
  /** When the stream expires. This and the stream's other times are milliseconds since 1970. */
  readonly expireTimeMs: number | undefined
  readonly createTimeMs: number
  /** Timestamp of the stream's newest record. */
  readonly updateTimeMs: number
  /** The stream that this one was forked from. Unknown once retention has removed the fork's creation record. */
  readonly source: string | undefined
}

export interface ForkPoint {
  /** Name of the stream to fork, in the same topic. */
  readonly source: string
  /** Expected id of the source stream. Default: any stream of that name. */
  readonly sourceId?: number | undefined
  /** Offset at which to fork. Default: the end of the source. */
  readonly offset?: string | undefined
  /** Additional messages (bytes, for a non-JSON stream) to inherit from the append that follows `offset`. */
  readonly subOffset?: number | undefined
}

export interface NewStream {
  /** The stream's content type. Default: that of the source for a fork, otherwise application/octet-stream. */
  readonly contentType?: string | undefined
  /** Time to live; mutually exclusive with `expireTimeMs`. A fork with neither inherits its source's expiry. */
  readonly ttlSeconds?: number | undefined
  readonly expireTimeMs?: number | undefined
  readonly isClosed?: boolean | undefined
  /** Initial content, in the format of an append's body. An empty JSON array is allowed. */
  readonly body?: Uint8Array | undefined
  readonly fork?: ForkPoint | undefined
  /** The writer's lease and the idempotency nonce; see `CreateStreamRequest`. */
  readonly leaseMs?: number | undefined
  readonly nonce?: Uint8Array | undefined
}

export interface CreatedStream {
  readonly info: StreamInfo
  readonly isCreated: boolean
  /** Id of the source stream, if this call created a fork. */
  readonly sourceId?: number | undefined
}

export interface StreamAppend {
  /** Expected stream id; a mismatch fails with UNKNOWN_STREAM. Default: any stream of that name. */
  readonly streamId?: number | undefined
  /** The body's content type. Required unless the body is empty. */
  readonly contentType?: string | undefined
  /**
   * The data to append; in a JSON stream, one message or an array of messages. May be empty only if the append closes
   * the stream.
   */
  readonly body: Uint8Array
  readonly closes?: boolean | undefined
  readonly producer?: { readonly id: string; readonly epoch: number; readonly sequence: number } | undefined
  /** The `Stream-Seq` header, which must be greater than in every earlier append to the stream. */
  readonly order?: string | undefined
}

export interface AppendedToStream {
  /** The stream's end offset after the append. */
  readonly offset: string
  readonly isClosed: boolean
  readonly isAbandoned: boolean
  /**
   * Whether nothing was stored, because the producer's sequence number was a duplicate or the stream was already
   * closed.
   */
  readonly isDuplicate: boolean
  /** The producer's highest stored sequence number. Undefined for an append without a producer. */
  readonly producerSequence: number | undefined
}

export interface StreamChunk {
  /** One message of a JSON stream as it was sent, or raw bytes of a non-JSON stream. */
  readonly data: Uint8Array
  /** Whether the chunk's data is a JSON array of several messages, without space around its brackets. */
  readonly isPacked: boolean
  /** The offset at which to resume after this chunk. */
  readonly offset: string
  readonly timestamp: number
}

export interface StreamPage {
  /** The stream's id. */
  readonly id: number
  readonly contentType: string
  readonly chunks: readonly StreamChunk[]
  /** The stream offset at which the next read starts. */
  readonly offset: string
  /** Whether this page of chunks reaches the current end of the stream. */
  readonly isUpToDate: boolean
  /** Whether this page of chunks reaches the end of a closed stream. */
  readonly isClosed: boolean
  /** Set with `isClosed` if the stream was closed because its writer's lease ended. */
  readonly isAbandoned?: boolean
}

export interface LastItems {
  /** The offset at which the read begins. */
  readonly start: string
  /** JSON messages at the start of the first chunk that precede the requested last N, and that the reader must skip. */
  readonly skipped: number
}

export interface FollowOptions {
  /** Memory budget that returned chunks are charged to until the reader requests more. */
  readonly held: Allowance
  /** Idle time after which a live stream read returns no chunks, as a heartbeat. Accurate to 250 ms. */
  readonly idleMs: number
}

/** A live read of a stream. It has no timer and no connection of its own. */
export interface StreamFollower {
  /**
   * Returns the stream's next page of chunks; the first one immediately, even if empty. Calls must not overlap.
   *
   * @returns undefined after a page with `isClosed`, and after `close`
   * @throws MillraceError SHUTTING_DOWN and the errors of {@link Streams.read}, including when the stream is deleted or
   * expires
   */
  next(): Promise<StreamPage | undefined>
  /** Ends the read and any pending `next`. Must always be called, also when the reader disconnects. Idempotent. */
  close(): void
}

export interface Streams {
  /**
   * Resolves a stream name to its topic and partition.
   * @throws MillraceError INVALID_NAME, UNKNOWN_TOPIC; UNSUPPORTED without the topic setting `keys`, or below the
   * feature level of streams
   */
  find(topic: string, name: string): Promise<StreamRef>

  /**
   * Creates a stream. If it exists with the same settings, succeeds and ignores the body.
   *
   * @throws MillraceError STREAM_CONFLICT (also for a source that is deleted or has another content type);
   * UNKNOWN_STREAM for a missing source; STREAM_GONE if retention has removed the source's start; INVALID_ARGUMENT;
   * RECORD_TOO_LARGE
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

  /**
   * Renews stream leases in one partition.
   * @returns the ids of the streams that have no lease
   */
  renew(topic: TopicInfo, partition: number, ids: Uint8Array): Promise<readonly number[]>

  /**
   * Describes a stream without refreshing its TTL.
   * @throws MillraceError UNKNOWN_STREAM, STREAM_GONE
   */
  describe(stream: StreamRef, streamId?: number): Promise<StreamInfo>

  /**
   * Finds where a stream's last `count` chunks or JSON messages start, yielding periodically.
   * @throws MillraceError UNKNOWN_STREAM, STREAM_GONE, UNSUPPORTED
   */
  findLast(stream: StreamRef, count: number): AsyncGenerator<void, LastItems>

  /**
   * Reads a stream's next chunks: at least one, unless the reader is up to date.
   *
   * @param from a stream offset, `-1` for the beginning, or `now`
   * @param bytesMax size limit, which one chunk may exceed
   * @param isStrict never exceed `bytesMax` (see `PageLimit`), for callers that have reserved the memory
   * @throws MillraceError UNKNOWN_STREAM, STREAM_GONE; INVALID_ARGUMENT for an offset of another stream
   */
  read(stream: StreamRef, from: string, bytesMax: number, isStrict?: boolean): Promise<StreamPage>

  /**
   * Opens a live read, which counts towards the node's read limit until closed.
   *
   * @throws MillraceError THROTTLED
   */
  follow(stream: StreamRef, from: string, options: FollowOptions): StreamFollower
}
