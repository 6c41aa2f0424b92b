/**
 * Reads one partition through a stream of its own: finds its leader, and after a loss opens another stream where its
 * cursor stands. Pull only: the stream is read when a caller wants the next batch, and until then HTTP/2 stops the broker.
 */

import { Format } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { cancelled } from '../base/cancellation.ts'
import { isRenewal } from '../transport/authorized-transport.ts'
import { CLIENT_HELLO } from '../transport/connection.ts'
import { rpcError } from '../transport/rpc-error.ts'
import type { PartitionBatch, PartitionCursor } from './partition-cursor.ts'
import { wirePosition } from './read-position.ts'
import type { ReaderContext, StreamOptions } from './reader-context.ts'
import { StreamRetry } from './stream-retry.ts'

export class PartitionReader {
  readonly #context: ReaderContext
  readonly #options: StreamOptions
  readonly #cursor: PartitionCursor
  readonly #retry: StreamRetry

  constructor(context: ReaderContext, options: StreamOptions, cursor: PartitionCursor) {
    this.#context = context
    this.#options = options
    this.#cursor = cursor
    this.#retry = new StreamRetry(context, options)
  }

  /**
   * Batches, until the end, the signal, or an error that trying again does not help.
   *
   * @throws CANCELLED when the signal fires; OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, UNREACHABLE and other terminal errors
   */
  async *batches(): AsyncGenerator<PartitionBatch> {
    const { topic, signal } = this.#options
    const { directory, status } = this.#context
    try {
      while (!this.#cursor.atEnd) {
        if (signal.aborted) throw cancelled(signal)
        let url: string | undefined
        const attempt = this.#retry.begin([this.#cursor])
        try {
          url = await directory.leaderUrl(topic, this.#cursor.partition, attempt.signal, this.#options.identity.id)
          yield* this.#stream(url, attempt)
        } catch (reason) {
          attempt.abort()
          if (signal.aborted) throw cancelled(signal)
          await this.#recover(rpcError(reason, 'not-sent'), url)
        }
      }
    } finally {
      status.remove(this)
    }
  }

  /** One stream, to its end. Returns without an error where the broker has ended it. */
  async *#stream(url: string, attempt: AbortController): AsyncGenerator<PartitionBatch> {
    const { topic, identity, live, batchBytesMax } = this.#options
    const { connections, directory, format, status } = this.#context
    const cursor = this.#cursor
    const { connection, release } = connections.read(url)
    try {
      const responses = connection.log.read(
        {
          topic,
          topicId: BigInt(identity.id),
          partition: cursor.partition,
          from: wirePosition(cursor.position),
          format: format === 'records' ? Format.RECORDS : Format.UNSPECIFIED,
          live,
          batchBytesMax,
          hello: CLIENT_HELLO,
          anyReplica: directory.isForwarding(topic, cursor.partition, url),
          linearizable: true,
          acceptsGaps: true,
        },
        { signal: attempt.signal },
      )
      for await (const response of responses) {
        if (response.event.case === 'subscribed') {
          const topicId = Number(response.event.value.topicId)
          if (topicId === 0) await identity.confirm(connection)
          else identity.check(topicId)
          this.#retry.subscribed()
          status.clear(this)
        }
        const batch = cursor.take(response)
        if (batch !== null) {
          if (batch.runs.length > 0) this.#retry.received()
          yield batch
        }
        if (cursor.atEnd) return
      }
      // A live stream has no end of its own, and others end where they should: this one broke off.
      if (!cursor.atEnd) throw new MillraceError('CONNECTION_LOST', `${url} has ended the stream`)
    } finally {
      // Leaving the loop does not end the call; only its signal does.
      attempt.abort()
      release()
    }
  }

  /** Waits before the next try, or throws where there is none. */
  async #recover(error: MillraceError, url: string | undefined): Promise<void> {
    const { directory, status } = this.#context
    const cursor = this.#cursor
    this.#retry.check(error, [cursor])
    const { leaderUrl } = error.details
    if (typeof leaderUrl === 'string' && leaderUrl !== '') {
      directory.noteLeader(this.#options.topic, cursor.partition, leaderUrl)
    }
    if (!isRenewal(error))
      status.report(this, { state: 'reconnecting', what: `read of ${cursor.where}`, reason: error.message })
    await this.#retry.wait(error, url, [cursor])
  }
}
