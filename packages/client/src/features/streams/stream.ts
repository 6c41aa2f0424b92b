/**
 * The public stream handle: a codec bound to a stream name. It owns at most a lease; in-flight calls belong to the
 * client.
 */

import type { AppendToStreamResponse, CreateStreamResponse, StreamDescription } from '@millrace/proto'
import { checkNumber, checkOptions, MillraceError, validateStreamName } from '@millrace/record'
import { Observable } from 'rxjs'
import { callSite, toCaller } from '../../base/caller-error.ts'
import { type Codec, text } from '../../base/codec.ts'
import { LatestMilestone } from '../../base/milestone.ts'
import type { Tracing } from '../../base/tracing.ts'
import type { CallOptions } from '../../cluster/topic-admin.ts'
import type { ReaderContext } from '../../reader/reader-context.ts'
import { rpcError } from '../../transport/rpc-error.ts'
import { checkEraseOptions, type EraseOptions, type EraseReply, eraseStream } from '../keys/erasure.ts'
import { HandleLease } from './handle-lease.ts'
import type { OtherChange, StreamHandle } from './queued-changes.ts'
import { type StreamCalls, type StreamName, unansweredError } from './stream-calls.ts'
import { type StreamItem, streamIdOf } from './stream-items.ts'
import type { StreamLeases } from './stream-leases.ts'
import {
  type CreatedStream,
  type CreateStreamOptions,
  checkedPosition,
  descriptionOf,
  END,
  type ForkStreamOptions,
  type ReadPlan,
  readPlan,
  type StreamEnd,
  type StreamObserveOptions,
  type StreamReadOptions,
  warnOfRetention,
  wireExpiry,
} from './stream-options.ts'
import { type StreamProgress, StreamRead } from './stream-read.ts'
import { encodeValue, formatOf } from './stream-values.ts'
import type { StreamWriters } from './stream-writers.ts'
import { SurrogateCarry } from './surrogate-carry.ts'

/** The parts of the client that a stream handle uses. */
export interface StreamContext {
  readonly reader: ReaderContext
  readonly calls: StreamCalls
  readonly writers: StreamWriters
  readonly leases: StreamLeases
  readonly tracing: Tracing | undefined
}

/**
 * A handle for one stream of a topic. The topic's codec determines the content type and how values are delimited:
 *
 * - With `json()`, each value is one message, even an array.
 * - With `text` and `bytes`, the stream is one continuous sequence, and readers may get it in different chunks than
 *   were appended. If a string ends in the middle of a surrogate pair, that half is stored with the next value.
 * - With any other codec, each value is stored by its own call and read as one item. HTTP readers get the bytes without
 *   boundaries.
 *
 * A handle binds to the first stream that one of its calls finds. Once that stream is deleted, `append`, `close`,
 * `fork` and `delete` fail with UNKNOWN_STREAM, even if a new stream has the same name. `create` rebinds the handle.
 * `describe` and new reads always look the stream up by name.
 *
 * `create`, `append`, `close`, `fork` and `delete` take effect in call order across all of a client's handles for the
 * stream; `fork` is ordered on the source. Each is retried for up to `appendTimeoutMs`. Any call may fail with
 * UNKNOWN_TOPIC, or with UNSUPPORTED if the topic lacks `keys` or a node is too old.
 */
export class Stream<T> {
  /** The name of the topic that stores the stream. */
  readonly topic: string
  /** The stream's name, which is unique within its topic. */
  readonly name: string
  readonly #context: StreamContext
  readonly #name: StreamName
  readonly #codec: Codec<T>
  readonly #handle: StreamHandle
  readonly #lease: HandleLease
  #carry = new SurrogateCarry()
  #disposals = 0

  /** Use `topic.stream(name)`. */
  constructor(context: StreamContext, name: StreamName, codec: Codec<T>) {
    validateStreamName(name.stream)
    this.topic = name.topic
    this.name = name.stream
    this.#context = context
    this.#name = name
    this.#codec = codec
    this.#lease = new HandleLease(context.leases)
    this.#handle = { ...formatOf(codec), streamId: undefined }
  }

  /**
   * Fires when the handle loses its lease: within about a second after another caller closes or deletes the stream, or
   * when the handle is disposed of or the client closed. Never fires without a lease.
   */
  get signal(): AbortSignal {
    return this.#lease.signal
  }

