/**
 * A flow as a plain object. The SDK returns it and HTTP sends it as JSON, so its members and their order are public.
 *
 * The index does not export this module, because the generated messages have the same names.
 */
import {
  type FlowCondition,
  type JobCounts as WireCounts,
  FlowState as WireState,
} from './gen/millrace/v1alpha1/result_state_pb.ts'
import type { Flow as WireFlow } from './gen/millrace/v1alpha1/results_pb.ts'

/**
 * `unscheduled`: jobs name the flow, but its last record is not scheduled yet. `finished`: the last record was
 * released.
 */
export type FlowState = 'unscheduled' | 'waiting' | 'finished' | 'cancelled'

/** `wait`: a parked job holds up its flow until it is retried or dropped. `count`: it ends as failed. */
export type OnParked = 'wait' | 'count'

/** A flow's job counts. Each ended job counts once, under its first outcome. */
export interface JobCounts {
  /** Jobs that were added to the flow so far. */
  readonly appended: number
  /** The sum of `done`, `dropped`, `cancelled`, `removed` and `failed`. */
  readonly ended: number
  /** Jobs that a worker has completed. */
  readonly done: number
  /** Jobs that were parked and then dropped. */
  readonly dropped: number
  /** Jobs that were cancelled, or skipped by a seek. */
  readonly cancelled: number
  /** Jobs that retention or a topic's deletion removed, or that lie before the consumer group's start. */
  readonly removed: number
  /** Jobs that are currently parked. They have not ended, unless they count as `failed`. */
  readonly parked: number
  /** Number of parked jobs if `onParked: 'count'` counts them as ended, otherwise 0. */
  readonly failed: number
}

export interface PartitionJobs extends JobCounts {
  /** The name of the topic that stores the jobs. */
  readonly topic: string
  /** The partition that stores the jobs. */
  readonly partition: number
}

/** The progress of one flow condition. Counts lag by about a second. */
export interface FlowProgress extends JobCounts {
  /** The topic whose jobs count. Undefined if jobs of any topic count. */
  readonly topic: string | undefined
  /** The name of the consumer group whose jobs count. */
  readonly group: string
  /**
   * How many jobs must end. If the flow waits for all its jobs, this rises as jobs are added. 0 until the flow's last
   * record is scheduled.
   */
  readonly needed: number
  /** Whether the flow's condition waits for all jobs (`jobs`) or for a given number of them (`done`). */
  readonly kind: 'jobs' | 'done'
  /** Whether a parked job holds up the flow (`wait`), or ends as failed (`count`). */
  readonly onParked: OnParked
  /** Partitions with open jobs. Only `flows.get` lists them, and only until the flow ends. */
  readonly open: readonly PartitionJobs[]
  /**
   * How many of the condition's `jobs` the caller has yet to add. What the jobs of the flow or of its inner flows add
   * through `ack` does not count. Absent if there are none, or the flow has ended.
   */
  readonly missingFromCaller?: number
}

/** The state and progress of a flow: a set of jobs, and a last record that waits for them. */
export interface Flow {
  /** The topic of the flow's last record. */
  readonly topic: string
  /** The flow's id, which names it together with `topic`. */
  readonly id: string
  /** Whether the flow's last record is not scheduled yet, waits, was released or was cancelled. */
  readonly state: FlowState
  /**
   * The progress of each flow condition. Until its last record is scheduled, the flow instead lists each consumer group
   * that has jobs of it.
   */
  readonly after: readonly FlowProgress[]
  /** When the flow's last record was scheduled, in Unix milliseconds. */
  readonly startTime: number | undefined
  /** When the flow finished or was cancelled, in Unix milliseconds. Undefined until then. */
  readonly endTime: number | undefined
  /** Inner flows that wait, at most ten for each partition. Only `flows.get` lists them. Absent if there are none. */
  readonly innerFlows?: readonly { readonly topic: string; readonly id: string }[]
  /**
   * The number of unfinished jobs that continue after the flow was cancelled or finished early. `cancel` with `jobs` ends
   * them. Absent if there are none.
   */
  readonly openJobs?: number
}

/** The counts of a flow when it finished. Its last record has them as JSON in the header {@link FLOW_HEADER}. */
export interface FlowSummary {
  readonly id: string
  readonly after: readonly Omit<FlowProgress, 'open' | 'missingFromCaller'>[]
}

export const FLOW_HEADER = 'millrace-flow'

export const FLOW_STATES: Readonly<Record<FlowState, WireState>> = {
  unscheduled: WireState.UNSPECIFIED,
  waiting: WireState.WAITING,
  finished: WireState.FINISHED,
  cancelled: WireState.CANCELLED,
}

/** Converts a flow message to a plain object. `state` is undefined if only a newer version knows it. */
export function plainFlow(flow: WireFlow): Omit<Flow, 'state'> & { readonly state: FlowState | undefined } {
  return {
    topic: flow.topic,
    id: flow.id,
    state: (Object.keys(FLOW_STATES) as FlowState[]).find(name => FLOW_STATES[name] === flow.state),
    after: flow.after.map(({ condition, counts, open, missingFromCaller }) => ({
      topic: condition?.topic || undefined,
      group: condition?.group ?? '',
      needed: Math.max(
        Number(condition?.done ?? 0),
        condition?.awaitsAll && counts ? Number(counts.appended + counts.missing) : 0,
      ),
      ...countsOf(counts, condition),
      kind: condition?.awaitsAll ? 'jobs' : 'done',
      onParked: condition?.countsParked ? 'count' : 'wait',
      open: open.map(jobs => ({ topic: jobs.topic, partition: jobs.partition, ...countsOf(jobs.counts, condition) })),
      ...(missingFromCaller > 0n && { missingFromCaller: Number(missingFromCaller) }),
    })),
    startTime: Number(flow.startTime) || undefined,
    endTime: Number(flow.endTime) || undefined,
    ...(flow.innerFlows.length > 0 && { innerFlows: flow.innerFlows.map(({ topic, id }) => ({ topic, id })) }),
    ...(flow.openJobs > 0n && { openJobs: Number(flow.openJobs) }),
  }
}

function countsOf(counts: WireCounts | undefined, condition: FlowCondition | undefined): JobCounts {
  const { appended = 0n, done = 0n, dropped = 0n, cancelled = 0n, removed = 0n, parked = 0n } = counts ?? {}
  const failed = condition?.countsParked ? parked : 0n
  return {
    appended: Number(appended),
    ended: Number(done + dropped + cancelled + removed + failed),
    done: Number(done),
    dropped: Number(dropped),
    cancelled: Number(cancelled),
    removed: Number(removed),
    parked: Number(parked),
    failed: Number(failed),
  }
}
