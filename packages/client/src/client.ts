/**
 * The cluster client, which owns the connections, producers and status. Closing it settles every append and ends every
 * read; a closed client rejects all calls.
 */

import { checkOptions, LIMITS, MillraceError, validateTopicName } from '@millrace/record'
import { distinctUntilChanged, type Observable } from 'rxjs'
import { toCaller } from './base/caller-error.ts'
import { runningMs, timeLimit } from './base/running-clock.ts'
import type { Tracing } from './base/tracing.ts'
import type { ResolvedOptions } from './client-options.ts'
import { type ClientStatus, isSameStatus, StatusBoard } from './cluster/client-status.ts'
import { ClusterAdmin, type ClusterDescription } from './cluster/cluster-admin.ts'
import { ClusterDirectory } from './cluster/cluster-directory.ts'
import { probeWhileUnanswered } from './cluster/status-probe.ts'
import { type CallOptions, TopicAdmin } from './cluster/topic-admin.ts'
import { GroupAdmin } from './features/groups/admin/group-admin.ts'
import type { Consumption } from './features/groups/consumer/consumption.ts'
import { isCalledByHandlerOf } from './features/groups/consumer/current-handler.ts'
import type { ConsumerScope, ConsumeTopicsOptions } from './features/groups/consumer/join-topic.ts'
import { OpenRuns } from './features/groups/consumer/open-runs.ts'
import type { AppendedTo } from './features/results/append-all-request.ts'
import { AtomicAppends } from './features/results/atomic-appends.ts'
import { Flows } from './features/results/flows.ts'
import type { OutgoingRecord } from './features/results/outgoing-record.ts'
import { RecordPlacement } from './features/results/record-placement.ts'
import type { ResultsContext } from './features/results/results-context.ts'
import { RetriedCalls } from './features/results/retried-calls.ts'
import { TargetTopics } from './features/results/target-topics.ts'
import { StreamCalls } from './features/streams/stream-calls.ts'
import { StreamLeases } from './features/streams/stream-leases.ts'
import { StreamWriters } from './features/streams/stream-writers.ts'
import { LinkPool, type LinkPoolOptions } from './links/link-pool.ts'
import { AppendBuffer } from './producer/append-buffer.ts'
import type { AppenderContext } from './producer/partition-appender.ts'
import { TopicProducer } from './producer/topic-producer.ts'
import type { ReaderContext } from './reader/reader-context.ts'
import { Topic, type TopicContext, type TopicOptions } from './topic.ts'
import { ClientToken, type TokenSource } from './transport/client-token.ts'
import { ConnectionPool, type Dial } from './transport/connection.ts'

/** Everything that differs between the Node client and the browser client. */
export interface ClientPlatform {
  readonly dial: Dial
  /** Opens an append stream. If undefined, appends use unary calls. */
  readonly appendStream: LinkPoolOptions['openStream']
  readonly reads: 'frames' | 'records'
  readonly token: TokenSource | undefined
  readonly tracing: Tracing | undefined
  readonly consumeTopic: TopicContext['consume']
  readonly consumeTopics: (
    scope: ConsumerScope,
    topics: readonly Topic<unknown, unknown>[],
    options: ConsumeTopicsOptions,
  ) => Consumption<unknown, unknown>
  /** Default name of consumer group members. */
  readonly memberName: string
  /** Whether connections are scarce, so that a read must use one stream for all partitions. */
  readonly fewConnections: boolean
}

type ValueOf<AnyTopic> = AnyTopic extends Topic<infer T, infer _> ? T : never
type KeyOf<AnyTopic> = AnyTopic extends Topic<infer _, infer K> ? K : never

/** With `routing: 'any'`, a read of at least this many partitions uses one stream for all of them. */
const MERGE_MIN = 16

