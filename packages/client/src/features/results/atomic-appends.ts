/**
 * Atomic appends. Records for a single partition become one producer batch, ordered with its other appends. Otherwise
 * they become one `AppendAll` call, which the first record's partition coordinates and deduplicates.
 */

import type { AppendAllResponse } from '@millrace/proto'
import { ERRORS, MillraceError, OpenCalls, type RecordHeader } from '@millrace/record'
import { cancelled, untilAborted } from '../../base/cancellation.ts'
import { CallQueues } from '../../cluster/call-queues.ts'
import type { Attempt } from '../../cluster/retry.ts'
import type { TopicView } from '../../cluster/topic-view.ts'
import { checkAbsentElsewhere, checksElsewhere } from '../../producer/absent-key.ts'
import { AppendMany, AppendManyError, refusalOf } from '../../producer/append-call.ts'
import type { Appended, AppendInput } from '../../producer/append-input.ts'
import { type AppendManyOptions, type AppendTarget, encodeOne, misplacedCondition } from '../../producer/append-many.ts'
import { namedPartition, routeOf } from '../../producer/expectation.ts'
import { owned } from '../../producer/unrouted-records.ts'
import { isFromBroker, rpcError } from '../../transport/rpc-error.ts'
import { type AppendAllInit, type AppendedTo, appendAllRequest, positionsOf } from './append-all-request.ts'
import { bytesOf, hasCondition, OutgoingRecord, type RoutedRecord, traced } from './outgoing-record.ts'
import type { PartitionShare, TopicViews } from './record-placement.ts'
import type { ResultsContext } from './results-context.ts'
import { isSameTopics, topicsOf } from './target-topics.ts'

/** An `AppendAll` call with its partitions resolved. Retries send it unchanged. */
interface PlannedCall {
  readonly views: TopicViews
  readonly shares: readonly PartitionShare[]
  readonly request: AppendAllInit
  /** Sequence numbers of the unanswered `AppendAll` calls to the coordinating partition. */
  readonly open: OpenCalls
  readonly number: number
}

/** Concurrency limits: high enough for a leader to batch calls, and well below a connection's stream limit. */
const CALLS_MAX = { partition: 128, node: 256 }
const UINT32_MAX = 0xffff_ffff
/**
 * Internal sentinel that aborts the single-batch path when the records span partitions. Never reaches the application.
 */
const SPREAD = new MillraceError('INTERNAL', 'the records belong to several partitions')

export class AtomicAppends {
  readonly #context: ResultsContext
  readonly #queues = new CallQueues(CALLS_MAX)
  /** In-flight call numbers, by coordinating partition. */
  readonly #open = new Map<string, OpenCalls>()

  constructor(context: ResultsContext) {
    this.#context = context
  }

  /** Implements `client.appendAll()`. */
  async appendAll(list: readonly OutgoingRecord[], signal: AbortSignal | undefined): Promise<AppendedTo[]> {
    const { directory, tracing } = this.#context
    const records = OutgoingRecord.unwrap('records', list, directory)
    if (records.some(({ flow }) => flow !== undefined))
      throw new MillraceError(
        'INVALID_ARGUMENT',
        'records: appendAll() takes no last record of a flow; use schedule(), or ack() in a handler',
      )
    if (tracing === undefined || records.length === 0) return await this.#append(records, signal)
    const ended = Promise.withResolvers<AppendedTo[]>()
    ended.resolve(this.#append(traced(records, tracing, ended.promise), signal))
    return await ended.promise
  }

  /**
   * Implements `appendMany()` with `atomic`.
   * @param headers added to each record
   * @throws AppendManyError
   */
  async appendMany<T, K>(
    target: AppendTarget<T, K>,
    inputs: readonly AppendInput<T, K>[],
    { partition: samePartition, signal }: AppendManyOptions,
    headers: readonly RecordHeader[],
  ): Promise<Appended[]> {
    try {
      const records = Array.from(inputs, input => {
        const record = owned(encodeOne(input, target.codecs, headers))
        if (input.expect !== undefined) throw misplacedCondition()
        return {
          topic: target.topic,
          record,
          route: routeOf(target, { partition: namedPartition(input) ?? samePartition }),
        }
      })
      return (await this.#append(records, signal)).map(({ topic: _, ...place }) => place)
    } catch (reason) {
      const error = refusalOf(reason)
      throw inputs.length === 0 ? error : new AppendManyError(error, new Array(inputs.length).fill(error))
    }
  }

  #append(records: readonly RoutedRecord[], signal: AbortSignal | undefined): Promise<AppendedTo[]> {
    const { calls, buffer } = this.#context
    const topics = topicsOf(records)
    return calls.track(topics, async () => {
      if (signal?.aborted) throw cancelled(signal)
      if (records.length === 0) return []
      const bytes = bytesOf(records)
      buffer.check(bytes)
      const mayBeOneBatch = topics.length === 1 && !records.some(hasCondition)
      const places = mayBeOneBatch ? await this.#asOneBatch(records, signal) : undefined
      if (places !== undefined) return places
      buffer.take(bytes)
      try {
        return await this.#decide(records, topics, signal)
      } finally {
        buffer.give(bytes)
      }
    })
  }

  /**
   * Appends the records as one batch.
   * @returns undefined, having stored nothing, if they span partitions
   */
  async #asOneBatch(
    records: readonly RoutedRecord[],
    signal: AbortSignal | undefined,
  ): Promise<AppendedTo[] | undefined> {
    const { topic, route } = records[0]!
    const producer = this.#context.producer(topic)
    const partitionIn = (view: TopicView): number => {
      const shares = this.#context.placement.place(records, new Map([[topic, view]]))
      if (shares.length > 1) throw SPREAD
      return shares[0]!.partition
    }
    const call = new AppendMany(records.length)
    const inputs = records.map(({ record }) => record)
    try {
      producer.appendCall(inputs, call, { ...route, together: { count: records.length, partitionIn } })
      if (signal !== undefined) call.watch(signal, waiter => producer.drop(waiter))
      return (await call.promise).map(place => ({ topic, ...place }))
    } catch (reason) {
      // All records of a batch have the same error.
      const error = reason instanceof AppendManyError ? reason.results[0] : reason
      if (error === SPREAD) return undefined
      throw error
    }
  }

