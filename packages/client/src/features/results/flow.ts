/** A flow as callers describe it, and its conversion to and from messages. */
import type { Flow as WireFlow } from '@millrace/proto'
import { type Flow, plainFlow } from '@millrace/proto/plain-flow'
import { checkNumber, checkOptions, LIMITS, MillraceError, validateTopicName } from '@millrace/record'
import type { AppendInput } from '../../producer/append-input.ts'
import { checkGroup } from '../groups/group-options.ts'

/** A consumer group has ended so many of the records that are `partOf` the flow. */
export interface FlowCondition {
  /** Of the jobs. Default: any. */
  readonly topic?: string | undefined
  readonly group: string
  /** Jobs that were dropped, cancelled or removed count too. Parked ones do not. */
  readonly done: number
}

/** The last record of a flow. */
export interface FlowInput<T, K = string>
  extends Pick<AppendInput<T, K>, 'key' | 'value' | 'headers' | 'contentType' | 'partOf' | 'signal'> {
  /** Names the flow, together with the topic. */
  readonly id: string
  /** The record comes when all of these hold: at most 16. */
  readonly after: FlowCondition | readonly FlowCondition[]
}

export function isFlowInput<T, K>(input: Pick<FlowInput<T, K>, 'value'>): input is FlowInput<T, K> {
  return (input as Partial<FlowInput<T, K>> | null | undefined)?.after !== undefined
}

/** @throws INVALID_ARGUMENT, INVALID_NAME */
export function wireConditions(after: FlowInput<unknown>['after']): { topic: string; group: string; done: bigint }[] {
  const conditions = [after].flat()
  if (conditions.length === 0 || conditions.length > LIMITS.flowConditionsMax) {
    const message = `after: takes 1 to ${LIMITS.flowConditionsMax} conditions, not ${conditions.length}`
    throw new MillraceError('INVALID_ARGUMENT', message)
  }
  return Array.from(conditions, condition => {
    checkOptions('after', condition, ['topic', 'group', 'done'])
    const { topic, group, done } = condition ?? {}
    if (topic !== undefined) validateTopicName(topic)
    return { topic: topic ?? '', group: checkGroup(group), done: BigInt(checkNumber('offset', done, 'after.done')) }
  })
}

/** @throws UNSUPPORTED for a state of a later version */
export function flowOf(wire: WireFlow): Flow {
  const flow = plainFlow(wire)
  const { topic, id, state } = flow
  if (state !== undefined) return { ...flow, state }
  throw new MillraceError('UNSUPPORTED', `flow ${id} of ${topic} has the state ${wire.state}: upgrade this client`)
}
