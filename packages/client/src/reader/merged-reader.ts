/**
 * Reads many partitions through one stream, which any node can serve. Used by browsers (limited to six connections per
 * host across all tabs), by clients behind a single address, and for reads by key. Pull-based; after a lost connection,
 * a new stream resumes at each cursor.
 */

import { Format, type ReadPartitionsResponse } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import { cancelled, sleep } from '../base/cancellation.ts'
import { noIndexError } from '../cluster/latest-call.ts'
import { isRenewal } from '../transport/authorized-transport.ts'
import type { Connection } from '../transport/connection.ts'
import { CLIENT_HELLO } from '../transport/connection.ts'
import { detailError, rpcError } from '../transport/rpc-error.ts'
import type { PartitionBatch, PartitionCursor } from './partition-cursor.ts'
import { wirePosition } from './read-position.ts'
import type { ReaderContext, StreamOptions } from './reader-context.ts'
import { StreamRetry } from './stream-retry.ts'

/** Delay before retrying a failed partition, which requires reopening the stream for all partitions. */
const PARTITION_RETRY_MS = 1_000

/** Abort reason for a stream that must be reopened with a different set of partitions. */
const REOPEN = new MillraceError('CANCELLED', 'the stream is opened again with other partitions')

export class MergedReader {
  readonly cursors: PartitionCursor[]
  readonly #context: ReaderContext
  readonly #options: StreamOptions
  /** Aborts the current stream when its set of partitions changes. */
  #call: AbortController | null = null
  /** Partitions whose read has failed and has not been reopened since. */
  readonly #failing = new Set<PartitionCursor>()
  readonly #retry: StreamRetry

  constructor(context: ReaderContext, options: StreamOptions, cursors: readonly PartitionCursor[]) {
    this.#context = context
    this.#options = options
    this.cursors = [...cursors]
    this.#retry = new StreamRetry(context, options)
  }

  add(cursor: PartitionCursor): void {
    this.cursors.push(cursor)
    this.#call?.abort(REOPEN)
  }

  /**
   * Yields batches until all partitions end, the signal fires, or a partition fails permanently.
   *
   * @throws the errors of `PartitionReader`; UNSUPPORTED if the node lacks multi-partition reads, in which case the
   * cursors can be read separately
   */
  async *batches(): AsyncGenerator<PartitionBatch> {
    const { signal } = this.#options
    const { status } = this.#context
    try {
      for (;;) {
        if (signal.aborted) throw cancelled(signal)
        if (this.#unfinished().length === 0) return
        let url: string | undefined
        const attempt = this.#retry.begin(this.#unfinished())
        try {
          url = await this.#node(attempt.signal)
          yield* this.#stream(url, attempt)
        } catch (reason) {
          attempt.abort()
          if (signal.aborted) throw cancelled(signal)
          const isReopened = this.#call?.signal.reason === REOPEN
          this.#call = null
          if (!isReopened) await this.#recover(rpcError(reason, 'not-sent'), url)
        }
      }
    } finally {
      status.remove(this)
    }
  }

  /** Picks a different partition's leader after each failure. Any node can serve the stream, and some may be down. */
  #node(signal: AbortSignal): Promise<string> {
    const { topic } = this.#options
    const cursors = this.#unfinished()
    const { partition } = cursors[this.#retry.failures % cursors.length]!
    return this.#context.directory.leaderUrl(topic, partition, signal, this.#options.identity.id)
  }

  #unfinished(): readonly PartitionCursor[] {
    return this.cursors.filter(cursor => !cursor.atEnd)
  }

  /** Yields the batches of one `ReadPartitions` call. */
  async *#stream(url: string, call: AbortController): AsyncGenerator<PartitionBatch> {
    const { topic, identity, live, batchBytesMax, key } = this.#options
    const { connections, directory, format } = this.#context
    // Snapshot the partitions and register the call together, so that adding a partition later aborts this call.
    const open = this.#unfinished()
    this.#call = call
    const { connection, release } = connections.read(url)
    const reading = new Map(open.map(cursor => [cursor.partition, cursor]))
    try {
      const responses = connection.log.readPartitions(
        {
          topic,
          topicId: BigInt(identity.id),
          partitions: open.map(({ partition, position }) => ({ partition, from: wirePosition(position) })),
          format: format === 'records' ? Format.RECORDS : Format.UNSPECIFIED,
          live,
          batchBytesMax,
          hello: CLIENT_HELLO,
          // A read by key must use the leader: applications base decisions on a key's complete history.
          anyReplica: directory.routing === 'any' && key === undefined,
          linearizable: true,
          acceptsGaps: true,
          ...(key !== undefined && { key }),
        },
        { signal: call.signal },
      )
      for await (const response of responses) {
        const cursor = reading.get(response.partition)
        if (cursor === undefined) continue
        if (response.event.case === 'failed')
          this.#partitionFailed(cursor, detailError(response.event.value), url, call)
        const batch = await this.#take(response, cursor, connection)
        if (batch !== null) yield batch
        if (cursor.atEnd || response.event.case === 'failed') reading.delete(cursor.partition)
      }
      if (reading.size > 0) throw new MillraceError('CONNECTION_LOST', `${url} has ended the stream`)
      // All remaining partitions have failed, so back off before reopening the stream.
      if (open.some(cursor => !cursor.atEnd)) await sleep(PARTITION_RETRY_MS, call.signal)
    } finally {
      call.abort()
      release()
    }
  }

  async #take(
    { event }: ReadPartitionsResponse,
    cursor: PartitionCursor,
    connection: Connection,
  ): Promise<PartitionBatch | null> {
    if (event.case !== 'read') return null
    if (event.value.event.case === 'subscribed') {
      const { topic, identity, key } = this.#options
      // An older node would ignore the key filter and send all records.
      if (key !== undefined && !event.value.event.value.byKey) throw noIndexError(topic)
      const topicId = Number(event.value.event.value.topicId)
      if (topicId === 0) await identity.confirm(connection)
      else identity.check(topicId)
      this.#retry.subscribed()
      this.#failing.delete(cursor)
      if (this.#failing.size === 0) this.#context.status.clear(this)
    }
    const batch = cursor.take(event.value)
    if (batch?.runs.length) this.#retry.received()
    return batch
  }

  /** Handles one partition's failure. The other partitions continue until the stream is reopened after a delay. */
  #partitionFailed(cursor: PartitionCursor, error: MillraceError, url: string, call: AbortController): void {
    this.#retry.check(error, [cursor])
    this.#retry.partitionFailed(error, url, cursor)
    this.#failing.add(cursor)
    const { status } = this.#context
    status.report(this, { state: 'reconnecting', what: `read of ${cursor.where}`, reason: error.message })
    sleep(PARTITION_RETRY_MS, call.signal).then(
      () => call.abort(REOPEN),
      // The read stream ended before the retry delay did, so there is nothing to abort.
      () => {},
    )
  }

  /** Backs off before the next attempt, or throws if the error is permanent. */
  async #recover(error: MillraceError, url: string | undefined): Promise<void> {
    const cursors = this.#unfinished()
    this.#retry.check(error, cursors)
    const what = `read of ${this.#options.topic}`
    if (!isRenewal(error)) this.#context.status.report(this, { state: 'reconnecting', what, reason: error.message })
    await this.#retry.wait(error, url, cursors)
  }
}
