import { NO_FAULTS } from '@millrace/cli/bench'
import { expect, test } from 'vitest'
import { Arrivals } from './arrivals.ts'
import { ChunkPlan, chunkOf } from './chunk-plan.ts'

const PLAN = new ChunkPlan(100, 3, 1_000)
const ALL = Array.from({ length: PLAN.chunks }, (_, number) => number)

/** Each chunk is due at the millisecond of its number, and these arrive at 1,000. */
function afterArrivalOf(numbers: readonly number[]): Arrivals {
  const arrivals = new Arrivals(PLAN)
  for (const number of ALL) arrivals.sent(number, number)
  for (const number of numbers) arrivals.arrived(PLAN.sessionOf(number), chunkOf(number), 1_000)
  return arrivals
}

test('fifty sessions take turns until they have all their chunks, and then the next fifty', () => {
  const chunksOf = (session: number): number[] => ALL.filter(number => PLAN.sessionOf(number) === session)
  expect([0, 49, 50, 99].map(chunksOf)).toEqual([
    [0, 50, 100],
    [49, 99, 149],
    [150, 200, 250],
    [199, 249, 299],
  ])
})

test('latency counts from the time at which a chunk was due, and sessions may overtake each other', () => {
  const arrivals = afterArrivalOf([1, 0, ...ALL.slice(2)])
  expect(arrivals.faults).toEqual(NO_FAULTS)
  expect(arrivals.latenciesMs.slice(0, 3)).toEqual([999, 1_000, 998])
})

test.each([
  ['lost', ALL.slice(1)],
  ['duplicated', [...ALL, 7]],
  ['reordered', [...ALL.slice(1), 0]],
  ['foreign', [...ALL, PLAN.chunks]],
])('a chunk that is %s is counted', (fault, numbers) => {
  expect(afterArrivalOf(numbers).faults).toEqual({ ...NO_FAULTS, [fault]: 1 })
})

test('a chunk of another session, or with other text, does not count as arrived', () => {
  const arrivals = afterArrivalOf(ALL.slice(1))
  arrivals.arrived(1, chunkOf(0), 1_000)
  arrivals.arrived(0, { ...chunkOf(0), delta: 'other' }, 1_000)
  expect(arrivals.faults).toEqual({ ...NO_FAULTS, lost: 1, foreign: 2 })
})
