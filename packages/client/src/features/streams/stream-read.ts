/**
 * Reads one stream. After a lost or silent connection, it resumes after the last chunk, without gaps or duplicates.
 * Pull-based: it prefetches only what fits in the connection's flow-control window.
 */

import type { ReadStreamResponse } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { backoffMs } from '../../base/backoff.ts'
import { toCaller } from '../../base/caller-error.ts'
import { abortWith, cancelled, sleep } from '../../base/cancellation.ts'
import type { Codec } from '../../base/codec.ts'
import { milestone } from '../../base/milestone.ts'
import { within } from '../../base/running-clock.ts'
import type { ReaderContext } from '../../reader/reader-context.ts'
import { RepairWait } from '../../reader/repair-wait.ts'
import { BACKOFF } from '../../reader/until-answered.ts'
import { isRenewal } from '../../transport/authorized-transport.ts'
import { isFromBroker, isTransient } from '../../transport/rpc-error.ts'
import type { StreamHandle } from './queued-changes.ts'
import {
  described,
  type StreamCalls,
  type StreamName,
  type StreamRoute,
  streamError,
  unansweredError,
} from './stream-calls.ts'
import { type StreamItem, StreamItems } from './stream-items.ts'
import { BEGINNING, END, type ReadPlan } from './stream-options.ts'

export interface StreamSource<T> {
  readonly reader: ReaderContext
  readonly calls: StreamCalls
  readonly name: StreamName
  readonly codec: Codec<T>
  readonly handle: StreamHandle
}

/** Maximum number of times that a stream read doubles its timeout for a silent node. */
const SILENCES_MAX = 3

/** The progress of a stream's reader. */
export interface StreamProgress {
  /**
   * Resolves the first time that the reader has handled all items up to the stream's current end. Rejects if the read
   * ends first.
   */
  readonly caughtUp: Promise<void>
}

export class StreamRead<T> implements AsyncIterableIterator<StreamItem<T>, undefined>, StreamProgress {
  readonly #source: StreamSource<T>
  readonly #plan: ReadPlan
  readonly #caughtUp = milestone()
  #items: StreamItems<T>
  /** How many items before the stream's end the read starts. Reset to 0 once a node has resolved that to an offset. */
  #last: number
  readonly #values: AsyncGenerator<StreamItem<T>, undefined>
  /** Fires when the read ends for any reason. */
  readonly #ended = new AbortController()
  readonly #repairs = new RepairWait()
  #isLeft = false
  /** Whether any node has reported whether the stream exists. */
  #wasAnswered = false
  /** Id of the stream being read. A read finds its stream by name and then stays bound to this id. */
  #streamId: bigint | undefined
  /** The previous attempt's error. More useful than that of a final attempt cut short by `connectTimeoutMs`. */
  #lastError: MillraceError | undefined
  /** Consecutive calls that returned no message. */
  #failures = 0
  /** Consecutive calls that timed out in silence. Each doubles the timeout, since the link may just be slow. */
  #silences = 0

  constructor(source: StreamSource<T>, plan: ReadPlan) {
    this.#source = source
    this.#plan = plan
    this.#last = plan.last
    this.#items = new StreamItems(source.name, source.codec, plan.from)
    this.#values = this.#read()
  }

