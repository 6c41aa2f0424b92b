/** One node becomes five, and its topic grows, while jobs are appended and done. */
import { expect, it } from 'vitest'
import { GROWTH_RUN } from '../jobs/growing-cluster.ts'
import { runJobs } from '../jobs/run-jobs.ts'

it('every job is done while nodes, replicas and partitions are added, drained and moved', async () => {
  const { violations, done } = await runJobs(GROWTH_RUN)
  expect(violations).toEqual([])
  expect(done).toBeGreaterThan(5_000)
}, 480_000)
