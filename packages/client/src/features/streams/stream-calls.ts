/**
 * Routes and retries stream calls. Any node accepts them, so they never wait for a topic lookup, which a stream-only
 * token could not make. A response from a non-leader triggers a background lookup.
 */

import { ERRORS, MillraceError } from '@millrace/record'
import { CallQueues } from '../../cluster/call-queues.ts'
import { type Attempt, retryWrite, type WriteOptions } from '../../cluster/retry.ts'
import { defaultPartitioner } from '../../producer/route.ts'
import type { ReaderContext } from '../../reader/reader-context.ts'
import { unanswered } from '../../reader/until-answered.ts'
import type { Connection } from '../../transport/connection.ts'
import { isFromBroker, isRefusal, isTransient, rpcError } from '../../transport/rpc-error.ts'

/** Identifies a stream in requests. */
export interface StreamName {
  readonly topic: string
  readonly stream: string
}

/** The destination of one attempt of a stream call. */
export interface StreamRoute {
  readonly topic: string
  /** The stream's presumed partition, or 0 if the topic's metadata is not cached. */
  readonly partition: number
  readonly url: string
}

export interface StreamCall<R> {
  /**
   * Makes one attempt, which must be idempotent.
   * @param isInDoubt whether an earlier attempt may have taken effect
   */
  send(
    streams: Connection['streams'],
    limits: { readonly signal: AbortSignal; readonly timeoutMs: number },
    isInDoubt: boolean,
  ): Promise<R>
  /** Signals that cancel the call. */
  readonly signals: readonly (AbortSignal | undefined)[]
  /** The call's deadline, on the `runningMs` clock, which excludes long event-loop pauses. */
  readonly deadline: number
  /**
   * Creates the timeout error.
   * @param last the error of the last failed attempt, if any
   */
  late(last: MillraceError | undefined): MillraceError
}

/**
 * Concurrency limits: high enough for a leader to batch many streams in one entry, and well below a connection's limit.
 */
const CALLS_MAX = { partition: 128, node: 256 }
/** The shortest time between two look-ups of a topic. */
const LOOK_UP_MS = 1_000

const utf8 = new TextEncoder()

export class StreamCalls {
  readonly attemptTimeoutMs: number
  readonly #context: ReaderContext
  readonly #queues = new CallQueues(CALLS_MAX)
  /** Time of the last metadata lookup, by topic. */
  readonly #lookedUpAt = new Map<string, number>()

  constructor(context: ReaderContext, attemptTimeoutMs: number) {
    this.#context = context
    this.attemptTimeoutMs = attemptTimeoutMs
  }

  /**
   * Runs a stream call with retries.
   * @throws MillraceError with the combined outcome of all attempts
   */
  make<R>(name: StreamName, call: StreamCall<R>): Promise<R> {
    const { connections, status, now } = this.#context
    const options: WriteOptions = {
      status: { board: status, what: described(name) },
      leftMs: () => call.deadline - now(),
      timeoutError: last => call.late(last),
      signals: call.signals,
    }
    const send = async ({ signal, uncertainMs }: Attempt): Promise<R> => {
      const route = this.route(name)
      try {
        const limits = { signal, timeoutMs: this.attemptTimeoutMs }
        const answer = await call.send(connections.get(route.url).streams, limits, uncertainMs() > 0)
        this.answered(route, (answer as { readonly isLeader?: boolean }).isLeader)
        return answer
      } catch (reason) {
        const error = streamError(reason, route)
        if (!signal.aborted && isTransient(error)) this.failed(route, reason)
        throw error
      }
    }
    return retryWrite(options, attempt =>
      this.#runQueued(name, () => attempt.write(() => send(attempt)), attempt.signal),
    )
  }

  route(name: StreamName): StreamRoute {
    const { topic } = name
    const partition = this.#partition(name)
    return { topic, partition, url: this.#context.directory.likelyRoute(topic, partition).url }
  }

  /**
   * Records a response, and looks up the leader if needed.
   * @param isLeader whether the responding node leads the partition; undefined if it did not say, or if this client may
   * not look up leaders
   */
  answered({ topic, partition, url }: StreamRoute, isLeader: boolean | undefined): void {
    const { directory, now } = this.#context
    directory.noteAnswer(url)
    if (isLeader === undefined || directory.routing === 'any') return
    // Look up an uncached topic even when talking to its leader: the lookup also discovers the other nodes for
    // failover.
    if (isLeader && directory.known(topic) !== undefined) return
    if (directory.isForwarding(topic, partition, url)) return
    if (now() < (this.#lookedUpAt.get(topic) ?? Number.NEGATIVE_INFINITY) + LOOK_UP_MS) return
    this.#lookedUpAt.set(topic, now())
    // A failed lookup is harmless: calls are still forwarded, and a later response triggers another lookup.
    directory.refresh(topic).catch(() => {})
  }

  /** Records a failed attempt, so that the next one goes to another node if that may help. */
  failed(route: StreamRoute, reason: unknown): void {
    const { directory } = this.#context
    const error = streamError(reason, route)
    if (!isFromBroker(reason) && !isRefusal(error)) directory.noteFailure(route.url, error.message)
    if (ERRORS[error.code].otherNodeMayHelp) directory.forgetLeader(route.topic, route.partition, route.url)
  }

  #runQueued<R>(name: StreamName, attempt: () => Promise<R>, signal: AbortSignal): Promise<R> {
    const { topic } = name
    const partition = this.#partition(name)
    const node = this.#context.directory.known(topic)?.leaderNodes[partition] ?? 0
    return this.#queues.run({ topic, partition, node }, attempt, signal)
  }

  #partition({ topic, stream }: StreamName): number {
    const partitions = this.#context.directory.known(topic)?.partitions ?? 1
    return partitions > 1 ? defaultPartitioner(utf8.encode(stream), partitions) : 0
  }
}

/** Names a stream in error messages. */
export function described({ topic, stream }: StreamName): string {
  return `stream ${stream} of ${topic}`
}

/** Converts the failure of a stream call to a `MillraceError`, explaining it if the node is too old for streams. */
export function streamError(reason: unknown, { url }: StreamRoute): MillraceError {
  const error = rpcError(reason, 'sent')
  if (error.code !== 'UNSUPPORTED' || isFromBroker(reason) || error.details.option !== undefined) return error
  const message = `${url} does not support streams: upgrade all nodes of the cluster, or check that this is the URL of a node`
  return new MillraceError('UNSUPPORTED', message, { cause: reason })
}

/**
 * Creates the error for a read-only call that exceeds `connectTimeoutMs`.
 * @param last the error of the last failed attempt, if any
 */
export function unansweredError(context: ReaderContext, last: MillraceError | undefined): MillraceError {
  const error = unanswered(context)
  if (last === undefined) return error
  return isFromBroker(last.cause)
    ? last
    : new MillraceError(error.code, `${error.message} (${last.message})`, { cause: last })
}