  async #decide(
    records: readonly RoutedRecord[],
    topics: readonly string[],
    signal: AbortSignal | undefined,
  ): Promise<AppendedTo[]> {
    const { calls, targets } = this.#context
    let planned: PlannedCall | undefined
    let refused: { readonly views: TopicViews; readonly error: MillraceError } | undefined
    const tryOnce = async (attempt: Attempt): Promise<PlannedAnswer> => {
      planned ??= await this.#plan(records, topics, attempt.signal)
      const call = planned
      // The refreshed topic metadata is unchanged, so the earlier rejection stands.
      if (refused !== undefined && isSameTopics(refused.views, call.views)) throw refused.error
      try {
        return { shares: call.shares, response: await this.#send(call, attempt) }
      } catch (reason) {
        const error = rpcError(reason, 'not-sent')
        // Do not retry on a recreated topic if the old topic may have stored the records, or if conditions refer to its
        // offsets.
        if (!targets.noteRefusal(error, call.views) || attempt.uncertainMs() > 0 || records.some(hasCondition))
          throw error
        call.open.end(call.number)
        planned = undefined
        refused = { views: call.views, error }
        throw new MillraceError(error.code, error.message, { cause: error, retryable: true })
      }
    }
    try {
      const { shares, response } = await calls.make({ what: `append to ${topics.join(', ')}`, signal }, tryOnce)
      return positionsOf(shares, response)
    } finally {
      planned?.open.end(planned.number)
    }
  }

  async #plan(records: readonly RoutedRecord[], topics: readonly string[], signal: AbortSignal): Promise<PlannedCall> {
    const { targets, placement, directory } = this.#context
    // The topic may have gained a key index since its metadata was cached.
    if (records.some(({ route }) => route.condition !== undefined) && directory.known(topics[0]!)?.hasKeys === false)
      await directory.refresh(topics[0]!, signal)
    const views = await targets.find(topics, 'atomic appends to several partitions', signal)
    const shares = placement.place(records, views)
    const request = appendAllRequest(records, shares, placement)
    const { view, partition } = shares[0]!
    const absent = records.filter(({ route }) => checksElsewhere(route.condition, view))
    const checks = absent.map(({ record }) => checkAbsentElsewhere(this.#context, view, partition, record.key!))
    if (checks.length > 0) await untilAborted(Promise.all(checks), signal)
    const name = `${view.name}/${partition}`
    const open = this.#open.get(name) ?? new OpenCalls()
    this.#open.set(name, open)
    return { views, shares, request, open, number: open.begin() }
  }

  #send({ shares, request, open, number }: PlannedCall, attempt: Attempt): Promise<AppendAllResponse> {
    const { directory, connections, attemptTimeoutMs: timeoutMs } = this.#context
    const { view, partition } = shares[0]!
    const { signal } = attempt
    const topic = view.name
    const send = async (): Promise<AppendAllResponse> => {
      const { url } = await directory.route(topic, partition, signal, view.id)
      const named = {
        ...request,
        caller: open.caller,
        number: BigInt(number),
        openFrom: BigInt(open.openFrom),
        retryAfterMs: Math.min(attempt.uncertainMs(), UINT32_MAX),
      }
      try {
        return await attempt.write(() => connections.get(url).results.appendAll(named, { signal, timeoutMs }))
      } catch (reason) {
        const error = rpcError(reason, 'sent')
        if (signal.aborted || !ERRORS[error.code].otherNodeMayHelp) throw error
        // A timeout does not mark the node as unreachable: another record's partition may be the one that is down.
        if (!isFromBroker(error.cause) && error.code !== 'APPEND_TIMEOUT') directory.noteFailure(url, error.message)
        directory.forgetLeader(topic, partition, url)
        throw error
      }
    }
    return this.#queues.run({ topic, partition, node: view.leaderNodes[partition] ?? 0 }, send, signal)
  }
}

interface PlannedAnswer {
  readonly shares: readonly PartitionShare[]
  readonly response: AppendAllResponse
}
