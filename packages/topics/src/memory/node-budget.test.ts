import { expect, test } from 'vitest'
import { NodeBudget } from './node-budget.ts'

test('has room up to its limit, and counts again after a while', () => {
  let nowMs = 0
  let rows = 3
  const room = new NodeBudget({ monotonicMs: () => nowMs }, 5, 100, () => rows)
  expect([room.take(2), room.take(1)]).toEqual([true, false])
  rows = 0
  expect(room.take(1)).toBe(false)
  nowMs = 101
  expect([room.take(5), room.take(1)]).toEqual([true, false])
})
