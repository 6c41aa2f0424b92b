/** Finds the jobs or scheduled records for which a node has refused a batch, so that the others can be resent. Pure. */
import { type FlowName, type MillraceError, recordSetFlows } from '@millrace/record'
import type { Failure } from '../lane/answer.ts'
import { failureError } from '../links/append-failure.ts'
import { type AppendBatch, isScheduled, keepRecords } from './append-batch.ts'
import type { AppendWaiter } from './append-waiter.ts'
import { numbers } from './key-conditions.ts'

/** Each record's error, or undefined for a record that is not at fault. Empty if the failure concerns the whole batch. */
type RecordErrors = readonly (MillraceError | undefined)[]

/**
 * Narrows a failure to the records that caused it, if it says which.
 *
 * @param batch must be known not to be stored
 */
export function withRefusedRecords(failure: Failure, batch: AppendBatch, topic: string, partition: number): Failure {
  const errors = (isScheduled(batch) ? scheduleErrors : jobErrors)(failure, batch, topic, partition)
  const keep = errors.map(error => error === undefined)
  // The remaining records' timestamps may be too far apart for one record set.
  if (!keep.includes(false) || !keepRecords({ ...batch }, keep)) return failure
  return { ...failure, errors, refuses: keep.includes(true) ? 'some' : 'all' }
}

/** A node lists invalid records. A cluster whose feature level is too low for rules may still accept the other records. */
function scheduleErrors(failure: Failure, { routes }: AppendBatch, topic: string, partition: number): RecordErrors {
  const { records: _records, ...details } = failure.details ?? {}
  const named = new Set(numbers(failure, 'records'))
  const error = failureError({ ...failure, details }, `append to ${topic}/${partition}: `)
  return routes.map(({ schedule }, i) =>
    named.has(i) || (failure.code === 'UNSUPPORTED' && schedule?.rules !== undefined) ? error : undefined,
  )
}

/** A rejected job fails together with its call's other jobs of that flow, or with the whole call if that is atomic. */
function jobErrors(failure: Failure, batch: AppendBatch, topic: string, partition: number): RecordErrors {
  const { code, details: { records, ...details } = {} } = failure
  const isDenied = code === 'PERMISSION_DENIED' && details.topic !== topic
  if (!isDenied && !(code === 'INVALID_ARGUMENT' && 'flowId' in details)) return []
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
  return waiters.map((waiter, i) => byCall.get(waiter)?.get(unitOf(i)))
}
