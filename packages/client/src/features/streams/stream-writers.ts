/** A client's stream writers, one per stream with pending changes. Together they act as one idempotent producer. */

import { checkNumber, MillraceError } from '@millrace/record'
import { cancelled } from '../../base/cancellation.ts'
import { within } from '../../base/running-clock.ts'
import { withOutcome } from '../../base/with-outcome.ts'
import type { AppendBuffer } from '../../producer/append-buffer.ts'
import type { StreamChange } from './queued-changes.ts'
import type { StreamName } from './stream-calls.ts'
import { StreamWriter, type WriterContext } from './stream-writer.ts'

export class StreamWriters {
  readonly #context: WriterContext
  /** Writers by `topic/stream`. The key is unambiguous because topic names contain no slash. */
  readonly #writers = new Map<string, StreamWriter>()
  /** The producer id. Generated lazily, because edge runtimes provide no random numbers outside a request. */
  #producerId: string | undefined
  #epoch = 0n
  #refusal: MillraceError | undefined

  constructor(calls: WriterContext['calls'], buffer: AppendBuffer, appendTimeoutMs: number) {
    const nextProducer = () => {
      this.#producerId ??= btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(12))))
      return { producerId: this.#producerId, producerEpoch: this.#epoch++ }
    }
    this.#context = { calls, buffer, appendTimeoutMs, nextProducer }
  }

  /**
   * Queues an operation behind all earlier ones on its stream.
   * @returns the response to its call
   * @throws BUFFER_FULL, CANCELLED and SHUTTING_DOWN synchronously
   */
  add<Answer>(name: StreamName, change: StreamChange, signal: AbortSignal | undefined): Promise<Answer> {
    if (this.#refusal !== undefined) throw this.#refusal
    if (signal?.aborted) throw withOutcome(cancelled(signal), 'not_stored')
    const key = `${name.topic}/${name.stream}`
    const writer = this.#writers.get(key) ?? new StreamWriter(this.#context, name, () => this.#writers.delete(key))
    this.#writers.set(key, writer)
    return writer.add(change, signal) as Promise<Answer>
  }

  /**
   * Resolves when every earlier stream operation has succeeded or failed.
   * @param topic wait only for this topic's streams
   * @throws APPEND_TIMEOUT
   */
  async flush(timeoutMs: number | undefined, topic?: string): Promise<void> {
    const writers = [...this.#writers.values()].filter(({ name }) => topic === undefined || name.topic === topic)
    if (writers.length === 0) return
    if (timeoutMs !== undefined) checkNumber('timeoutMs', timeoutMs)
    const flushed = Promise.all(writers.map(writer => writer.flush()))
    const late = () =>
      new MillraceError('APPEND_TIMEOUT', `flush: appends to streams are still unacknowledged after ${timeoutMs} ms`)
    await (timeoutMs === undefined ? flushed : within(timeoutMs, flushed, late))
  }

  /** Rejects further stream operations. Already queued ones continue. */
  refuse(error: MillraceError): void {
    this.#refusal = error
  }

  /** Fails all pending stream operations, each with its own outcome. */
  close(error: MillraceError): void {
    for (const writer of this.#writers.values()) writer.close(error)
  }
}
