import { expect, test } from 'vitest'
import { LATE_CALL_MS, ReservedIds } from './reserved-ids.ts'

test('a new leader reserves every id', () => {
  const ids = new ReservedIds(100)
  expect(ids.has('a', 99 + LATE_CALL_MS)).toBe(true)
  expect(ids.has('a', 100 + LATE_CALL_MS)).toBe(false)
})

test('each id is reserved from its own last confirmation', () => {
  const ids = new ReservedIds(0)
  ids.reserve(['a', 'b'], 10)
  ids.reserve(['a'], 20)
  ids.reserve(['c'], 10 + LATE_CALL_MS)
  expect(['a', 'b', 'c', 'd'].filter(id => ids.has(id, 10 + LATE_CALL_MS))).toEqual(['a', 'c'])
})
