import { expect, test } from 'vitest'
import { contestsOf } from './contests.ts'
import { SYSTEMS, WORKLOADS } from './options.ts'

test('the second table has only what can differ when others acknowledge earlier', () => {
  const titles = (again: boolean) =>
    contestsOf(WORKLOADS, SYSTEMS, { quick: false, again }).map(({ workload, title }) => `${workload} ${title}`)
  expect(titles(true)).toEqual([
    'W1 append 100 B, batches',
    'W1 append 100 B, a promise each',
    'W1 append 1024 B, batches',
    'W1 append 1024 B, a promise each',
    'W2 append 100 B, one in flight',
    'W4 end to end, 1000/s of 1024 B',
    'W5 append 1024 B to 100 partitions',
    'W7 jobs of 100 B, 16 workers × 16',
    'W9 append to handler, 1000/s of 1024 B',
    'W12 chains of two steps, added and done',
    'W12 chains of two steps, of a backlog',
  ])
  expect(titles(false)).toHaveLength(26)
})
