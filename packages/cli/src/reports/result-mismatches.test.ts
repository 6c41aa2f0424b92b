import { expect, test } from 'vitest'
import { mismatchLines } from './result-mismatches.ts'

test('a loss is not hidden behind many repeats', () => {
  const repeated = Array.from({ length: 25 }, (_, i) => ({ kind: 'repeated', from: `a/${i}`, to: 'b/0' }) as const)
  const lines = mismatchLines([...repeated, { kind: 'lost', from: 'b/0', to: 'a/0', offset: 7 }])
  expect(lines.slice(20)).toEqual([
    'and 5 more like these; --json lists all',
    expect.stringMatching(/^results lost: a\/0 ends before offset 7, and lacks results that b\/0 has delivered/),
  ])
})

test('lost results name the flows whose jobs they were, up to a limit', () => {
  const flows = Array.from({ length: 22 }, (_, i) => ({ topic: 'reports', id: `f${i}` }))
  const lines = mismatchLines([{ kind: 'lost', from: 'lists/0', to: 'pages/0', offset: 7, flows }])
  expect(lines[0]).toContain('results lost: pages/0 ends before offset 7')
  expect(lines[1]).toContain('flow "f0" of reports has lost jobs that were added in pages/0')
  expect(lines.slice(21)).toEqual(['and 2 more like these; --json lists all'])
})
