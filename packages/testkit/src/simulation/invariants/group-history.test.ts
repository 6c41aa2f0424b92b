import { expect, test } from 'vitest'
import { GroupHistory } from './group-history.ts'

test('an entry binds only the leaders after the term that committed it, whichever term wrote it', () => {
  const history = new GroupHistory({ index: 10, term: 1 }, 10)
  // The leader of term 2 commits index 11. The leader of term 4 commits index 12 of term 2 with its own index 13.
  for (const [term, commitTerm] of [
    [2, 2],
    [2, 4],
    [4, 4],
  ] as const)
    history.commit({ term, commitTerm, chain: 0, command: 0, configuration: undefined })
  expect([2, 3, 4, 5].map(term => history.committedBefore(term))).toEqual([10, 11, 11, 13])
})
