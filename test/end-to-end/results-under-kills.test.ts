/** Results and a flow while workers and leaders are killed. `pnpm chaos:jobs --only results` does the same for longer. */
import { expect, it } from 'vitest'
import { runResults } from '../jobs/results/run-results.ts'

it('each order has its results once and in order, and the last record of an import comes once, after its rows', async () => {
  const run = { orders: 2_000, rows: 1_000, seconds: 10, workers: 4, workerKillMs: 2_000, leaderKillMs: 4_000 }
  const { violations, workerKills, leaderKills } = await runResults(run)
  expect(violations).toEqual([])
  expect(Math.min(workerKills, leaderKills)).toBeGreaterThanOrEqual(3)
})
