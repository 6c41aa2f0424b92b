/**
 * Calls about streams: chooses their node, and repeats them until they are answered. Any node takes them, so none waits for a
 * look-up, which a token for streams alone could not make. Answers say when it is worth looking for the leader.
 */

import { ERRORS, MillraceError } from '@millrace/record'
import { CallQueues } from '../../cluster/call-queues.ts'
import { type Attempt, retryWrite, type WriteOptions } from '../../cluster/retry.ts'
import { defaultPartitioner } from '../../producer/route.ts'
import type { ReaderContext } from '../../reader/reader-context.ts'
import { unanswered } from '../../reader/until-answered.ts'
import type { Connection } from '../../transport/connection.ts'
import { isFromBroker, isRefusal, isTransient, rpcError } from '../../transport/rpc-error.ts'

/** As requests name a stream. */
export interface StreamName {
  readonly topic: string
  readonly stream: string
}

/** Where one attempt goes. */
export interface StreamRoute {
  readonly topic: string
  /** A guess; 0 while the topic is not known. */
  readonly partition: number
  readonly url: string
}

export interface StreamCall<R> {
  /** One attempt. It must do no harm to make it again. @param isInDoubt an earlier one may have had its effect */
  send(
    streams: Connection['streams'],
    limits: { readonly signal: AbortSignal; readonly timeoutMs: number },
    isInDoubt: boolean,
  ): Promise<R>
  /** Each of them ends the call. */
  readonly signals: readonly (AbortSignal | undefined)[]
  /** By `runningMs`. */
  readonly deadline: number
  /** The error at the deadline. @param last why the last attempt failed, if one did */
  late(last: MillraceError | undefined): MillraceError
}

/** Enough for a leader to decide on many streams in one entry, and well below the calls that a connection takes. */
const CALLS_MAX = { partition: 128, node: 256 }
/** The shortest time between two look-ups of a topic. */
const LOOK_UP_MS = 1_000

const utf8 = new TextEncoder()

export class StreamCalls {
  readonly attemptTimeoutMs: number
  readonly #context: ReaderContext
  readonly #queues = new CallQueues(CALLS_MAX)
  /** By topic. */
  readonly #lookedUpAt = new Map<string, number>()

  constructor(context: ReaderContext, attemptTimeoutMs: number) {
    this.#context = context
    this.attemptTimeoutMs = attemptTimeoutMs
  }

  /** @throws MillraceError, whose outcome is that of all attempts together */
  make<R>(name: StreamName, call: StreamCall<R>): Promise<R> {
    const { connections, status, now } = this.#context
    const options: WriteOptions = {
      status: { board: status, what: described(name) },
      leftMs: () => call.deadline - now(),
      timeoutError: last => call.late(last),
      signals: call.signals,
    }
    const send = async ({ signal, doubtMs }: Attempt): Promise<R> => {
      const route = this.route(name)
      try {
        const limits = { signal, timeoutMs: this.attemptTimeoutMs }
        const answer = await call.send(connections.get(route.url).streams, limits, doubtMs() > 0)
        this.answered(route, (answer as { readonly isLeader?: boolean }).isLeader)
        return answer
      } catch (reason) {
        const error = streamError(reason, route)
        if (!signal.aborted && isTransient(error)) this.failed(route, reason)
        throw error
      }
    }
    return retryWrite(options, attempt => this.#inTurn(name, () => attempt.write(() => send(attempt)), attempt.signal))
  }

  route(name: StreamName): StreamRoute {
    const { topic } = name
    const partition = this.#partition(name)
    return { topic, partition, url: this.#context.directory.likelyRoute(topic, partition).url }
  }

  /** @param isLeader what the node says of itself; undefined: nothing, or this client may not look for the leader */
  answered({ topic, partition, url }: StreamRoute, isLeader: boolean | undefined): void {
    const { directory, now } = this.#context
    directory.noteAnswer(url)
    if (isLeader === undefined || directory.routing === 'any') return
    // The first look-up also finds the other nodes, which are needed when this one fails.
    if (isLeader && directory.known(topic) !== undefined) return
    if (directory.isForwarding(topic, partition, url)) return
    if (now() < (this.#lookedUpAt.get(topic) ?? Number.NEGATIVE_INFINITY) + LOOK_UP_MS) return
    this.#lookedUpAt.set(topic, now())
    // If it fails, calls are still forwarded, and a later answer leads here again.
    directory.refresh(topic).catch(() => {})
  }

  /** The next attempt goes to another node, if that may help. */
  failed(route: StreamRoute, reason: unknown): void {
    const { directory } = this.#context
    const error = streamError(reason, route)
    if (!isFromBroker(reason) && !isRefusal(error)) directory.noteFailure(route.url, error.message)
    if (ERRORS[error.code].otherNodeMayHelp) directory.forgetLeader(route.topic, route.partition, route.url)
  }

  #inTurn<R>(name: StreamName, attempt: () => Promise<R>, signal: AbortSignal): Promise<R> {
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

/** For messages. */
export function described({ topic, stream }: StreamName): string {
  return `stream ${stream} of ${topic}`
}

/** Any error of a call about a stream. */
export function streamError(reason: unknown, { url }: StreamRoute): MillraceError {
  const error = rpcError(reason, 'sent')
  if (error.code !== 'UNSUPPORTED' || isFromBroker(reason) || error.details.option !== undefined) return error
  const message = `${url} does not know streams: upgrade all nodes of the cluster, or check that this is the URL of a node`
  return new MillraceError('UNSUPPORTED', message, { cause: reason })
}

/** The error of a call that only reads, when `connectTimeoutMs` is over. @param last why its last attempt failed, if one did */
export function unansweredError(context: ReaderContext, last: MillraceError | undefined): MillraceError {
  const error = unanswered(context)
  if (last === undefined) return error
  return isFromBroker(last.cause)
    ? last
    : new MillraceError(error.code, `${error.message} (${last.message})`, { cause: last })
}
