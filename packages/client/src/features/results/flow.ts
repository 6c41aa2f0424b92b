/** The input types of flows, and their conversion to and from protocol messages. */
import type { FlowCondition as WireCondition, Flow as WireFlow } from '@millrace/proto'
import { type Flow, type OnParked, plainFlow } from '@millrace/proto/plain-flow'
import { checkNumber, checkOptions, checkRecordId, LIMITS, MillraceError, validateTopicName } from '@millrace/record'
import type { AppendInput } from '../../producer/append-input.ts'
import { checkGroup } from '../groups/group-options.ts'

interface ConditionBase {
  /** The topic whose jobs the flow waits for. Default: any. */
  readonly topic?: string | undefined
  /** The consumer group that handles the jobs. */
  readonly group: string
  /** Whether the flow waits for parked jobs or counts them as ended. Default: the flow's own `onParked`. */
  readonly onParked?: OnParked | undefined
}

/** A condition that is met when a consumer group has finished all jobs of the flow. Needs feature level 16. */
export interface AllJobsCondition extends ConditionBase {
  /** How many jobs the caller adds. The flow also waits for the jobs that these add as results, and for any other open job. */
  readonly jobs: number
  /** Not allowed together with `jobs`. */
  readonly done?: undefined
}

/**
 * A condition that is met once a consumer group has finished a given number of the flow's jobs, even if others are
 * open.
 */
export interface FlowCondition extends ConditionBase {
  /** Number of jobs that must finish. Dropped, cancelled and removed jobs count too. */
  readonly done: number
  /** Not allowed together with `done`. */
  readonly jobs?: undefined
}

/** The last record of a flow. */
export interface FlowInput<T, K = string>
  extends Pick<AppendInput<T, K>, 'key' | 'value' | 'headers' | 'contentType' | 'partOf' | 'signal'> {
  /** Identifies the flow within the topic. */
  readonly id: string
  /** The record is released when all of these conditions are met. At most 16. */
  readonly after: AllJobsCondition | FlowCondition | readonly (AllJobsCondition | FlowCondition)[]
  /**
   * Whether to `wait` for parked jobs (default) or `count` them as ended, for conditions that do not say. `count` needs
   * feature level 16.
   */
  readonly onParked?: OnParked | undefined
}

/** A condition of a last record in `ack({ append })`. It is met when the consumer group has finished all jobs of the flow. */
export interface ResultJobsCondition extends ConditionBase {
  /** Not allowed: the jobs are those of the same acknowledgement. */
  readonly jobs?: undefined
  /** Not allowed. A condition with `done` is a {@link FlowCondition}. */
  readonly done?: undefined
}

/** The last record of a flow that a handler acknowledges together with the flow's jobs. Needs feature level 21. */
export interface LastRecordInput<T, K = string> extends Omit<FlowInput<T, K>, 'after' | 'signal'> {
  /** The record is released when all of these conditions are met. At most 16. */
  readonly after: ResultJobsCondition | FlowCondition | readonly (ResultJobsCondition | FlowCondition)[]
}

export type WireFlowCondition = Omit<WireCondition, '$typeName' | '$unknown'>

/** The members of {@link LastRecordInput}. `schedule()` also takes a `signal`. */
export const LAST_RECORD_MEMBERS = [
  'value',
  'key',
  'headers',
  'contentType',
  'id',
  'after',
  'onParked',
  'partOf',
] as const

/** @throws INVALID_ARGUMENT, RECORD_TOO_LARGE */
export function checkFlowId(call: string, id: string | undefined): string {
  if (id === undefined) {
    const message = `id: ${call} with after needs one, by which the jobs name their flow in partOf`
    throw new MillraceError('INVALID_ARGUMENT', message)
  }
  checkRecordId(id)
  return id
}

export function isFlowInput<T, K>(input: Pick<FlowInput<T, K>, 'value'>): input is FlowInput<T, K> {
  return (input as Partial<FlowInput<T, K>> | null | undefined)?.after !== undefined
}

/** @param isResult whether the last record is a result of a job, whose flow counts its jobs automatically */
export function wireConditions(
  { after, onParked }: Pick<FlowInput<unknown> | LastRecordInput<unknown>, 'after' | 'onParked'>,
  isResult: boolean,
): WireFlowCondition[] {
  const byDefault = countsParked(onParked) ?? false
  const conditions = [after].flat()
  if (conditions.length === 0 || conditions.length > LIMITS.flowConditionsMax) {
    const message = `after: takes 1 to ${LIMITS.flowConditionsMax} conditions, not ${conditions.length}`
    throw new MillraceError('INVALID_ARGUMENT', message)
  }
  return Array.from(conditions, condition => {
    checkOptions('after', condition, ['topic', 'group', 'jobs', 'done', 'onParked'])
    const { topic, group, jobs, done } = condition ?? {}
    if (topic !== undefined) validateTopicName(topic)
    if (isResult && jobs !== undefined) {
      const message = 'after.jobs: record() takes none. Leave it out: the jobs in the same ack() count automatically'
      throw new MillraceError('INVALID_ARGUMENT', message)
    }
    const awaitsAll = done === undefined
    if (!isResult && awaitsAll === (jobs === undefined))
      throw new MillraceError('INVALID_ARGUMENT', 'after: needs either jobs or done')
    return {
      topic: topic ?? '',
      group: checkGroup(group),
      done: BigInt(
        checkNumber('offset', awaitsAll ? (isResult ? 0 : jobs) : done, awaitsAll ? 'after.jobs' : 'after.done'),
      ),
      awaitsAll,
      countsParked: countsParked(condition.onParked) ?? byDefault,
    }
  })
}

function countsParked(onParked: OnParked | undefined): boolean | undefined {
  if (onParked === undefined) return undefined
  if (onParked === 'wait' || onParked === 'count') return onParked === 'count'
  throw new MillraceError('INVALID_ARGUMENT', `onParked: ${String(onParked)} is none of wait, count`)
}

/** @throws UNSUPPORTED if the flow has a state that only newer clients know */
export function flowOf(wire: WireFlow): Flow {
  const flow = plainFlow(wire)
  const { topic, id, state } = flow
  if (state !== undefined) return { ...flow, state }
  throw new MillraceError('UNSUPPORTED', `flow ${id} of ${topic} has the state ${wire.state}: upgrade this client`)
}