  get caughtUp(): Promise<void> {
    return this.#caughtUp.promise
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  next(): Promise<IteratorResult<StreamItem<T>, undefined>> {
    return this.#values.next().catch(toCaller)
  }

  /** Ends the read, even while `next` is pending. */
  return(): Promise<IteratorResult<StreamItem<T>, undefined>> {
    this.#isLeft = true
    this.#ended.abort()
    this.#caughtUp.reject(cancelled(this.#ended.signal))
    return this.#values.return(undefined)
  }

  async *#read(): AsyncGenerator<StreamItem<T>, undefined> {
    const { closed, status } = this.#source.reader
    const { signal } = this.#ended
    const stop = abortWith(this.#ended, [closed, this.#plan.signal])
    try {
      for await (const { chunks, offset, isUpToDate, isClosed, isAbandoned } of this.#pages()) {
        for (const chunk of chunks) {
          for (const item of this.#items.of(chunk)) {
            if (signal.aborted) throw cancelled(signal)
            yield item
          }
        }
        this.#items.offset = offset
        if (isUpToDate) {
          this.#items.caughtUp()
          this.#caughtUp.resolve()
        }
        if (isAbandoned) throw abandoned(this.#source.name, offset)
        if (isClosed) this.#items.end()
      }
    } catch (error) {
      this.#caughtUp.reject(error)
      if (!this.#isLeft) throw error
    } finally {
      stop()
      status.remove(this)
    }
  }

  /** Yields the read's responses, reconnecting after failures. */
  async *#pages(): AsyncGenerator<ReadStreamResponse> {
    const { reader, calls, name } = this.#source
    const { signal } = this.#ended
    const startedAt = reader.now()
    for (;;) {
      if (signal.aborted) throw cancelled(signal)
      const route = calls.route(name)
      try {
        return yield* this.#call(route, startedAt)
      } catch (reason) {
        if (signal.aborted) throw cancelled(signal)
        this.#recover(reason, route, reader.now() - startedAt)
      }
      // The first retry after a lost connection has no backoff.
      if (++this.#failures > 1) await sleep(backoffMs(this.#failures - 1, Math.random(), BACKOFF), signal)
    }
  }

  /** Yields the responses of one `ReadStream` call. Returns only when the read is complete. */
  async *#call(route: StreamRoute, startedAt: number): AsyncGenerator<ReadStreamResponse> {
    const { reader, calls, name } = this.#source
    const { live } = this.#plan
    const { connection, release } = reader.connections.read(route.url)
    const call = new AbortController()
    const stop = abortWith(call, [this.#ended.signal])
    try {
      const request = { ...name, from: this.#items.offset, last: this.#last, live }
      const responses = connection.streams.readStream(request, { signal: call.signal })[Symbol.asyncIterator]()
      let idleMs = 0
      for (let isFirst = true; ; ) {
        const silenceMs = (calls.attemptTimeoutMs + 2 * idleMs) * 2 ** this.#silences
        const leftMs = this.#wasAnswered ? silenceMs : startedAt + reader.connectTimeoutMs - reader.now()
        const limitMs = Math.max(0, Math.min(silenceMs, leftMs))
        const { done, value: page } = await within(limitMs, responses.next(), () => {
          this.#silences = Math.min(this.#silences + 1, SILENCES_MAX)
          return new MillraceError('CONNECTION_LOST', `${route.url} has been silent for ${Math.ceil(limitMs)} ms`)
        })
        if (done) throw new MillraceError('CONNECTION_LOST', `${route.url} has ended the read`)
        this.#wasAnswered = true
        if (isFirst && !page.isSearching) {
          isFirst = false
          idleMs = page.idleMs
          this.#opened(route, page)
        }
        // A response without an offset is a heartbeat.
        if (page.offset === '') continue
        yield page
        if (page.isClosed || (page.isUpToDate && !live)) return
      }
    } finally {
      stop()
      call.abort()
      release()
    }
  }

  #opened(route: StreamRoute, { isLeader, streamId, start, skipped }: ReadStreamResponse): void {
    // Detect a replaced stream by its id. The offset alone is not enough: it stays valid in a new fork of the same
    // source.
    if (this.#streamId && streamId && streamId !== this.#streamId) throw this.#replaced()
    if (this.#last > 0) {
      if (start === '')
        throw new MillraceError('UNSUPPORTED', `from.last: ${route.url} has an earlier version`, {
          details: { option: 'from' },
        })
      this.#items = new StreamItems(this.#source.name, this.#source.codec, { offset: start, subOffset: skipped })
      this.#last = 0
    }
    this.#streamId ||= streamId
    this.#source.handle.streamId ??= streamId
    this.#failures = 0
    this.#silences = 0
    this.#source.calls.answered(route, isLeader)
    this.#source.reader.status.clear(this)
  }

  #replaced(cause?: MillraceError): MillraceError {
    const { name } = this.#source
    const message = `${described(name)} was deleted while it was read and another one has its name, or a restore has lost what was read last`
    return new MillraceError('UNKNOWN_STREAM', message, { cause, details: { ...name } })
  }

  /** Prepares a retry after a failed call, or throws if the error is permanent. */
  #recover(reason: unknown, route: StreamRoute, elapsedMs: number): void {
    const { reader, calls, name } = this.#source
    const error = streamError(reason, route)
    if (error.code === 'UNKNOWN_STREAM' && this.#streamId === undefined && elapsedMs < this.#plan.waitMs) {
      this.#wasAnswered = true
      // The stream does not exist yet, so all its future items are newer than this read.
      if (this.#items.offset === END) this.#items.offset = BEGINNING
      this.#last = 0
      this.#caughtUp.resolve()
      reader.status.clear(this)
      return
    }
    // The offset came from a node, so its rejection means that the stream was replaced.
    if (error.code === 'INVALID_ARGUMENT' && this.#streamId !== undefined && isFromBroker(reason))
      throw this.#replaced(error)
    if (!isTransient(error) || this.#repairs.isOver(error, reader)) throw error
    if (!this.#wasAnswered && elapsedMs >= reader.connectTimeoutMs)
      throw unansweredError(reader, this.#lastError ?? error)
    this.#lastError = error
    calls.failed(route, reason)
    if (!isRenewal(error))
      reader.status.report(this, { state: 'reconnecting', what: `read of ${described(name)}`, reason: error.message })
  }
}

function abandoned(name: StreamName, offset: string): MillraceError {
  const message = `${described(name)} is incomplete: its writer lost its lease before closing it`
  return new MillraceError('STREAM_ABANDONED', message, { details: { ...name, offset } })
}
