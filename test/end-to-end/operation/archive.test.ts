/** The commands for an archive, with a token that allows only backups. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  appendOne,
  createTopic,
  ONE_LINE,
  runMillrace,
  startCluster,
  startMillrace,
  temporaryFolder,
} from '../base/testkit.ts'

const ARCHIVE = 'file://./archive'
const KEY = ['--key-file', 'key']

test('an archiver runs until SIGTERM, and wrong input is named', { timeout: 180_000 }, async () => {
  using folder = temporaryFolder('archive')
  await using cluster = await startCluster({ nodes: 1, secure: true })
  const options = { cwd: folder.path, env: { ...cluster.env, TMPDIR: folder.path } }
  const backup = (...args: readonly string[]) => runMillrace(['backup', ...args], options)
  const tokenFor = async (name: string) =>
    (await runMillrace(['tokens', 'create', name, '--allow', name], options)).stdout.trim()
  for (const name of ['key', 'other']) writeFileSync(join(folder.path, name), `${name.repeat(12)}\n`)
  await createTopic(cluster, 'orders')
  await appendOne(cluster, 'orders', 'kept')

  const follow = ['follow', ARCHIVE, ...KEY, '--json', '--token']
  const refused = await backup(...follow, await tokenFor('monitor'))
  expect(refused).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('back up the cluster') })
  await using archiver = startMillrace(['backup', ...follow, await tokenFor('backup')], options)
  await expect.poll(() => archiver.stderr, { timeout: 60_000 }).toContain('can be restored')
  archiver.process.kill('SIGTERM')
  const { exitCode, stderr } = await archiver.ended
  expect([exitCode, JSON.parse(stderr.trim().split('\n').at(-1)!).msg]).toEqual([0, 'stopped'])

  expect(await backup('verify', ARCHIVE, ...KEY)).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('1 record'),
  })
  const fetch = ['fetch', ARCHIVE, '--out', 'out']
  for (const [args, message] of [
    [fetch, 'is encrypted'],
    [[...fetch, '--key-file', 'other'], 'with another key'],
    [[...fetch, ...KEY, '--at', '1d'], 'has no cut up to'],
    [[...fetch, ...KEY, '--at', '2999-01-01T00:00Z'], 'in the future'],
    [['prune', ARCHIVE], 'give --keep'],
    [['list', 'archive'], 's3://BUCKET/PREFIX'],
  ] as const) {
    const result = await backup(...args)
    expect(result).toMatchObject({ exitCode: 2, stderr: expect.stringMatching(ONE_LINE) })
    expect(result.stderr).toContain(message)
  }
  expect(readdirSync(folder.path).filter(name => /^(out|millrace-verify)/.test(name))).toEqual([])

  const [{ name }] = JSON.parse((await backup('list', ARCHIVE, '--json')).stdout).series
  const [first] = readdirSync(join(folder.path, 'archive', name)).sort()
  writeFileSync(join(folder.path, 'archive', name, '00000009'), '')
  rmSync(join(folder.path, 'archive', name, first!))
  expect(await backup('list', ARCHIVE)).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('/00000000 is missing'),
  })
})
