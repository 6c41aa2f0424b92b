import { expect, test } from 'vitest'
import { canContinue, nextNight, SEEDS_PER_NIGHT } from './night.ts'

test('a new night has other seeds than the earlier ones, even if it draws the same number', () => {
  let night = nextNight(undefined, 'a', 1_000, 0.5)
  for (let count = 1; count < 20; count++) night = nextNight(night, 'a', 1_000, 0.5)
  const firsts = [...night.earlierSeeds, night.firstSeed].sort((a, b) => a - b)
  expect(firsts).toHaveLength(20)
  for (let at = 1; at < 20; at++) expect(firsts[at]! - firsts[at - 1]!).toBeGreaterThanOrEqual(SEEDS_PER_NIGHT)
})

test('the seeds of a night lie above the fixed ones, and are valid for TEST_SEED', () => {
  const firsts = [0, 1 - Number.EPSILON].map(random => nextNight(undefined, 'a', 1_000, random).firstSeed)
  expect(firsts).toEqual([100_001, 999_900_001])
})

test('only an unfinished night continues, and only on its own commit', () => {
  const night = nextNight(undefined, 'a', 1_000, 0)
  expect(canContinue(night, 'a')).toBe(true)
  expect(canContinue(night, 'b')).toBe(false)
  expect(canContinue({ ...night, isFinished: true }, 'a')).toBe(false)
})
