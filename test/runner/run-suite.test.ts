import { expect, test } from 'vitest'
import { runSuite, type Suite } from './run-suite.ts'

function suiteOf(lines: readonly string[], exitCode: number): Suite {
  const program = `console.log(${JSON.stringify(lines.join('\n'))}); process.exitCode = ${exitCode}`
  return { name: 'sample', run: 'quick', command: [process.execPath, '-e', program] }
}

test('reads counts, failures, progress, durations and tests that did not run', async () => {
  const lines = ['not run: b (no curl)', 'FAILED c: wrong', '2 passed, 1 failed']
  const progress: string[] = []
  const printed = ['progress: 1 of 2 files', 'duration: 90 ms a.test.ts', 'duration: 1500 ms b.test.ts', ...lines]
  const outcome = await runSuite(suiteOf(printed, 1), detail => progress.push(detail))
  expect(outcome).toEqual({
    passed: 2,
    failed: 1,
    notRun: ['b (no curl)'],
    failures: ['FAILED c: wrong'],
    durations: [
      { file: 'b.test.ts', ms: 1_500 },
      { file: 'a.test.ts', ms: 90 },
    ],
    output: lines.join('\n'),
  })
  expect(progress).toEqual(['1 of 2 files'])
})

test.each<[string, Suite]>([
  ['ended without a result', suiteOf(['starting'], 0)],
  ['ended with exit code 3', suiteOf(['5 passed, 0 failed'], 3)],
  ['spawn no-such-program ENOENT', { name: 'sample', run: 'quick', command: ['no-such-program'] }],
])('counts one failure for a suite that reports none: %s', async (problem, suite) => {
  expect(await runSuite(suite, () => {})).toMatchObject({ failed: 1, failures: [`FAILED sample: ${problem}`] })
})
