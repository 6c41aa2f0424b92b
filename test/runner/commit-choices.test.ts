import { expect, test } from 'vitest'
import { COMMIT_SEEDS, firstExtraSeed, LONG_RUN_SEEDS, mutantsOf } from './commit-choices.ts'

const COMMITS = Array.from({ length: 2_000 }, (_, i) => i.toString(16).padStart(40, '0'))

test('extra seeds follow the fixed ones, and stay within those of simulation-long', () => {
  const firsts = COMMITS.map(firstExtraSeed)
  expect(Math.min(...firsts)).toBe(COMMIT_SEEDS + 1)
  expect(Math.max(...firsts) + COMMIT_SEEDS - 1).toBe(LONG_RUN_SEEDS)
})

test('each commit has three different mutants, and the same ones every time', () => {
  const choices = COMMITS.map(mutantsOf)
  expect(new Set(choices.map(names => new Set(names).size))).toEqual(new Set([3]))
  expect(new Set(choices.flat()).size).toBeGreaterThan(100)
  expect(mutantsOf(COMMITS[0]!)).toEqual(choices[0])
})
