/** Conditions on keys while leaders are killed. `pnpm chaos:keys` does the same with 500 writers, and for longer. */
import { expect, it } from 'vitest'
import { runCounters } from '../counters/run-counters.ts'

it('counters that are raised under conditions have the right sum and linearizable histories', async () => {
  const load = { processes: 2, writersPerProcess: 12, counters: 12 }
  const { violations } = await runCounters({ ...load, until: { kills: 3 }, calmMs: 0 })
  expect(violations).toEqual([])
})
