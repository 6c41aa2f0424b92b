/** Routing strategies for unary methods: catalogue leader, partition leaders, all nodes, or a named node. */
import type { DescMethodUnary, MessageInitShape } from '@bufbuild/protobuf'
import { ERRORS, MillraceError } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import type { Partition, TopicInfo } from '@millrace/topics'
import { mapConcurrently } from '../../base/support/map-concurrently.ts'
import { isRefusedAsNonMember } from '../../base/support/non-member.ts'
import { retry } from '../../base/support/retry.ts'
import { within } from '../../base/support/timing.ts'
import { awaitFeatureLevel } from '../catalogue/level-rise.ts'
import { localPartition } from '../catalogue/topic-lookup.ts'
import type { BrokerContext } from '../cluster/broker-context.ts'
import type { RequestOf } from '../cluster/call-options.ts'
import { confirmLeadership } from '../cluster/leader-confirmation.ts'
import {
  ANSWER_MS,
  type HandledCall,
  type Handler,
  type PartitionMethod,
  type PerLeaderRead,
  type ScatterGatherMethod,
} from '../cluster/node-call.ts'
import { isLeaderMoved, LEADER_BACKOFF, notLeader } from '../cluster/not-leader.ts'
import { refuseIfRemoved } from '../cluster/removal.ts'
import { servesReads } from '../cluster/serves-reads.ts'
import { atLeader } from './leader-call.ts'
import { onThisNode, type Row } from './row.ts'

/** How long a node waits for its catalogue replica to apply a change that it forwarded. */
const CATCH_UP_MS = 1_000

/** Validates a call on every node that it passes through, throwing a MillraceError to reject it. */
type Check<M extends DescMethodUnary> = (
  context: BrokerContext,
  request: RequestOf<M>,
  call: HandledCall,
) => Promise<void> | void

/**
 * Routes a catalogue change to the catalogue leader, then waits so that the next call on this node sees it.
 *
 * @param check runs before forwarding, for checks that need the original caller's identity
 */
export function onCatalogueLeader<M extends DescMethodUnary>(method: M, handle: Handler<M>, check?: Check<M>): Row<M> {
  return onThisNode(method, async (context, request, call) => {
    await check?.(context, request, call)
    return retryOnLeaderChange(context, call, async () => {
      const { leading, leaderNode, term } = context.topics.catalogue
      if (leading) {
        await awaitFeatureLevel(context, call.signal)
        return handle(context, request, call)
      }
      const refusal = notLeader(context.directory, { what: 'the catalogue', leaderNode, term })
      if (call.forwarded || refusal.code !== 'NOT_LEADER') throw refusal
      const answer = await call.pass(leaderNode, request, { signal: call.signal })
      await within(CATCH_UP_MS, context.topics.waitCatalogue())
      return answer
    })
  })
}

/** Partitions that one call queries concurrently, so that it cannot exhaust the forwarding limit. */
const CONCURRENT_PARTITIONS = 16

/** Splits a call by partition and runs each part on that partition's leader. The first failure fails the call. */
export function onPartitionLeaders<M extends DescMethodUnary>(
  method: M,
  { split, handle, join, isRead = false, isBackground = false }: PartitionMethod<M>,
): Row<M> {
  return onThisNode(method, async (context, request, call) => {
    const { topic, requests } = await split(context, request)
    const answers = await mapConcurrently([...requests], CONCURRENT_PARTITIONS, ([partition, own]) => {
      const attempt = () =>
        atLeader(context, {
          topic,
          partition,
          forwarded: call.forwarded,
          isRead,
          here: local => withConfirmedRange(local, () => handle(context, local, own, call)),
          there: leader => call.pass(leader, own, { isBackground }),
        })
      return isBackground ? attempt() : retryOnLeaderChange(context, call, attempt)
    })
    return join(answers)
  })
}

/** Confirms leadership before reporting OFFSET_OUT_OF_RANGE, because a deposed leader lacks its successor's records. */
async function withConfirmedRange<T>(partition: Partition, handle: () => Promise<T>): Promise<T> {
  const { term } = partition.core
  try {
    return await handle()
  } catch (error) {
    if (!(error instanceof MillraceError && error.code === 'OFFSET_OUT_OF_RANGE')) throw error
    await confirmLeadership(partition)
    if (partition.core.term === term) throw error
    throw new MillraceError(
      'NO_LEADER',
      `the leader of ${partition.topic}/${partition.partition} has changed; try again`,
    )
  }
}

/**
 * Routes a multi-partition read with one request per leader node. If a leader has moved or is unknown, falls back to
 * one request per partition.
 */
