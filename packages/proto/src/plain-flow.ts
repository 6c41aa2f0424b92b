/**
 * A flow as a plain object. The SDK returns it and HTTP sends it as JSON, so its members and their order are public.
 *
 * The index does not export this module, because the generated messages have the same names.
 */
import { type JobCounts as WireCounts, FlowState as WireState } from './gen/millrace/v1alpha1/result_state_pb.ts'
import type { Flow as WireFlow } from './gen/millrace/v1alpha1/results_pb.ts'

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
  /** The topic of the jobs; undefined: any. */
  readonly topic: string | undefined
  readonly group: string
  /** The condition holds when `ended` reaches this. 0 while the flow is `unscheduled`. */
  readonly needed: number
  /** Partitions with jobs that have not ended. Only from `flows.get`, and only until the flow is over. */
  readonly open: readonly PartitionJobs[]
}

export interface Flow {
  /** The topic of its last record. */
  readonly topic: string
  readonly id: string
  readonly state: FlowState
  /** One for each condition. While it is `unscheduled`: one for each consumer group that has its jobs. */
  readonly after: readonly FlowProgress[]
  /** When its last record was scheduled, milliseconds since 1970. */
  readonly startTime: number | undefined
  readonly endTime: number | undefined
}

export const FLOW_STATES: Readonly<Record<FlowState, WireState>> = {
  unscheduled: WireState.UNSPECIFIED,
  waiting: WireState.WAITING,
  finished: WireState.FINISHED,
  cancelled: WireState.CANCELLED,
}

/** The state is undefined if only a later version knows it. */
export function plainFlow(flow: WireFlow): Omit<Flow, 'state'> & { readonly state: FlowState | undefined } {
  return {
    topic: flow.topic,
    id: flow.id,
    state: (Object.keys(FLOW_STATES) as FlowState[]).find(name => FLOW_STATES[name] === flow.state),
    after: flow.after.map(({ condition, counts, open }) => ({
      topic: condition?.topic || undefined,
      group: condition?.group ?? '',
      needed: Number(condition?.done ?? 0),
      ...countsOf(counts),
      open: open.map(jobs => ({ topic: jobs.topic, partition: jobs.partition, ...countsOf(jobs.counts) })),
    })),
    startTime: Number(flow.startTime) || undefined,
    endTime: Number(flow.endTime) || undefined,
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
