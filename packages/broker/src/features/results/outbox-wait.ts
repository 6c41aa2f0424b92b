/**
 * Delays a topic's deletion until its outboxes are delivered. The jobs behind those results are acknowledged, so
 * nothing would produce the results again.
 *
 * Invariant: results known to be pending are abandoned only after the full wait, never because of a short caller
 * deadline.
 */
import { type OutboxTarget, ResultService, type TopicService } from '@millrace/proto'
import { LIMITS, MillraceError } from '@millrace/record'
import { performance, sleep } from '@millrace/record/real-timers'
import { CHECK_TOPIC_NAME, type TopicInfo } from '@millrace/topics'
import { mapConcurrently } from '../../base/support/map-concurrently.ts'
import { findTopicOrAdvise, knownTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { HandledCall, RoutedCall, Run } from '../../core/cluster/node-call.ts'

type DeleteTopic = typeof TopicService.method.deleteTopic

/** Timeout of the topic deletion itself, the same as for other catalogue changes. */
export const DELETION_MS = 10_000
/** Part of the caller's deadline that is reserved for the topic deletion itself. */
const RESERVE_MS = 1_000
/**
 * How long to wait for unresponsive partitions: about one election. A topic with lost partitions must stay easy to
 * delete.
 */
const SILENT_MS = 4_000
/** Bounds on the timeout of a DescribeOutbox request. One poll takes at most two such timeouts. */
const ASK_MIN_MS = 250
const ASK_MAX_MS = 2_000
const PAUSE_MS = 100
/** Concurrency when outboxes are queried per partition because some partitions do not respond. */
const CONCURRENT_PARTITIONS = 64

/**
 * Wraps topic deletion so that the receiving node first waits for the topic's outboxes to drain.
 *
 * @throws MillraceError CHANGE_IN_PROGRESS if results are still pending at the caller's deadline; UNKNOWN_TOPIC
 */
export function afterOutboxes(remove: Run<DeleteTopic>, waitMs: number = LIMITS.outboxWaitMs): Run<DeleteTopic> {
  return async (context, request, call) => {
    if (call.forwarded || !context.topics.results.isSupported) return remove(context, request, forDeletion(call))
    const topic = await findTopicOrAdvise(context, request.name, CHECK_TOPIC_NAME)
    const outboxes = new Outboxes(context, topic)
    await outboxes.wait(call, waitMs)
    const answer = await remove(context, request, forDeletion(call))
    outboxes.logLoss()
    return answer
  }
}

/**
 * Gives the topic deletion its own, shorter deadline. If the catalogue has no leader, the call would otherwise also
 * wait out the time allowed for draining outboxes.
 */
function forDeletion(call: RoutedCall<DeleteTopic>): RoutedCall<DeleteTopic> {
  const deadline = Math.min(call.deadline, performance.now() + DELETION_MS)
  const timeoutMs = (): number => Math.max(1, Math.floor(deadline - performance.now()))
  return {
    ...call,
    deadline,
    pass: (node, request, options) => call.pass(node, request, { timeoutMs: timeoutMs(), ...options }),
  }
}

class Outboxes {
  readonly #context: BrokerContext
  readonly #topic: TopicInfo
  /** Undelivered results for other topics, as last reported by each partition. */
  #waiting: readonly OutboxTarget[] = []
  /** Partitions that did not respond to the last poll. */
  #silent: readonly number[] = []

  constructor(context: BrokerContext, topic: TopicInfo) {
    this.#context = context
    this.#topic = topic
  }

  async wait({ signal, deadline }: HandledCall, waitMs: number): Promise<void> {
    const { name, id } = this.#topic
    const { topics, stopping, nodeId } = this.#context
    const start = performance.now()
    for (;;) {
      const leftMs = deadline - RESERVE_MS - performance.now()
      await this.#poll(signal, Math.max(ASK_MIN_MS, Math.min(ASK_MAX_MS, leftMs / 2)))
      if (stopping.aborted) throw new MillraceError('SHUTTING_DOWN', `node ${nodeId} is stopping`)
      if (signal.aborted) throw new MillraceError('CANCELLED', `topic ${name} was not deleted: the caller has left`)
      // Compare ids: the topic may have been deleted and recreated under the same name.
      if (knownTopic(topics, name)?.id !== id) throw new MillraceError('UNKNOWN_TOPIC', `topic ${name} was deleted`)
      const now = performance.now()
      const isCallOver = now + PAUSE_MS + 2 * ASK_MIN_MS + RESERVE_MS > deadline
      if (now - start >= waitMs) return
      if (this.#waiting.length > 0 && isCallOver) throw this.#refusal(waitMs)
      if (this.#waiting.length === 0 && (this.#silent.length === 0 || isCallOver || now - start >= SILENT_MS)) return
      await sleep(PAUSE_MS)
    }
  }

  logLoss(): void {
    const { log } = this.#context
    const topic = this.#topic.name
    if (this.#waiting.length > 0)
      log.error({ topic }, `topic ${topic} was deleted with results in its outbox, which are lost: ${this.#describe()}`)
    if (this.#silent.length > 0) {
      const message = `topic ${topic} was deleted while partitions did not answer: results in their outboxes, if any, are lost`
      log.warn({ topic, partitions: this.#silent }, message)
    }
  }

  async #poll(signal: AbortSignal, askMs: number): Promise<void> {
    const all = await this.#ask(undefined, signal, performance.now() + askMs)
    if (all !== undefined) {
      this.#waiting = all
      this.#silent = []
      return
    }
    const end = performance.now() + askMs
    // Query each partition separately, so that a leaderless one does not hide the outboxes of the others.
    const partitions = this.#topic.partitions.map(({ partition }) => partition)
    const answers = await mapConcurrently(partitions, CONCURRENT_PARTITIONS, partition =>
      this.#ask(partition, signal, end),
    )
    const before = Map.groupBy(this.#waiting, ({ fromPartition }) => fromPartition)
    this.#waiting = partitions.flatMap((partition, i) => answers[i] ?? before.get(partition) ?? [])
    this.#silent = partitions.filter((_, i) => answers[i] === undefined)
  }

  /**
   * Fetches the undelivered results for other topics.
   * @returns undefined if the request failed
   */
  async #ask(partition: number | undefined, signal: AbortSignal, deadline: number) {
    const topic = this.#topic.name
    const request = { topic, ...(partition !== undefined && { partition }) }
    try {
      const { targets } = await this.#context.call(ResultService.method.describeOutbox, request, { signal, deadline })
      return targets.filter(target => target.topic !== topic)
    } catch (error) {
      if (error instanceof MillraceError || signal.aborted) return undefined
      throw error
    }
  }

  #describe(): string {
    const byTarget = Map.groupBy(this.#waiting, ({ topic, partition }) => `${topic}/${partition}`)
    const sum = (targets: readonly OutboxTarget[]): bigint => targets.reduce((all, { records }) => all + records, 0n)
    return Array.from(byTarget, ([name, targets]) => `${sum(targets)} for ${name}`).join(', ')
  }

  #refusal(waitMs: number): MillraceError {
    const { name } = this.#topic
    return new MillraceError(
      'CHANGE_IN_PROGRESS',
      `topic ${name} was not deleted, since results of its jobs have not reached their topics. Stop its workers and see millrace topics describe ${name}. millrace topics delete waits ${waitMs / 1_000} s for them, and then discards them`,
    )
  }
}
