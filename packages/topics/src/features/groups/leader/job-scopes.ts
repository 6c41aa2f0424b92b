import type { MillraceError } from '@millrace/record'
import type { JobResults } from '../changes/job-results.ts'

type Results = JobResults['results']

/** Checks and completes the results of a job before they are proposed. The feature `results` implements it. */
export interface JobScopes {
  /** The error if the node lacks memory for the flows that the results start. */
  refusal(job: Pick<JobResults, 'offset' | 'results'>): MillraceError | undefined
  /** @returns the results as the entry must store them; undefined once they are not wanted, or the leadership ends */
  decide(job: JobResults, isWanted: () => boolean): Results | Promise<Results | undefined>
}