/** A client of a Millrace cluster, created by `connect`. Close it when you are done. */
export class Client {
  /** Manages topics: ensure, create, list, describe, alter, delete. */
  readonly topics: TopicAdmin
  /** Manages consumer groups: create, list, describe, alter, seek, release, delete. */
  readonly groups: GroupAdmin
  /** Manages flows: get, list, cancel, finish. */
  readonly flows: Flows
  /** Emits the client's current status on subscription, then each change. Completes when the client is closed. */
  readonly status$: Observable<ClientStatus>
  readonly #options: ResolvedOptions
  readonly #status = new StatusBoard()
  readonly #connections: ConnectionPool
  readonly #directory: ClusterDirectory
  readonly #links: LinkPool
  readonly #buffer: AppendBuffer
  readonly #consumers: ConsumerScope
  readonly #platform: ClientPlatform
  readonly #producers = new Map<string, TopicProducer>()
  readonly #appends: AppenderContext
  readonly #reads: ReaderContext
  readonly #streamCalls: StreamCalls
  readonly #streamLeases: StreamLeases
  readonly #streamWriters: StreamWriters
  readonly #results: ResultsContext
  readonly #atomic: AtomicAppends
  readonly #admin: ClusterAdmin
  readonly #closed = new AbortController()
  #closing: Promise<void> | null = null
  #refusesWrites = false