  /**
   * Creates an empty stream and binds the handle to it. Returns `created: false` if an open stream with the same
   * settings exists; with `leaseMs`, the existing stream may also be closed.
   *
   * @example
   * await using answer = chats.stream(name)
   * if ((await answer.create({ leaseMs: 10_000 })).created) await write(answer, answer.signal)
   * @throws MillraceError STREAM_CONFLICT
   */
  async create(options: CreateStreamOptions = {}): Promise<CreatedStream> {
    checkOptions('create()', options, ['ttlMs', 'expireTime', 'leaseMs', 'signal'])
    const { leaseMs } = options
    if (leaseMs !== undefined) checkNumber('leaseMs', leaseMs)
    const nonce = crypto.getRandomValues(new Uint8Array(16))
    const request = { ...this.#name, contentType: this.#handle.contentType, ...wireExpiry(options), leaseMs, nonce }
    this.#carry = new SurrogateCarry()
    const disposals = this.#disposals
    const send: OtherChange['send'] = async (streams, limits) => {
      const answer = await streams.createStream(request, limits)
      this.#handle.streamId = streamIdOf(descriptionOf(answer))
      return answer
    }
    const { info, isCreated: created } = await this.#change<CreateStreamResponse>({ type: 'create', send }, options)
    warnOfRetention(this.topic, info!)
    if (created && leaseMs !== undefined) {
      if (info!.leaseMs === undefined) {
        // An older node ignored `leaseMs`. Delete the stream, or it might never be closed and its name would stay
        // taken.
        await this.delete()
        throw new MillraceError('UNSUPPORTED', 'leaseMs needs feature level 17: upgrade all nodes')
      }
      this.#lease.take(this.#name, info!, leaseMs)
      this.#handle.hasLease = true
      if (disposals !== this.#disposals) await this[Symbol.asyncDispose]()
    }
    return { ...descriptionOf({ info }), created }
  }

  /**
   * Appends a value exactly once, even across reconnects and leader changes. Resolves when the value is durable on a
   * majority of replicas. Concurrent calls keep their order and are batched. If a queued append fails, all appends
   * behind it fail with outcome `not_stored`, so the stream has no gap.
   *
   * An unbound handle creates the stream if needed, so reuse one handle for a stream that others may delete. If an
   * unbound handle's first response is lost during a deletion, the value may be stored again in a new stream; call
   * `create()` first to prevent that.
   *
   * @example
   * for await (const text of answer) await chat.append({ text })
   * await chat.close()
   * @param options `signal` cancels only this value, with outcome `not_stored` if it was unsent and `unknown` otherwise
   * @throws MillraceError STREAM_CLOSED, UNKNOWN_STREAM, STREAM_GONE; STREAM_CONFLICT if the content type differs;
   * APPEND_TIMEOUT. `outcome` says whether the value may be stored. BUFFER_FULL, RECORD_TOO_LARGE and INVALID_ARGUMENT
   * reject immediately
   */
  async append(value: T, options: CallOptions = {}): Promise<StreamEnd> {
    checkOptions('append()', options, ['signal'])
    const rewind = this.#carry.mark()
    try {
      return await this.#append(this.#encode(value, false), false, options)
    } catch (error) {
      if (error instanceof MillraceError && error.outcome === 'not_stored') rewind()
      this.#lease.failed(error)
      throw error
    }
  }

  /**
   * Closes the stream after all earlier appends. Its readers end, and further appends fail. Without `last`, closing a
   * closed stream succeeds. Like `append`, it creates the stream if the handle is unbound.
   *
   * @param last a final value, stored atomically with the close
   * @throws MillraceError the errors of `append`; also STREAM_CLOSED if this handle's lease has expired
   */
  async close(last?: T, options: CallOptions = {}): Promise<StreamEnd> {
    checkOptions('close()', options, ['signal'])
    // Catch options passed as the first argument, which would otherwise be stored as a value.
    if (last instanceof Object && 'signal' in last && last.signal instanceof AbortSignal)
      throw new MillraceError('INVALID_ARGUMENT', 'option signal: close() takes it in its second argument')
    const value = last === undefined && !this.#carry.isEmpty ? ('' as T) : last
    const data = value === undefined ? undefined : this.#encode(value, true)
    return await this.#lease.until(this.#append(data, true, options))
  }

  /**
   * Deletes the stream; its readers fail. Its records stay in the topic until retention removes them, and its forks keep what
   * they have inherited.
   *
   * @throws MillraceError UNKNOWN_STREAM, STREAM_GONE
   */
  async delete(options: CallOptions = {}): Promise<void> {
    checkOptions('delete()', options, ['signal'])
    const send: OtherChange['send'] = async (streams, limits, isInDoubt) => {
      // Get the stream id through an empty append, which needs no read permission. With the id, a retry cannot delete a
      // newer stream.
      this.#handle.streamId ||= streamIdOf(await streams.appendToStream(this.#name, limits))
      const { streamId } = this.#handle
      await streams.deleteStream({ ...this.#name, streamId }, limits).catch((reason: unknown) => {
        const { code } = rpcError(reason, 'sent')
        if (!isInDoubt || (code !== 'UNKNOWN_STREAM' && code !== 'STREAM_GONE')) throw reason
      })
      return {}
    }
    await this.#lease.until(this.#change({ type: 'delete', send }, options))
  }

  /**
   * Erases every stream that has had this name, like `topic.erase`. Readers fail, and forks lose their inherited items.
   *
   * @throws MillraceError the errors of `topic.erase`
   */
  async erase(options: EraseOptions = {}): Promise<EraseReply> {
    checkEraseOptions(options)
    const { reader, writers } = this.#context
    const target = { topic: this.topic, key: new TextEncoder().encode(this.name) }
    const run = (closed: AbortSignal): Promise<EraseReply> => eraseStream(reader, target, options, closed)
    const change = { type: 'delete', handle: this.#handle, run } as const
    return await this.#lease.until(writers.add<EraseReply>(this.#name, change, options.signal))
  }

  /**
   * Describes the stream, including all acknowledged changes. Does not reset the `ttlMs` timer.
   *
   * @throws MillraceError UNKNOWN_STREAM, STREAM_GONE; the last error if no attempt succeeds within `connectTimeoutMs`
   */
  async describe(options: CallOptions = {}): Promise<StreamDescription> {
    checkOptions('describe()', options, ['signal'])
    const { reader, calls } = this.#context
    const answer = await calls
      .make(this.#name, {
        send: (streams, limits) => streams.describeStream(this.#name, limits),
        signals: [options.signal, reader.closed],
        deadline: reader.now() + reader.connectTimeoutMs,
        late: last => unansweredError(reader, last),
      })
      .catch(toCaller)
    const found = descriptionOf(answer)
    this.#handle.streamId ??= streamIdOf(found)
    return found
  }

  /**
   * Creates a stream in the same topic that starts with this stream's items and then continues independently. No data
   * is copied.
   *
   * @example
   * const retry = await chat.fork('chat/42/retry', { at: question.offset })
   * @throws MillraceError UNKNOWN_STREAM, STREAM_GONE; STREAM_CONFLICT if another stream has that name
   */
  async fork(name: string, options: ForkStreamOptions = {}): Promise<Stream<T>> {
    checkOptions('fork()', options, ['at', 'ttlMs', 'expireTime', 'signal'])
    const fork = new Stream(this.#context, { topic: this.topic, stream: name }, this.#codec)
    const { offset, subOffset } = checkedPosition('at', options.at ?? 'latest')
    const point = { source: this.name, offset: offset === END ? '' : offset, subOffset }
    const request = { ...fork.#name, ...wireExpiry(options) }
    const send: OtherChange['send'] = async (streams, limits) => {
      const sourceId = this.#handle.streamId ?? 0n
      const answer = await streams.createStream({ ...request, fork: { ...point, sourceId } }, limits)
      this.#handle.streamId ??= answer.sourceId
      fork.#handle.streamId = streamIdOf(descriptionOf(answer))
      warnOfRetention(this.topic, answer.info!)
      return answer
    }
    await this.#change({ type: 'fork', send }, options)
    return fork
  }

  /**
   * Reads the stream item by item. Resumes automatically after connection or node failures, without gaps or duplicates.
   * A live read waits for a stream that does not exist yet (see `waitMs`), and ends when the stream is closed. Leaving
   * the loop ends the read.
   *
   * @example
   * for await (const { value, offset } of chat.read({ from: saved, live: true })) show(value, offset)
   * @throws INVALID_ARGUMENT synchronously for invalid options. While iterating:
   * - UNKNOWN_STREAM or STREAM_GONE if the stream is missing, deleted or expired
   * - INVALID_ARGUMENT for an offset of another stream
   * - STREAM_ABANDONED after the last item, if the writer lost its lease
   * - UNDECODABLE, whose `details.offset` resumes after the bad value
   * - UNREACHABLE if the first connection fails
   * - CANCELLED, or SHUTTING_DOWN when the client is closed
   */
  read(options: StreamReadOptions = {}): AsyncIterableIterator<StreamItem<T>, undefined> & StreamProgress {
    checkOptions('read()', options, ['from', 'live', 'waitMs', 'signal'])
    return this.#read(readPlan(options))
  }

  /**
   * Like `read`, but returns a cold Observable and is live by default. Each subscription reads independently. It
   * completes when the stream is closed or, if live, when the client is closed. There is no backpressure, so use `read`
   * for slow asynchronous work.
   *
   * @throws INVALID_ARGUMENT synchronously
   */
  observe(options: StreamObserveOptions = {}): Observable<StreamItem<T>> & StreamProgress {
    checkOptions('observe()', options, ['from', 'live', 'waitMs'])
    const plan = readPlan({ ...options, live: options.live ?? true })
    const { closed } = this.#context.reader
    const fromCaller = callSite()
    const caughtUp = new LatestMilestone()
    const items = new Observable<StreamItem<T>>(subscriber => {
      const read = this.#read(plan)
      caughtUp.take().resolve(read.caughtUp)
      const deliver = async (): Promise<void> => {
        for await (const item of read) subscriber.next(item)
      }
      deliver().then(
        () => subscriber.complete(),
        error => (closed.aborted && plan.live ? subscriber.complete() : subscriber.error(fromCaller(error))),
      )
      return () => void read.return()
    })
    return Object.defineProperty(items, 'caughtUp', { get: () => caughtUp.promise }) as typeof items & StreamProgress
  }

  /** Closes the stream as abandoned, after all earlier appends, if the handle still holds its lease. Otherwise does nothing. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#disposals++
    const id = this.#lease.release(new MillraceError('CANCELLED', `the handle of stream ${this.name} was disposed of`))
    if (id === undefined) return
    const send: OtherChange['send'] = (streams, limits) =>
      streams.appendToStream({ ...this.#name, streamId: BigInt(id), abandons: true }, limits)
    try {
      await this.#change({ type: 'abandon', send }, {})
    } catch (error) {
      // The lease expires anyway, and throwing from disposal would hide the error that ended the writer.
      if (!(error instanceof MillraceError)) throw error
    }
  }

  #encode(value: T, isLast: boolean): Uint8Array {
    const isText = this.#codec === text && typeof value === 'string'
    return encodeValue(this.#codec, this.#handle.framing, isText ? (this.#carry.next(value, isLast) as T) : value)
  }

  #read(plan: ReadPlan): StreamRead<T> {
    const { reader, calls } = this.#context
    return new StreamRead({ reader, calls, name: this.#name, codec: this.#codec, handle: this.#handle }, plan)
  }

  async #append(data: Uint8Array | undefined, closes: boolean, { signal }: CallOptions): Promise<StreamEnd> {
    const { writers, tracing } = this.#context
    const change = { type: 'append', handle: this.#handle, data, closes } as const
    const send = (): Promise<AppendToStreamResponse> => writers.add(this.#name, change, signal)
    // Records of streams have no headers, so a trace ends with this span.
    const { offset, isAbandoned } = await (tracing && data
      ? tracing.send({ topic: this.topic, count: 1 }, send)
      : send())
    if (closes && isAbandoned && this.#lease.streamId === streamIdOf({ offset }))
      throw new MillraceError('STREAM_CLOSED', `stream ${this.name} is closed, because its lease has ended`, {
        details: { stream: this.name, offset },
      })
    return { offset }
  }

  #change<Answer>(change: Omit<OtherChange, 'handle'>, { signal }: CallOptions): Promise<Answer> {
    return this.#context.writers.add(this.#name, { ...change, handle: this.#handle }, signal)
  }
}
