/**
 * Reads one partition through its own stream to the leader, and resumes at the cursor after a lost connection.
 * Pull-based: until the caller requests the next batch, HTTP/2 flow control holds back the broker.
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
   * Yields batches until the partition ends, the signal fires, or a permanent error occurs.
   *
   * @throws CANCELLED, OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC, UNREACHABLE and other permanent errors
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

  /** Yields the batches of one `Read` call. Returns normally only when the cursor has reached its end. */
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
      // The node ended the read RPC before all requested records had arrived, so treat it as a lost connection.
      if (!cursor.atEnd) throw new MillraceError('CONNECTION_LOST', `${url} has ended the stream`)
    } finally {
      // Leaving the loop does not cancel the RPC; only its abort signal does.
      attempt.abort()
      release()
    }
  }

  /** Backs off before the next attempt, or throws if the error is permanent. */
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
