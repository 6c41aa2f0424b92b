import { expect, test } from 'vitest'
import { contestsOf } from './contests.ts'
import { SYSTEMS, WORKLOADS } from './options.ts'

test('the second table has only what can differ when others acknowledge earlier', () => {
  const titles = (again: boolean) =>
    contestsOf(WORKLOADS, SYSTEMS, { quick: false, again }).map(({ workload, title }) => `${workload}: ${title}`)
  expect(titles(true)).toEqual([
    'append: append 100 B, batches',
    'append: append 100 B, a promise each',
    'append: append 1024 B, batches',
    'append: append 1024 B, a promise each',
    'single: append 100 B, one in flight',
    'follow: end to end, 1000/s of 1024 B',
    'partitions: append 1024 B to 100 partitions',
    'workers: jobs of 100 B, 16 workers × 16',
    'handle: append to handler, 1000/s of 1024 B',
    'chains: chains of two steps, added and done',
    'chains: chains of two steps, of a backlog',
  ])
  expect(titles(false)).toHaveLength(26)
})
