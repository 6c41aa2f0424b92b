import { expect, test } from 'vitest'
import type { Patch } from './log-ranges.ts'
import { TermRuns } from './term-runs.ts'

test('a patch overrides all terms that were found in its range, as fillers need', () => {
  const terms = new TermRuns()
  for (const [index, term] of [
    [2, 1],
    [5, 2],
    [7, 3],
  ] as const)
    terms.add(index, term)
  const source = { header: { base: { index: 3, term: 1 } }, limit: 7, index: { entries: [{ index: 4, term: 3 }] } }
  terms.addPatch({ source } as unknown as Patch)
  expect(terms.within(1, 9)).toEqual([
    { first: 2, term: 1 },
    { first: 4, term: 3 },
  ])
})
