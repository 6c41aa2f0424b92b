/** Jobs of a consumer group while workers and nodes come and go. `pnpm chaos:jobs` does the same for longer. */
import { describe, expect, it } from 'vitest'
import { type JobsRun, killInTurn, restartInTurn, runJobs } from '../jobs/run-jobs.ts'

const LOAD: Omit<JobsRun, 'disturb'> = {
  seconds: 18,
  jobsPerSecond: 500,
  processes: 2,
  membersPerProcess: 5,
  everyMs: 7_000,
}

describe('every job is done, in order per key, by one worker at a time', () => {
  it('while workers and nodes are killed', async () => {
    const { violations, done } = await runJobs({ ...LOAD, disturb: killInTurn })
    expect(violations).toEqual([])
    expect(done).toBeGreaterThan(5_000)
  })

  it('while each node is restarted, and then no job is done twice', async () => {
    const { violations, repeated } = await runJobs({ ...LOAD, everyMs: 5_000, disturb: restartInTurn })
    expect([violations, repeated]).toEqual([[], 0])
  })
})
