/** Finds the records of a batch that a node has refused as jobs of a flow, so that the others can be resent. Pure. */
import { type FlowName, type MillraceError, recordSetFlows } from '@millrace/record'
import type { Failure } from '../lane/answer.ts'
import { failureError } from '../links/append-failure.ts'
import { type AppendBatch, keepRecords } from './append-batch.ts'
import type { AppendWaiter } from './append-waiter.ts'
import { numbers } from './key-conditions.ts'

/**
 * Works out which records of a batch fail when a node rejects jobs of a flow. A rejected job fails together with its
 * call's other jobs of that flow, or with the whole call if that is atomic.
 *
 * @param batch must be known not to be stored
 */
export function withRefusedJobs(failure: Failure, batch: AppendBatch, topic: string, partition: number): Failure {
  const { code, details: { records, ...details } = {} } = failure
  const isDenied = code === 'PERMISSION_DENIED' && details.topic !== topic
  if (!isDenied && !(code === 'INVALID_ARGUMENT' && 'flowId' in details)) return failure
  const { recordSet, waiters, routes } = batch
  const flows = recordSetFlows(recordSet) ?? []
  const named = new Set(numbers(failure, 'records'))
  const isRefused = (flow: FlowName, i: number): boolean => {
    if (isDenied) return flow.topic === details.topic
    return records === undefined ? flow.topic === details.flowTopic && flow.id === details.flowId : named.has(i)
  }
  const unitOf = (i: number): object | undefined => routes[i]!.together ?? routes[i]!.condition ?? flows[i]
  const byCall = new Map<AppendWaiter, Map<object | undefined, MillraceError>>()
  for (const [i, flow] of flows.entries()) {
    if (flow === undefined || !isRefused(flow, i)) continue
    const units = byCall.get(waiters[i]!) ?? new Map<object | undefined, MillraceError>()
    if (units.has(unitOf(i))) continue
    const own = { ...failure, details: { ...details, flowTopic: flow.topic, flowId: flow.id } }
    const error = failureError(own, `append to ${topic}/${partition} for flow ${flow.topic}/${flow.id}: `)
    byCall.set(waiters[i]!, units.set(unitOf(i), error))
  }
  const errors = waiters.map((waiter, i) => byCall.get(waiter)?.get(unitOf(i)))
  const keep = errors.map(error => error === undefined)
  // The remaining records' timestamps may be too far apart for one record set.
  if (byCall.size === 0 || !keepRecords({ ...batch }, keep)) return failure
  return { ...failure, errors, refuses: keep.includes(true) ? 'some' : 'all' }
}
