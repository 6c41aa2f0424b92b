/**
 * Routes each stream operation (step) to its partition's leader, with a deadline. A step is retried if nothing was
 * stored or the leader would deduplicate it. One shared timer watches all steps in flight.
 */
import { ERRORS, type ErrorCode, MillraceError } from '@millrace/record'
import { clearInterval, performance, setInterval, sleep } from '@millrace/record/real-timers'
import { checkStep, isRepeatable, type StepAnswer, type StreamStep } from '@millrace/topics'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { isRefusedAsNonMember } from '../../base/support/non-member.ts'
import { atLeader, type LastAsked } from '../../core/calls/leader-call.ts'
import { knownTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import { LEADER_BACKOFF } from '../../core/cluster/not-leader.ts'
import { runLocally } from './local-steps.ts'
import { StepLink } from './step-link.ts'
import { withTimeline } from './stream-timelines.ts'
import type { StreamRef } from './streams.ts'

const TICK_MS = 100

/**
 * Errors that prove that no earlier attempt of a stream write was stored, because the leader deduplicates before
 * raising them.
 */
const CERTAIN_REFUSALS: ReadonlySet<ErrorCode> = new Set([
  'STREAM_CLOSED',
  'STREAM_CONFLICT',
  'PRODUCER_SEQUENCE_GAP',
  'INVALID_ARGUMENT',
  'RECORD_TOO_LARGE',
])

/** One attempt of a stream operation, in flight on a node. */
interface Attempt {
  readonly stream: StreamRef
  readonly node: number
  /** Node id of the partition's leader as known when this attempt started, or 0. */
  readonly knownLeader: number
  readonly deadline: number
  readonly reject: (error: unknown) => void
  cancel?: () => void
}

export class StepRouter {
  readonly #context: BrokerContext
  readonly #links = new Map<number, StepLink>()
  readonly #lastAsked: LastAsked = new WeakMap()
  readonly #attempts = new Set<Attempt>()
  #timer: NodeJS.Timeout | undefined

  constructor(context: BrokerContext) {
    this.#context = context
    context.stopping.addEventListener('abort', () => this.#startTicking(), { once: true })
  }

  /**
   * @throws MillraceError APPEND_TIMEOUT, CONNECTION_LOST, SHUTTING_DOWN, and the errors of `Partition.runStreamStep`
   */
  run(stream: StreamRef, step: StreamStep): Promise<StepAnswer> {
    return isWrite(step) ? this.#context.writes.run(() => this.#run(stream, step)) : this.#run(stream, step)
  }

  async #run(stream: StreamRef, step: StreamStep): Promise<StepAnswer> {
    const { stopping, settings, nodeId } = this.#context
    checkStep(stream.name, step)
    const deadline = performance.now() + settings.appendTimeoutMs
    let uncertain: MillraceError | undefined
    const { firstMs, maxMs } = LEADER_BACKOFF
    for (let delayMs: number = firstMs; !stopping.aborted; delayMs = Math.min(2 * delayMs, maxMs)) {
      try {
        return await this.#attempt(stream, step, deadline)
      } catch (cause) {
        const error = withTimeline(stream, toMillraceError(cause))
        const isTransient = ERRORS[error.code].otherNodeMayHelp || error.code === 'REPLICA_BEHIND'
        if (error.outcome === 'unknown' && isTransient) uncertain = error
        const isFinal = !isTransient && error.code !== 'THROTTLED' && error.code !== 'DISK_FULL'
        if (isFinal) throw uncertain === undefined ? error : refusalAfterUnknownOutcome(step, error)
        const mayRetry = isTransient && !isRefusedAsNonMember(error) && (uncertain === undefined || isRepeatable(step))
        if (!mayRetry || performance.now() + delayMs >= deadline) throw answerFor(step, error, uncertain)
      }
      await sleep(delayMs, stopping)
    }
    const stopped = new MillraceError('SHUTTING_DOWN', `node ${nodeId} is stopping; send it again, to any node`)
    throw answerFor(step, stopped, uncertain)
  }

  #attempt(stream: StreamRef, step: StreamStep, deadline: number): Promise<StepAnswer> {
    const context = this.#context
    return atLeader(context, {
      topic: stream.topic,
      partition: stream.partition,
      forwarded: false,
      lastAsked: this.#lastAsked,
      here: local =>
        this.#watched(stream, context.nodeId, deadline, (resolve, reject) => {
          runLocally(context, local, stream.name, step).then(resolve, reject)
        }),
      there: node =>
        this.#watched(stream, node, deadline, (resolve, reject) => {
          context.counters.forwards++
          return this.#linkTo(node).pass({ stream, step, resolve, reject })
        }),
    })
  }

  /**
   * Runs one attempt of a stream operation, whose deadline a shared timer enforces.
   * @param start may return a function that cancels the attempt
   */
  #watched(
    stream: StreamRef,
    node: number,
    deadline: number,
    start: (resolve: (answer: StepAnswer) => void, reject: (error: unknown) => void) => (() => void) | undefined,
  ): Promise<StepAnswer> {
    const { promise, resolve, reject } = Promise.withResolvers<StepAnswer>()
    const attempt: Attempt = { stream, node, knownLeader: this.#leaderOf(stream), deadline, reject }
    const cancel = start(resolve, reject)
    if (cancel !== undefined) attempt.cancel = cancel
    this.#attempts.add(attempt)
    this.#startTicking()
    return promise.finally(() => this.#attempts.delete(attempt))
  }

  #linkTo(node: number): StepLink {
    const known = this.#links.get(node)
    if (known !== undefined && !known.isOver) return known
    known?.close()
    const link = new StepLink(node, this.#context.directory.clients(node))
    this.#links.set(node, link)
    return link
  }

  #startTicking(): void {
    this.#timer ??= setInterval(() => this.#tick(), TICK_MS).unref()
  }

  #tick(): void {
    const nowMs = performance.now()
    for (const attempt of this.#attempts) {
      const error = this.#problemOf(attempt, nowMs)
      if (error === undefined) continue
      attempt.cancel?.()
      attempt.reject(error)
    }
    if (this.#attempts.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
    if (this.#context.stopping.aborted) for (const link of this.#links.values()) link.close()
  }

  #problemOf({ stream, node, knownLeader, deadline }: Attempt, nowMs: number): MillraceError | undefined {
    const { nodeId, writes } = this.#context
    if (nowMs >= deadline) return new MillraceError('APPEND_TIMEOUT', `node ${node} has not answered in time`)
    if (node === nodeId || writes.isNodeStopping) return undefined
    // Fail early on a leader change: a frozen or partitioned node would otherwise block until the deadline.
    const leader = this.#leaderOf(stream)
    const isReplaced = leader === 0 ? !this.#context.isConnected(node) : leader !== node && leader !== knownLeader
    return isReplaced ? new MillraceError('LEADERSHIP_LOST', `node ${node} has stopped leading`) : undefined
  }

  #leaderOf({ topic, partition }: StreamRef): number {
    const { topics } = this.#context
    return knownTopic(topics, topic.name)?.id === topic.id ? topics.leaderOf(topic.name, partition) : 0
  }
}

/** Whether a stream operation is a write whose caller must learn from an error whether it may have been stored. */
function isWrite({ type }: StreamStep): boolean {
  return type === 'create' || type === 'append' || type === 'delete' || type === 'abandon'
}

/**
 * Marks a rejection's outcome as unknown: an earlier attempt may have been stored before the producer was fenced, the
 * stream deleted, or the partition halted.
 */
function refusalAfterUnknownOutcome(step: StreamStep, refusal: MillraceError): MillraceError {
  const { code, message, retryable, details } = refusal
  if (!isWrite(step) || CERTAIN_REFUSALS.has(code)) return refusal
  const options = { cause: refusal, outcome: 'unknown', retryable, details } as const
  return new MillraceError(code, `${message}; an earlier attempt of this call may have been stored`, options)
}

/**
 * Chooses the error to report after a stream operation's last attempt.
 * @param uncertain the error of an attempt that may have been stored
 */
function answerFor(step: StreamStep, last: MillraceError, uncertain: MillraceError | undefined): MillraceError {
  if (isWrite(step)) return uncertain ?? last
  return last.outcome === 'unknown' ? new MillraceError('NO_LEADER', last.message, { cause: last }) : last
}
