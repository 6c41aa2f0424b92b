/**
 * Sends one client's changes to one stream in call order, across all handles. One call is in flight at a time, and
 * appends queued meanwhile share the next call. A writer exists only while it has work.
 *
 * Exactly once: the client is one producer, and each call is sequence 0 of a new, higher epoch. A retry is therefore
 * recognised as a duplicate, and an abandoned call that arrives late is fenced by any later call. No call depends on
 * the outcome of the previous one, so no state is kept between calls and a rejection leaves no sequence gap.
 *
 * No missing data: when an append or creation fails, the appends queued behind it fail too, except:
 * - writes to a new stream of the same name, if the failed handle's stream is deleted or about to be;
 * - writes of other handles that already know their stream's id, if a creation failed;
 * - another handle's close, if a writer with a stream lease failed.
 */

import { MillraceError } from '@millrace/record'
import { queueMicrotask } from '@millrace/record/real-timers'
import { toCaller } from '../../base/caller-error.ts'
import { cancelled } from '../../base/cancellation.ts'
import { runningMs } from '../../base/running-clock.ts'
import { withOutcome } from '../../base/with-outcome.ts'
import type { AppendBuffer } from '../../producer/append-buffer.ts'
import { RECORD_OVERHEAD_BYTES } from '../../producer/append-input.ts'
import { rpcError } from '../../transport/rpc-error.ts'
import { type AppendChange, type StreamChange, sharedCount, stops } from './queued-changes.ts'
import { described, type StreamCall, type StreamCalls, type StreamName } from './stream-calls.ts'
import { streamIdOf } from './stream-items.ts'
import type { StreamEnd } from './stream-options.ts'
import { bodyOf } from './stream-values.ts'

/** State shared by all stream writers of a client. */
export interface WriterContext {
  readonly calls: Pick<StreamCalls, 'make'>
  readonly buffer: AppendBuffer
  readonly appendTimeoutMs: number
  /** Returns the client's producer id with a new, higher epoch. */
  readonly nextProducer: () => { readonly producerId: string; readonly producerEpoch: bigint }
}

interface Waiter {
  readonly change: StreamChange
  /** Bytes reserved in the append buffer. */
  readonly bytes: number
  readonly deadline: number
  /** Settles the caller's promise. Later calls are ignored. */
  readonly settle: (result: Result) => void
}

type Result = { readonly answer: unknown } | { readonly error: MillraceError }

export class StreamWriter {
  readonly name: StreamName
  readonly #context: WriterContext
  readonly #onIdle: () => void
  /** Unsent appends and other stream operations, in call order. */
  readonly #waiting = new Set<Waiter>()
  readonly #closed = new AbortController()
  #sent: readonly Waiter[] = []
  /** Pending `flush` calls, keyed by the stream operations that each still waits for. */
  readonly #flushes = new Map<Set<Waiter>, () => void>()

