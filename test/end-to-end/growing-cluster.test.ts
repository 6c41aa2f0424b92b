/** One node becomes five, and its topic grows, while jobs are appended and done. */
import { expect, it } from 'vitest'
import { GROWTH_RUN } from '../jobs/growing-cluster.ts'
import { runJobs } from '../jobs/run-jobs.ts'

it('every job is done while nodes, replicas and partitions are added, drained and moved', async () => {
  // Jobs come until the last change is over. At the full rate they slow the changes down on a shared machine.
  const { violations, done } = await runJobs({ ...GROWTH_RUN, jobsPerSecond: 100 })
  expect(violations).toEqual([])
  expect(done).toBeGreaterThan(2_500)
}, 480_000)