  /** Use `connect` to create a client. */
  constructor(urls: readonly string[], options: ResolvedOptions, platform: ClientPlatform) {
    const { attemptTimeoutMs, routing } = options
    const openStream = routing === 'any' ? undefined : platform.appendStream
    this.#options = options
    // Time out the token function before the attempt, so that a hanging function is not mistaken for a dead node.
    const token = platform.token === undefined ? undefined : new ClientToken(platform.token, attemptTimeoutMs * 0.9)
    this.#connections = new ConnectionPool(platform.dial, token)
    this.#directory = new ClusterDirectory(this.#connections, {
      urls,
      routing,
      callTimeoutMs: attemptTimeoutMs,
      connectTimeoutMs: options.connectTimeoutMs,
      answered: () => this.#status.answered(),
    })
    this.#links = new LinkPool(this.#connections, {
      openStream,
      attemptTimeoutMs,
      now: runningMs,
      isOurs: clusterId => this.#directory.isOurs(clusterId),
    })
    this.#buffer = new AppendBuffer(options.bufferBytesMax)
    this.#admin = new ClusterAdmin(this.#directory)
    this.topics = new TopicAdmin(this.#directory)
    this.groups = new GroupAdmin(this.#directory)
    this.status$ = this.#status.status$.pipe(distinctUntilChanged(isSameStatus))
    probeWhileUnanswered(this.#status, () => this.#admin.describe())
    this.#appends = {
      directory: this.#directory,
      links: this.#links,
      buffer: this.#buffer,
      status: this.#status,
      lane: laneConfig(openStream !== undefined, options),
      appendTimeoutMs: options.appendTimeoutMs,
      batchBytesMax: options.batchBytesMax,
      compression: options.compression,
      topicAgeMaxMs: options.topicAgeMaxMs,
      now: runningMs,
    }
    this.#reads = {
      directory: this.#directory,
      connections: this.#connections,
      status: this.#status,
      format: platform.reads,
      memberName: platform.memberName,
      mergeMin: platform.fewConnections ? 1 : routing === 'any' ? MERGE_MIN : Number.POSITIVE_INFINITY,
      connectTimeoutMs: options.connectTimeoutMs,
      topicAgeMaxMs: options.topicAgeMaxMs,
      closed: this.#closed.signal,
      now: runningMs,
    }
    this.#streamCalls = new StreamCalls(this.#reads, attemptTimeoutMs)
    this.#streamLeases = new StreamLeases(this.#reads, this.#streamCalls)
    this.#streamWriters = new StreamWriters(this.#streamCalls, this.#buffer, options.appendTimeoutMs)
    this.#results = {
      directory: this.#directory,
      connections: this.#connections,
      buffer: this.#buffer,
      producer: topic => this.#producer(topic),
      calls: new RetriedCalls(this.#status, options.appendTimeoutMs),
      targets: new TargetTopics(this.#directory, options.topicAgeMaxMs),
      placement: new RecordPlacement(options.compression),
      tracing: platform.tracing,
      appendTimeoutMs: options.appendTimeoutMs,
      attemptTimeoutMs,
    }
    this.#atomic = new AtomicAppends(this.#results)
    this.flows = new Flows(this.#results)
    this.#consumers = {
      results: this.#results,
      reader: this.#reads,
      closeTimeoutMs: options.closeTimeoutMs,
      workers: new Set(),
      runs: new OpenRuns(),
      leaving: new Set(),
      tracing: platform.tracing,
    }
    this.#platform = platform
  }

  /** The client's current status, for health checks. */
  get status(): ClientStatus {
    return this.#status.current
  }

  /**
   * Returns a typed handle for a topic. Sends no request and does not create the topic.
   *
   * @throws INVALID_NAME
   */
  topic<T, K = string>(name: string, options: TopicOptions<T, K>): Topic<T, K> {
    validateTopicName(name)
    const report = { status: this.#status, stallMs: this.#options.stallMs }
    const context = { reader: this.#reads, report, consumers: this.#consumers, consume: this.#platform.consumeTopic }
    const streams = {
      reader: this.#reads,
      calls: this.#streamCalls,
      leases: this.#streamLeases,
      writers: this.#streamWriters,
      tracing: this.#platform.tracing,
    }
    return new Topic<T, K>(
      { ...context, streams, atomic: this.#atomic, producer: () => this.#producer(name) },
      name,
      options,
    )
  }

  /**
   * Consumes several topics, like `topic.consume`. A free handler gets a record from the first topic that has one; with
   * `weights`, the topics take turns instead. Each topic has its own consumer group with the given name.
   *
   * @example
   * const worker = client.consume([urgent, normal], { group: 'mail' })
   *   .run(({ value }) => send(value), { concurrency: 8 })
   * @param topics topics of this client, highest priority first
   * @throws INVALID_NAME, INVALID_ARGUMENT; UNSUPPORTED in browsers
   */
  consume<AnyTopic extends Topic<unknown, unknown>>(
    topics: readonly AnyTopic[],
    options: ConsumeTopicsOptions<ValueOf<AnyTopic>, KeyOf<AnyTopic>>,
  ): Consumption<ValueOf<AnyTopic>, KeyOf<AnyTopic>> {
    const consumption = this.#platform.consumeTopics(this.#consumers, topics, options as ConsumeTopicsOptions)
    return consumption as Consumption<ValueOf<AnyTopic>, KeyOf<AnyTopic>>
  }

  /**
   * Atomically appends records to any topics and partitions. Resolves when all records are readable. Only records in
   * the first record's partition may have `expect`. Concurrent calls are stored in no particular order.
   *
   * @example
   * await client.appendAll([orders.record({ key, value: order }), audit.record({ value: entry })])
   * @returns one result per record, in the order given
   * @throws MillraceError the errors of `append`, with one outcome for all records; UNSUPPORTED until the cluster is
   * upgraded
   */
  async appendAll(records: readonly OutgoingRecord[], options: CallOptions = {}): Promise<AppendedTo[]> {
    checkOptions('appendAll()', options, ['signal'])
    return await this.#atomic.appendAll(records, options.signal).catch(toCaller)
  }

  /** Describes the cluster as the responding node sees it. */
  async cluster(options: CallOptions = {}): Promise<ClusterDescription> {
    checkOptions('cluster()', options, ['signal'])
    return await this.#admin.describe(options.signal)
  }

  /** Resolves when half of the append buffer is free. Await it for backpressure instead of handling BUFFER_FULL. */
  async writable(options: CallOptions = {}): Promise<void> {
    checkOptions('writable()', options, ['signal'])
    return await this.#buffer.writable(options.signal)
  }

  /**
   * Resolves when every earlier append has succeeded or failed.
   * @param options `timeoutMs` limits the wait. Default: no limit
   * @throws APPEND_TIMEOUT after `timeoutMs`
   */
  async flush(options: { readonly timeoutMs?: number | undefined } = {}): Promise<void> {
    checkOptions('flush()', options, ['timeoutMs'])
    const writers = [...this.#producers.values(), this.#streamWriters, this.#results.calls]
    await Promise.all(writers.map(writer => writer.flush(options.timeoutMs))).catch(toCaller)
  }

  /**
   * Closes the client in two steps, each of at most `closeTimeoutMs`. First it stops its workers, and accepts all calls
   * until their handlers have returned. Then it refuses new calls, waits for pending appends, and rejects those that
   * remain. A handler that is still running keeps its key until it returns, for 45 s at most. Reads fail with
   * SHUTTING_DOWN and live observables complete. When called from a worker's handler, it resolves immediately, and the
   * client closes after the handler ends.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close()
    // Closing waits for handlers, so a handler that awaited it would deadlock.
    const { workers, runs } = this.#consumers
    if (isCalledByHandlerOf(workers) || runs.hasCallingHandler) return Promise.resolve()
    runs.deleteCaller()
    return this.#closing
  }

  /** Calls `close` at the end of an `await using` scope. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #stopWorkers(): Promise<void> {
    const late = Promise.withResolvers<void>()
    const limit = timeLimit(this.#options.closeTimeoutMs, late.resolve)
    await Promise.race([this.#finishWorkers(), late.promise])
    limit.cancel()
    await Promise.all([...this.#consumers.workers].map(worker => worker.abandon()))
  }

  /** Repeats until nothing is left, because the program may start another worker meanwhile. */
  async #finishWorkers(): Promise<void> {
    const { workers, runs } = this.#consumers
    while (this.#hasWork) {
      await Promise.allSettled([...workers].map(worker => worker.finish()))
      await runs.ended()
    }
  }

  get #hasWork(): boolean {
    return this.#consumers.workers.size > 0 || !this.#consumers.runs.isEmpty
  }

  #producer(topic: string): TopicProducer {
    if (this.#refusesWrites) throw closed()
    let producer = this.#producers.get(topic)
    if (producer === undefined) {
      producer = new TopicProducer(this.#appends, topic)
      this.#producers.set(topic, producer)
    }
    return producer
  }

  async #close(): Promise<void> {
    if (this.#hasWork) await this.#stopWorkers()
    const error = closed()
    this.#refusesWrites = true
    this.#streamWriters.refuse(error)
    this.#results.calls.refuse(error)
    // Let `close` return first, because the subscribers that complete next may call it again.
    await Promise.resolve()
    this.#closed.abort(error)
    try {
      await this.flush({ timeoutMs: this.#options.closeTimeoutMs })
    } catch (reason) {
      // After a flush timeout, closing the producers rejects each remaining append with its own outcome.
      if (!(reason instanceof MillraceError && reason.code === 'APPEND_TIMEOUT')) throw reason
    }
    await Promise.all(this.#consumers.leaving)
    for (const producer of this.#producers.values()) producer.close(error)
    this.#streamWriters.close(error)
    this.#streamLeases.close(error)
    this.#results.calls.close(error)
    this.#directory.close(error)
    this.#links.close()
    this.#connections.close(error)
    this.#status.close()
  }
}

function closed(): MillraceError {
  return new MillraceError('SHUTTING_DOWN', 'the client is closed')
}

/** Unary appends to one partition could overtake each other, so only one is in flight. */
function laneConfig(hasStreams: boolean, options: ResolvedOptions): AppenderContext['lane'] {
  return {
    inflightBatchesMax: hasStreams ? LIMITS.producerInflightBatchesMax : 1,
    attemptTimeoutMs: options.attemptTimeoutMs * 1.5,
    backoffMinMs: 20,
    backoffMaxMs: 200,
  }
}
