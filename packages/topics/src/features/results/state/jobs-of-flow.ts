/** The state of one flow in a partition that has some of its jobs, and its checkpoint encoding. */
import { create } from '@bufbuild/protobuf'
import { type AddedJobs, type JobCounts, JobCountsSchema, JobsRowSchema, type OutcomeName } from '@millrace/proto'
import type { FlowName } from '@millrace/record'
import { messageCodec, type RowCodec } from '../../../checkpoints/row-table.ts'
import { flowOfKey } from './flow-names.ts'
import { OffsetRanges } from './offset-ranges.ts'

/** The jobs that one consumer group has settled. */
export interface EndedJobs extends Record<OutcomeName, number> {
  readonly jobs: OffsetRanges
  /** The consumer group's name; empty until an entry has carried it. */
  name: string
  /**
   * Fences of the flow's jobs in transit, by offset. These jobs count as done only once their results have left the
   * outbox.
   */
  delivering: Map<number, number> | undefined
}

export interface JobsOfFlow extends FlowName {
  readonly key: string
  readonly jobs: OffsetRanges
  /** When a job was last appended, or has ended. */
  timeMs: number
  /** Settled jobs by consumer group id. */
  readonly groups: Map<number, EndedJobs>
  /** Counts of child jobs sent to other partitions. See the protobuf message `JobsReport`. */
  sent: AddedJobs[]
  received: AddedJobs[]
  cancelledFlows: number
  finishedFlows: number
}

export function noEndedJobs(): EndedJobs {
  return { jobs: new OffsetRanges(), name: '', delivering: undefined, done: 0, dropped: 0, cancelled: 0, removed: 0 }
}

export function countsOf({ done, dropped, cancelled, removed }: EndedJobs): JobCounts {
  return create(JobCountsSchema, {
    done: BigInt(done),
    dropped: BigInt(dropped),
    cancelled: BigInt(cancelled),
    removed: BigInt(removed),
  })
}

/** Adds to a list of child job counts. Returns a new list, because reports in flight share the old one. */
export function withAdded(list: readonly AddedJobs[], added: AddedJobs): AddedJobs[] {
  const at = list.findIndex(({ key }) => key === added.key)
  return at < 0 ? [...list, added] : list.with(at, { ...added, jobs: added.jobs + list[at]!.jobs })
}

const ROW = messageCodec(JobsRowSchema)

export const JOBS_CODEC: RowCodec<JobsOfFlow> = {
  encode: ({ jobs, timeMs, groups, sent, received, cancelledFlows, finishedFlows }) =>
    ROW.encode(
      create(JobsRowSchema, {
        jobs: jobs.runs,
        time: BigInt(timeMs),
        groups: Array.from(groups, ([group, ended]) => ({
          group: BigInt(group),
          jobs: ended.jobs.runs,
          counts: countsOf(ended),
          name: ended.name,
          delivering: [...(ended.delivering ?? [])].flat().map(BigInt),
        })),
        sent,
        received,
        cancelledFlows: BigInt(cancelledFlows),
        finishedFlows: BigInt(finishedFlows),
      }),
    ),
  decode: (bytes, key) => {
    const { jobs, time, groups, sent, received, cancelledFlows, finishedFlows } = ROW.decode(bytes, key)
    const ended = groups.map(({ group, jobs: runs, counts, name, delivering }): [number, EndedJobs] => [
      Number(group),
      {
        jobs: OffsetRanges.ofRuns(runs),
        name,
        delivering: delivering.length === 0 ? undefined : mapOfPairs(delivering),
        done: Number(counts!.done),
        dropped: Number(counts!.dropped),
        cancelled: Number(counts!.cancelled),
        removed: Number(counts!.removed),
      },
    ])
    const { topic, id } = flowOfKey(key)
    return {
      topic,
      id,
      key,
      jobs: OffsetRanges.ofRuns(jobs),
      timeMs: Number(time),
      groups: new Map(ended),
      sent,
      received,
      cancelledFlows: Number(cancelledFlows),
      finishedFlows: Number(finishedFlows),
    }
  },
}

function mapOfPairs(numbers: readonly bigint[]): Map<number, number> {
  const map = new Map<number, number>()
  for (let at = 0; at < numbers.length; at += 2) map.set(Number(numbers[at]), Number(numbers[at + 1]))
  return map
}
