import { expect, test } from 'vitest'
import { printVerdicts, type Run } from './verdicts.ts'

async function printed(...runs: Run[]): Promise<{ exitCode: number; lines: string[] }> {
  const lines: string[] = []
  return { exitCode: await printVerdicts(runs, line => lines.push(line)), lines }
}

test('a run without violations passes, with its figures and details', async () => {
  const details = ['no errors']
  expect(await printed(['jobs', async () => ({ violations: [], figures: '7 done', details })])).toEqual({
    exitCode: 0,
    lines: ['jobs: ok, 7 done', '  no errors', '1 passed, 0 failed'],
  })
})

test('a run with violations fails, and shows the first 20', async () => {
  const violations = Array.from({ length: 23 }, (_, at) => `job ${at} is lost`)
  const { exitCode, lines } = await printed(['jobs', async () => ({ violations })])
  expect([exitCode, lines[0]]).toEqual([1, 'jobs: FAILED'])
  expect(lines.slice(20)).toEqual(['  job 19 is lost', '  and 3 more', '0 passed, 1 failed'])
})

test('a run that throws fails with the error and its cause, and the next one still runs', async () => {
  const error = new Error('jobs are left', { cause: new Error('no leader') })
  expect(await printed(['first', () => Promise.reject(error)], ['second', async () => ({ violations: [] })])).toEqual({
    exitCode: 1,
    lines: ['first: FAILED', expect.stringMatching(/jobs are left.*no leader/s), 'second: ok', '1 passed, 1 failed'],
  })
})
