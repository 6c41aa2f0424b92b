import type { MillraceError } from '@millrace/record'
import type { JobResults } from '../changes/job-results.ts'

type Results = JobResults['results']

/** The flow membership of a partition's records, for its consumer groups. */
export interface JobFlows {
  /** Whether the record is a job of a flow that has not ended. */
  isAwaited(offset: number): boolean
  /** Whether the record is a job of a flow that is known to count the group's parked jobs as failed. */
  countsParked(offset: number, group: string): boolean
  /** The offset of the first job whose flow's home has yet to say that it may run, or Infinity. */
  readonly firstUnconfirmedJob: number
  /** Calls `changed` once, when that offset may have changed. */
  afterChange(changed: () => void): void
}

/** Checks and completes the results of a job before they are proposed. The feature `results` implements it. */
export interface JobScopes {
  /** Absent if the partition has no flows. */
  readonly flows?: JobFlows
  /** The error if the node lacks memory for the flows that the results start. */
  refusal(job: Pick<JobResults, 'offset' | 'results'>): MillraceError | undefined
  /** @returns the results as the entry must store them; undefined once they are not wanted, or the leadership ends */
  decide(job: JobResults, isWanted: () => boolean): Results | Promise<Results | undefined>
}
