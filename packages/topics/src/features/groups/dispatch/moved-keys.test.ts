import { partitionOf } from '@millrace/record'
import { expect, test } from 'vitest'
import { PartitionHistory } from '../../../placement/partition-history.ts'
import { MovedKeys } from './moved-keys.ts'

/** They have moved from partition 0 to partition 1. */
const [KEY, OTHER_KEY] = [1, 2, 3, 4, 5, 6, 7, 8].filter(key => partitionOf(key, 2) === 1) as [number, number]

test('a parked record that is released waits for a partition that was told that nothing is left here', () => {
  const places = new PartitionHistory(2, [{ partitions: 1, timestamp: 1_000 }])
  const view = { timeOf: () => 500, timeMs: places.settledMs + 1 }
  const moved = new MovedKeys(0, places)
  let next: number | undefined = 0
  moved.begin({
    progressOf: () => ({ hasBegun: false, next }),
    queuedAhead: () => next,
    offerAgain: () => undefined,
    hasOpen: () => next === 0,
  })
  expect(moved.mayStart(KEY, 0)).toBe(false)
  for (const question of moved.questions(0, 1, view)) moved.answered(question, { first: [], later: [], isOver: false })
  expect(moved.mayStart(KEY, 0)).toBe(true)

  // The record is parked. The other partition asks for another key, and from then on for none.
  next = undefined
  const question = { partition: 0, from: 1, keys: [OTHER_KEY], times: [2_000] }
  expect(moved.answer(question, Number.POSITIVE_INFINITY, 0, view).isOver).toBe(true)

  next = 0
  expect(moved.mayStart(KEY, 0)).toBe(false)
})

test('a backlog needs few queries, and stops before the record of another partition', () => {
  const [records, otherMs] = [10_000, 7_000]
  const moved = new MovedKeys(0, new PartitionHistory(2, [{ partitions: 1, timestamp: 1_000 }]))
  const view = { timeOf: (offset: number) => offset, timeMs: records }
  let next = 0
  moved.begin({
    progressOf: () => ({ hasBegun: false, next }),
    queuedAhead: (_, count) => Math.min(records - 1, next + count),
    offerAgain: () => undefined,
    hasOpen: () => true,
  })
  for (let round = 0; round < 100; round++) {
    while (moved.mayStart(KEY, next)) next++
    for (const question of moved.questions(0, records, view)) {
      const [first, later] = question.times[0]! > otherMs ? [[KEY], []] : [[], [KEY]]
      moved.answered(question, { first, later, isOver: false })
    }
  }
  expect(next).toBe(otherMs + 1)
})
