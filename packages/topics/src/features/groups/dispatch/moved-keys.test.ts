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
  moved.begin({ progressOf: () => ({ hasBegun: false, next }), offerAgain: () => undefined, hasOpen: () => next === 0 })
  expect(moved.mayStart(KEY, 0)).toBe(false)
  for (const question of moved.questions(0, 1, view)) moved.answered(question, { first: [], later: [], isOver: false })
  expect(moved.mayStart(KEY, 0)).toBe(true)

  // The record is parked. The other partition asks for another key, and from then on for none.
  next = undefined
  const question = { partition: 0, from: 1, keys: [OTHER_KEY], times: [2_000] }
  expect(moved.answer(question, Number.POSITIVE_INFINITY, view).isOver).toBe(true)

  next = 0
  expect(moved.mayStart(KEY, 0)).toBe(false)
})
