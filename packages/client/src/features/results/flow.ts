/** A flow as callers describe it and see it. */
import { type JobCounts as WireCounts, type Flow as WireFlow, FlowState as WireState } from '@millrace/proto'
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

/** `unscheduled`: jobs name the flow, and its last record was not scheduled yet. `finished`: that record has come. */
export type FlowState = 'unscheduled' | 'waiting' | 'finished' | 'cancelled'

/** Each job that has ended counts once, in the way in which it ended first. */
export interface JobCounts {
  readonly appended: number
  /** The sum of the next four. */
  readonly ended: number
  readonly done: number
  /** Parked, and then dropped. */
  readonly dropped: number
  /** Cancelled, or passed over by a seek. */
  readonly cancelled: number
  /** Removed by retention, or in front of the start of the group. */
  readonly removed: number
  /** Parked now. These have not ended. */
  readonly parked: number
}

export interface PartitionJobs extends JobCounts {
  readonly topic: string
  readonly partition: number
}

/** How far one condition is, up to about a second ago. */
export interface FlowProgress extends JobCounts {
  /** Of the jobs; undefined: any. */
  readonly topic: string | undefined
  readonly group: string
  /** The condition holds when `ended` reaches this. 0 while the flow is `unscheduled`. */
  readonly needed: number
  /** Partitions with jobs that have not ended. Only from `flows.get`, and only until the flow is over. */
  readonly open: readonly PartitionJobs[]
}

export interface Flow {
  /** Of its last record. */
  readonly topic: string
  readonly id: string
  readonly state: FlowState
  /** One for each condition. While it is `unscheduled`: one for each consumer group that has its jobs. */
  readonly after: readonly FlowProgress[]
  /** When its last record was scheduled, milliseconds since 1970. */
  readonly startTime: number | undefined
  readonly endTime: number | undefined
}

export const WIRE_STATES: Readonly<Record<FlowState, WireState>> = {
  unscheduled: WireState.UNSPECIFIED,
  waiting: WireState.WAITING,
  finished: WireState.FINISHED,
  cancelled: WireState.CANCELLED,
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
export function flowOf({ topic, id, state: wireState, after, startTime, endTime }: WireFlow): Flow {
  const state = (Object.keys(WIRE_STATES) as FlowState[]).find(name => WIRE_STATES[name] === wireState)
  if (state === undefined)
    throw new MillraceError('UNSUPPORTED', `flow ${id} of ${topic} has the state ${wireState}: upgrade this client`)
  return {
    topic,
    id,
    state,
    after: after.map(({ condition, counts, open }) => ({
      topic: condition?.topic || undefined,
      group: condition?.group ?? '',
      needed: Number(condition?.done ?? 0),
      ...countsOf(counts),
      open: open.map(jobs => ({ topic: jobs.topic, partition: jobs.partition, ...countsOf(jobs.counts) })),
    })),
    startTime: Number(startTime) || undefined,
    endTime: Number(endTime) || undefined,
  }
}

function countsOf(counts: WireCounts | undefined): JobCounts {
  const { appended = 0n, done = 0n, dropped = 0n, cancelled = 0n, removed = 0n, parked = 0n } = counts ?? {}
  return {
    appended: Number(appended),
    ended: Number(done + dropped + cancelled + removed),
    done: Number(done),
    dropped: Number(dropped),
    cancelled: Number(cancelled),
    removed: Number(removed),
    parked: Number(parked),
  }
}
