import { expect, test } from 'vitest'
import { fittingSpan, roundSteps, roundTimes, shortNumber } from './scale.ts'

test('steps are round, reach the largest value, and are few', () => {
  expect(roundSteps(0)).toEqual([0, 1])
  expect(roundSteps(1)).toEqual([0, 1])
  expect(roundSteps(7)).toEqual([0, 5, 10])
  expect(roundSteps(8_213)).toEqual([0, 5_000, 10_000])
  for (let max = 1; max < 1e9; max = Math.ceil(max * 1.3)) {
    const steps = roundSteps(max)
    expect(steps.at(-1)).toBeGreaterThanOrEqual(max)
    expect(steps.length).toBeLessThanOrEqual(5)
  }
})

test('times are round where they are shown', () => {
  const hour = 3_600_000
  // Kathmandu is 5 h 45 min ahead.
  const times = roundTimes(hour * 100, hour * 103, 5.75 * hour)
  expect(times.map(ms => ((ms + 5.75 * hour) / hour) % 1)).toEqual([0, 0, 0])
  expect(roundTimes(0, hour, 0).map(ms => ms / 60_000)).toEqual([0, 15, 30, 45, 60])
})

test('a span fits the known samples, up to a limit', () => {
  const since = (minutes: number) => [
    { timeMs: -1e9, value: Number.NaN },
    { timeMs: -minutes * 60_000, value: 0 },
  ]
  const names = [2, 10, 61, 600].map(minutes => fittingSpan([[], since(minutes)], 0, 3).name)
  expect(names).toEqual(['5 minutes', '15 minutes', '3 hours', '3 hours'])
  expect(fittingSpan([], 0, 3).name).toBe('5 minutes')
})

test('short numbers', () => {
  expect([0, 0.5, 20, 30_000, 2e6].map(shortNumber)).toEqual(['0', '0.5', '20', '30k', '2M'])
})
