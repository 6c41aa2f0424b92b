/** Atomic append to several partitions, decided by the leader of the first one. */
import type { AppendAllRequest, ResultService } from '@millrace/proto'
import { LIMITS, MillraceError, OpenCalls } from '@millrace/record'
import type { AppendBatch } from '@millrace/topics'
import { appendedMessage } from '../../core/append/appended-message.ts'
import { withShortLists } from '../../core/append/key-conditions.ts'
import { cutoffsOf, inTime } from '../../core/calls/in-time.ts'
import { retryUnknownOutcome } from '../../core/calls/retry-unknown-outcome.ts'
import { requireKeys } from '../../core/catalogue/keyed-topic.ts'
import { awaitFeatureLevel } from '../../core/catalogue/level-rise.ts'
import { checkPartition, findTopic } from '../../core/catalogue/topic-lookup.ts'
import type { BrokerContext } from '../../core/cluster/broker-context.ts'
import type { PartitionMethod, Run } from '../../core/cluster/node-call.ts'
import { assertResultsSupported, checkPlainBatch, ResultsCheck } from './check-results.ts'

type Method = typeof ResultService.method.appendAll

export const appendAll: PartitionMethod<Method> = {
  split: async (context, request) => {
    await awaitFeatureLevel(context, context.stopping)
    assertResultsSupported(context)
    checkCall(request)
    const topic = await findTopic(context, request.topic, request.topicId, request.partition)
    checkPartition(topic, request.partition)
    if (batchOf(request).conditions !== undefined) await requireKeys(context, topic)
    const others = await new ResultsCheck(context).check(request.others)
    return { topic, requests: new Map([[request.partition, { ...request, topicId: BigInt(topic.id), others }]]) }
  },
  handle: async (_context, partition, request, call) => {
    const { caller, number, openFrom, retryAfterMs, others } = request
    const numbers = { number: Number(number), openFrom: Number(openFrom), retryAfterMs }
    const decided = partition.results.appendAll({ caller, ...numbers, batch: batchOf(request), others })
    const places = await inTime(decided, cutoffsOf(call)).catch((error: unknown) => {
      throw withShortLists(error)
    })
    return { appended: [request, ...others].map((part, i) => appendedMessage(part.partition, places[i]!)) }
  },
  join: ([answer]) => answer!,
}

/**
 * Maximum partitions for which this node keeps an AppendAll caller id. A bound is needed because the partition names
 * come from requests.
 */
const NODE_CALLERS_MAX = 4_096

/**
 * Gives AppendAll calls without a caller id a shared id of this node. One id per call would evict other callers'
 * deduplication state.
 */
export function withCaller(run: Run<Method>): Run<Method> {
  return async (context, request, call) => {
    if (request.caller.length > 0) return run(context, request, call)
    const calls = callsOf(context, `${request.topic}/${request.partition}`)
    const number = calls.begin()
    try {
      const named = { caller: calls.caller, number: BigInt(number), openFrom: BigInt(calls.openFrom) }
      return await retryUnknownOutcome(call, retryAfterMs => run(context, { ...request, ...named, retryAfterMs }, call))
    } finally {
      calls.end(number)
    }
  }
}

function callsOf(context: BrokerContext, partition: string): OpenCalls {
  const all = context.features.results.ownCalls
  // Bound the cache of per-partition ids under which this node deduplicates its AppendAll calls. Clearing is safe:
  // calls in flight keep their id.
  if (all.size >= NODE_CALLERS_MAX && !all.has(partition)) all.clear()
  const calls = all.get(partition) ?? new OpenCalls()
  all.set(partition, calls)
  return calls
}

function batchOf({ recordSet, expect, keyConditions }: AppendAllRequest): AppendBatch {
  return checkPlainBatch({ payload: recordSet, expect, keyConditions })
}

function checkCall({ caller, number, openFrom, others }: AppendAllRequest): void {
  if (others.some(({ lastRecord }) => lastRecord !== undefined))
    throw new MillraceError('INVALID_ARGUMENT', 'others.last_record: only the results of a job may have one')
  if (caller.length !== 16)
    throw new MillraceError('INVALID_ARGUMENT', `caller: must have 16 bytes, not ${caller.length}`)
  if (openFrom <= number && number - openFrom < LIMITS.openCallsMax && number <= Number.MAX_SAFE_INTEGER) return
  const message = `number: ${number} must be from open_from (${openFrom}) on, and less than ${LIMITS.openCallsMax} above it`
  throw new MillraceError('INVALID_ARGUMENT', message)
}