  /** @param onIdle called once, when all stream operations have ended; the writer must not be used afterwards */
  constructor(context: WriterContext, name: StreamName, onIdle: () => void) {
    this.name = name
    this.#context = context
    this.#onIdle = onIdle
    // Defer by a microtask, so that synchronous appends share the first call.
    queueMicrotask(() => void this.#run())
  }

  /**
   * Queues a stream operation.
   * @returns the response to its call
   * @throws BUFFER_FULL synchronously
   */
  add(change: StreamChange, signal: AbortSignal | undefined): Promise<unknown> {
    const { buffer, appendTimeoutMs } = this.#context
    const data = change.type === 'append' ? change.data : undefined
    // Each UTF-16 code unit of the stream name takes at most three bytes in UTF-8.
    const bytes = data === undefined ? 0 : data.length + 3 * this.name.stream.length + RECORD_OVERHEAD_BYTES
    if (bytes > 0) buffer.check(bytes)
    buffer.take(bytes)
    const { promise, resolve } = Promise.withResolvers<unknown>()
    let isSettled = false
    const settle = (result: Result): void => {
      if (isSettled) return
      isSettled = true
      signal?.removeEventListener('abort', abort)
      resolve('error' in result ? toCaller(result.error) : result.answer)
    }
    const waiter = { change, bytes, deadline: runningMs() + appendTimeoutMs, settle }
    const abort = (): void => {
      if (this.#waiting.delete(waiter)) this.#finish(waiter, { error: withOutcome(cancelled(signal!), 'not_stored') })
      // Do not abort the in-flight call: other stream operations may share it, and later ones must not overtake it.
      else settle({ error: withOutcome(cancelled(signal!), 'unknown') })
    }
    signal?.addEventListener('abort', abort, { once: true })
    this.#waiting.add(waiter)
    return promise
  }

  /** Resolves when every earlier operation on the stream has succeeded or failed. */
  flush(): Promise<void> {
    const open = new Set([...this.#sent, ...this.#waiting])
    return open.size === 0 ? Promise.resolve() : new Promise(resolve => this.#flushes.set(open, resolve))
  }

  /** Fails all pending operations on the stream. */
  close(error: MillraceError): void {
    this.#failWaiting(error, () => true)
    this.#closed.abort(error)
  }

  async #run(): Promise<void> {
    while (this.#waiting.size > 0) {
      const count = sharedCount(this.#waiting)
      const sent: Waiter[] = []
      for (const waiter of this.#waiting) {
        this.#waiting.delete(waiter)
        if (sent.push(waiter) === count) break
      }
      this.#sent = sent
      const result = await this.#send(sent).then(
        (answer): Result => ({ answer }),
        (reason: unknown) => ({ error: rpcError(reason, 'sent') }),
      )
      this.#sent = []
      for (const waiter of sent) this.#finish(waiter, result)
      if ('error' in result) this.#failBehind(sent[0]!.change, result.error)
    }
    this.#onIdle()
  }

  async #send(waiters: readonly Waiter[]): Promise<unknown> {
    const { calls, appendTimeoutMs } = this.#context
    const { change, deadline } = waiters[0]!
    if ('run' in change) return await change.run(this.#closed.signal)
    const appends = waiters.flatMap(waiter => (waiter.change.type === 'append' ? [waiter.change] : []))
    const answer = await calls.make(this.name, {
      send: change.type === 'append' ? this.#appendCall(appends) : change.send,
      signals: [this.#closed.signal],
      deadline,
      late: cause => {
        const message = `${described(this.name)}: no acknowledgement within appendTimeoutMs (${appendTimeoutMs})`
        return new MillraceError('APPEND_TIMEOUT', cause ? `${message}: ${cause.message}` : message, { cause })
      },
    })
    for (const { handle } of appends) handle.streamId ||= streamIdOf(answer as StreamEnd)
    return answer
  }

  #appendCall(appends: readonly AppendChange[]): StreamCall<unknown>['send'] {
    const { handle } = appends[0]!
    const request = {
      ...this.name,
      ...this.#context.nextProducer(),
      contentType: handle.contentType,
      body: bodyOf(
        handle.framing,
        appends.flatMap(({ data }) => data ?? []),
      ),
      closes: appends.at(-1)!.closes,
    }
    return (streams, limits) =>
      streams
        .appendToStream({ ...request, creates: handle.streamId === undefined, streamId: handle.streamId ?? 0n }, limits)
        .catch((reason: unknown) => {
          // Stop retrying DISK_FULL if another handle is waiting to close or delete the stream, which a full disk still
          // allows.
          const { code, message, details } = rpcError(reason, 'sent')
          if (code !== 'DISK_FULL' || ![...this.#waiting].some(({ change }) => stops(change, handle))) throw reason
          throw new MillraceError(code, message, { details, retryable: false, cause: reason })
        })
  }

  #failBehind(failed: StreamChange, error: MillraceError): void {
    let isBehindDeletion = false
    this.#failWaiting(earlierFailure(error), ({ change }) => {
      isBehindDeletion ||= change.type === 'delete'
      if (change.type !== 'append' || stops(change, failed.handle)) return false
      if (failed.type === 'create') return change.handle === failed.handle || change.handle.streamId === undefined
      if (failed.type !== 'append') return false
      if (isBehindDeletion) return change.handle === failed.handle
      return error.code !== 'UNKNOWN_STREAM' || change.handle.streamId === failed.handle.streamId
    })
  }

  #failWaiting(error: MillraceError, isMeant: (waiter: Waiter) => boolean): void {
    for (const waiter of this.#waiting)
      if (isMeant(waiter) && this.#waiting.delete(waiter)) this.#finish(waiter, { error })
  }

  #finish(waiter: Waiter, result: Result): void {
    this.#context.buffer.give(waiter.bytes)
    waiter.settle(result)
    for (const [open, resolve] of this.#flushes) {
      if (!open.delete(waiter) || open.size > 0) continue
      this.#flushes.delete(open)
      resolve()
    }
  }
}

/** Creates the error for appends queued behind a failed stream operation. */
function earlierFailure(cause: MillraceError): MillraceError {
  const { code, message, details, retryable } = cause
  const options = { outcome: 'not_stored', details, retryable, cause } as const
  return new MillraceError(code, `not sent, since an earlier call for this stream has failed: ${message}`, options)
}
