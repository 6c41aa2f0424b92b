/**
 * Appends a checked batch on the leader of its partition, within a time limit. For HTTP and unary appends, whose
 * callers do not know the leader.
 *
 * A batch is sent again only if the last attempt failed with the outcome `not_stored`, so it is never stored twice.
 */
import { create } from '@bufbuild/protobuf'
import { AppendRequestSchema, ExpectationSchema, ProducerPositionSchema } from '@millrace/proto'
import { invariants, MillraceError } from '@millrace/record'
import { performance, TIMER_MS_MAX } from '@millrace/record/real-timers'
import type { AppendBatch, Appended, Partition, TopicInfo } from '@millrace/topics'
import { retry } from '../../base/support/retry.ts'
import { type Cutoff, inTime, reserveOf } from '../calls/in-time.ts'
import { atLeader } from '../calls/leader-call.ts'
import { requireKeys } from '../catalogue/keyed-topic.ts'
import { checkPartition } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import { isLeaderMoved, LEADER_BACKOFF } from '../cluster/not-leader.ts'
import { appendedOf } from './appended-message.ts'
import { conditionMessage } from './key-conditions.ts'
import { appendCounted, checkSupported, scheduleCounted } from './partition-append.ts'

export interface AppendCall {
  /** Another node forwarded the call: it is not forwarded again. */
  readonly forwarded: boolean
  /** Deadline on the `performance.now()` clock. */
  readonly deadline: number
  readonly signal: AbortSignal
  /** Expected id of the topic; 0 accepts any topic of this name. */
  readonly topicId?: bigint
}

/**
 * Appends one batch on the partition's leader.
 *
 * @throws MillraceError UNSUPPORTED and the errors of `Partition.append`; APPEND_TIMEOUT and CANCELLED with outcome
 * `unknown` once a leader has the batch
 */
export function appendToLeader(
  context: BrokerContext,
  topic: TopicInfo,
  partition: number,
  batch: AppendBatch,
  call: AppendCall,
): Promise<Appended> {
  checkPartition(topic, partition)
  checkSupported(context, batch)
  return context.writes.run(() => attempts(context, topic, partition, batch, call))
}

async function attempts(
  context: BrokerContext,
  topic: TopicInfo,
  partition: number,
  batch: AppendBatch,
  call: AppendCall,
): Promise<Appended> {
  const { stopping, nodeId } = context
  const { forwarded, signal, deadline } = call
  // Check before forwarding too: a leader of an older version would store the batch and ignore its conditions.
  if (batch.conditions !== undefined) await requireKeys(context, topic)
  const attempt = (): Promise<Appended> =>
    atLeader(context, {
      topic,
      partition,
      forwarded,
      here: local => appendLocally(context, local, batch, call),
      there: leader => appendRemotely(context, leader, topic, partition, batch, call),
    })
  const isOver = (delayMs: number): boolean =>
    signal.aborted || stopping.aborted || performance.now() + delayMs >= deadline
  let refusal: MillraceError | undefined
  const mayRetry = (error: unknown, delayMs: number): boolean => {
    if (!isLeaderMoved(error)) return false
    refusal = error as MillraceError
    return !forwarded && !isOver(delayMs)
  }
  try {
    return await retry(attempt, { ...LEADER_BACKOFF, signal, mayRetry })
  } catch (cause) {
    if (refusal !== undefined && cause instanceof MillraceError && cause.code === 'APPEND_TIMEOUT')
      throw new MillraceError(cause.code, `${cause.message}; the attempt before: ${refusal.message}`, { cause })
    if (!stopping.aborted || !isLeaderMoved(cause)) throw cause
    throw new MillraceError('SHUTTING_DOWN', `node ${nodeId} is stopping; send it again, to any node`, { cause })
  }
}

function appendLocally(
  context: BrokerContext,
  partition: Partition,
  batch: AppendBatch,
  { deadline, signal }: AppendCall,
): Promise<Appended> {
  const late = () => new MillraceError('APPEND_TIMEOUT', `no commit within the time limit on node ${context.nodeId}`)
  const gone = () => new MillraceError('CANCELLED', 'the caller gave up while the append was in flight')
  const cutoffs: Cutoff[] = [{ deadline, error: late }]
  // Only an abort during the append cancels the wait. If the signal had already fired, the append's result is still
  // reported.
  if (!signal.aborted) cutoffs.push({ signal, error: gone })
  const appended = new Promise<Appended>((stored, failed) => {
    if (batch.isCommand === true) scheduleCounted(context, partition, batch, { stored, failed }).catch(failed)
    else appendCounted(context, partition, batch, { stored, failed })
  })
  return inTime(appended, cutoffs)
}

/**
 * The leader's timeout is shorter by this margin, so that its response arrives before the forwarding node times out.
 */
const ANSWER_MARGIN_MS = 50

async function appendRemotely(
  context: BrokerContext,
  node: number,
  topic: TopicInfo,
  partition: number,
  batch: AppendBatch,
  { deadline, signal, topicId = 0n }: AppendCall,
): Promise<Appended> {
  const leftMs = Math.max(1, Math.floor(deadline - performance.now()))
  // connect-es timers cannot exceed TIMER_MS_MAX. For longer deadlines, the leader's own timeout applies.
  const isLimited = leftMs <= TIMER_MS_MAX
  const request = create(AppendRequestSchema, {
    topic: topic.name,
    partition,
    body: { case: 'recordSet', value: batch.payload },
    timeoutMs: isLimited ? leftMs - reserveOf(leftMs, ANSWER_MARGIN_MS) : 0,
    topicId,
  })
  if (batch.producer !== undefined) request.producer = create(ProducerPositionSchema, batch.producer)
  if (batch.expect !== undefined) {
    const condition = { case: 'partitionOffset', value: BigInt(batch.expect.offset) } as const
    request.expect = create(ExpectationSchema, { condition })
  }
  if (batch.conditions !== undefined) request.keyConditions = batch.conditions.map(conditionMessage)
  invariants?.reached('an append is forwarded')
  const { appended } = await context.forwarder.run(node, clients =>
    clients.log.append(request, { signal, ...(isLimited && { timeoutMs: leftMs }) }),
  )
  const first = appended[0]
  if (first === undefined) throw new MillraceError('INTERNAL', `node ${node} answered an append without a result`)
  return appendedOf(first)
}
