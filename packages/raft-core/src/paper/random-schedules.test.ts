import * as fc from 'fast-check'
import { describe, it } from 'vitest'
import { RandomSchedule } from '../testing/random-schedule.ts'

describe('any schedule of faults', () => {
  it('violates no safety property, and the cluster converges afterwards', { tags: ['slow'] }, async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 0xffffffff }), seed => {
        const schedule = new RandomSchedule(seed)
        schedule.run(1_500)
        schedule.recover()
      }),
      // The same schedules in every run, so that a failure can be reproduced.
      { numRuns: 120, seed: 20_260_101 },
    )
  })
})