export function onLeadingNodes<M extends DescMethodUnary>(
  method: M,
  { split, handle, join }: PerLeaderRead<M>,
): Row<M> {
  type Answer = MessageInitShape<M['output']>
  return onThisNode(method, async (context, request, call) => {
    const { topic, partitions, requestFor } = await split(context, request)
    const askNode = async (node: number, some: readonly number[]): Promise<Answer | undefined> => {
      if (node !== context.nodeId) return node === 0 || call.forwarded ? undefined : call.pass(node, requestFor(some))
      const locals = await Promise.all(some.map(partition => localPartition(context, topic, partition)))
      return locals.every(isServed) ? handle(context, locals, requestFor(some)) : undefined
    }
    const askOne = (partition: number): Promise<Answer> =>
      retryOnLeaderChange(context, call, () =>
        atLeader<Answer>(context, {
          topic,
          partition,
          forwarded: call.forwarded,
          isRead: true,
          here: local => handle(context, [local], requestFor([partition])),
          there: leader => call.pass(leader, requestFor([partition])),
        }),
      )
    const askAgain = (error: unknown): undefined => {
      const isOver = call.forwarded || call.signal.aborted || performance.now() > call.deadline - ANSWER_MS
      if (isOver || !(error instanceof MillraceError && ERRORS[error.code].otherNodeMayHelp)) throw error
    }
    const byNode = Map.groupBy(partitions, partition => likelyLeader(context, topic, partition))
    const answers = Array.from(byNode, async ([node, some]) => {
      const answer = await askNode(node, some).catch(askAgain)
      return answer ?? join(await mapConcurrently(some, CONCURRENT_PARTITIONS, askOne))
    })
    return join(await Promise.all(answers))
  })
}

function isServed(partition: Partition | undefined): partition is Partition {
  return partition !== undefined && servesReads(partition)
}

/**
 * Guesses a partition's leader: without a local replica, the first connected node in preference order. 0 if unknown.
 */
function likelyLeader({ topics, nodeId, isConnected }: BrokerContext, topic: TopicInfo, partition: number): number {
  const { replicas } = topic.partitions[partition]!
  if (replicas.some(({ node }) => node === nodeId)) return topics.leaderOf(topic.name, partition)
  return replicas.find(({ node }) => isConnected(node))?.node ?? 0
}

/** Timeout for the other nodes in a scatter-gather call. Late responses are left out of the result. */
const OTHERS_MS = 1_000

/** Scatter-gather routing: merges this node's partial response with those of other nodes. */
export function onAllNodes<M extends DescMethodUnary>(
  method: M,
  { handle, others, isForRouting, join }: ScatterGatherMethod<M>,
): Row<M> {
  return onThisNode(method, async (context, request, call) => {
    // A removed node is not told when its catalogue stops, so its response may lack what has been added since.
    if (!call.forwarded && isForRouting !== true) refuseIfRemoved(context)
    const own = await handle(context, request, call)
    if (call.forwarded) return own
    const asked = others(context, own, request).map(node => call.pass(node, request, { timeoutMs: OTHERS_MS }))
    const answers = await Promise.allSettled(asked)
    const known = answers.flatMap(answer => (answer.status === 'fulfilled' ? [answer.value] : []))
    // A node that has missed its removal learns of it only from the refusals of its peers.
    if (known.length === 0 && isForRouting !== true)
      for (const answer of answers)
        if (answer.status === 'rejected' && isRefusedAsNonMember(answer.reason)) throw answer.reason
    return join(context, request, [own, ...known], call)
  })
}

/** Timeout for a call to a named node. It is shorter than the CLI's timeout, so that the CLI receives the cause. */
const NAMED_NODE_MS = 3_000

/**
 * Routes a call to the node that the request names, for callers that can reach only one node.
 *
 * @param nodeOf extracts the target node; 0 means the receiving node
 */
export function onNamedNode<M extends DescMethodUnary>(
  method: M,
  handle: Handler<M>,
  nodeOf: (request: RequestOf<M>) => number,
): Row<M> {
  return onThisNode(method, (context, request, call) => {
    const { nodeId } = context
    const node = nodeOf(request)
    if (node === 0 || node === nodeId) return handle(context, request, call)
    if (call.forwarded) throw new MillraceError('UNREACHABLE', `the address of node ${node} leads to node ${nodeId}`)
    if (!context.isConnected(node))
      throw new MillraceError('UNREACHABLE', `node ${nodeId} is not connected to node ${node}`)
    return call.pass(node, request, { timeoutMs: NAMED_NODE_MS })
  })
}

/** How long a node that is cut off looks for a leader, however late the deadline is. Its caller can ask another node. */
const CUT_OFF_RETRY_MS = 10_000

/** Retries a call that stored nothing because the leader changed. Throws the last error at the deadline. */
export function retryOnLeaderChange<T>(
  { stopping, isCutOff }: BrokerContext,
  { forwarded, signal, deadline }: Pick<HandledCall, 'forwarded' | 'signal' | 'deadline'>,
  attempt: () => Promise<T> | T,
): Promise<T> {
  let firstFailureMs: number | undefined
  const mayRetry = (error: unknown, delayMs: number): boolean => {
    const nowMs = performance.now()
    firstFailureMs ??= nowMs
    const endMs = isCutOff?.() === true ? Math.min(deadline, firstFailureMs + CUT_OFF_RETRY_MS) : deadline
    const isOver = signal.aborted || stopping.aborted || nowMs + delayMs > endMs - ANSWER_MS
    return !forwarded && isLeaderMoved(error) && !isOver
  }
  return retry(attempt, { ...LEADER_BACKOFF, signal, mayRetry })
}
