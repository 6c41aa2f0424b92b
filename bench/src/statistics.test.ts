import { expect, test } from 'vitest'
import { median } from './statistics.ts'

test.each([
  [[7], 7],
  [[30, 1, 2], 2],
  [[10, 2], 6],
  [[100, 1, 4, 3], 3.5],
  [[], Number.NaN],
])('the median of %j is %d', (samples, expected) => {
  expect(median(samples)).toBe(expected)
})
