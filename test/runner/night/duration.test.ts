import { expect, test } from 'vitest'
import { parseBudget } from './duration.ts'

test('a budget has the unit s, m or h', () => {
  expect(['90s', '30m', '1.5h'].map(parseBudget)).toEqual([90_000, 1_800_000, 5_400_000])
})

test.each(['', '30', 'm', '0m', '-5m', '1h30m', '30 m', '2d', '169h'])('the budget "%s" is refused', text => {
  expect(() => parseBudget(text)).toThrow(`--budget ${text}: must be a number with the unit s, m or h`)
})
