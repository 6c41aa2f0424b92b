import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url))

function bench(...args: string[]): { status: number | null; text: string } {
  const options = { encoding: 'utf8', timeout: 60_000 } as const
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--conditions=millrace-source', MAIN, ...args],
    options,
  )
  return { status, text: stdout + stderr }
}

test('a benchmark that is asked for help, or for what it does not have, measures nothing', { tags: ['slow'] }, () => {
  expect(bench('soak', '--resources', '--help')).toMatchObject({ status: 0, text: expect.stringContaining('--quick') })
  expect(bench('soak', '--resources', '--fast')).toMatchObject({
    status: 2,
    text: expect.stringContaining('unknown option --fast'),
  })
  expect(bench('soak', '--resources', '--only', 'disks')).toMatchObject({
    status: 2,
    text: expect.stringContaining('there is no disks, only starts, shapes, smallest'),
  })
  expect(bench('streams', '--systems', 'kafka')).toMatchObject({
    status: 2,
    text: expect.stringContaining('there is no kafka, only millrace'),
  })
  expect(bench('against')).toMatchObject({ status: 2, text: expect.stringContaining('name one commit') })
  expect(bench('against', 'no-such-tag')).toMatchObject({
    status: 2,
    text: expect.stringContaining('has no commit no-such-tag'),
  })
  expect(bench('none')).toMatchObject({ status: 2, text: expect.stringContaining('no benchmark none') })
})
