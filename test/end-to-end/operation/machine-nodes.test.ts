/** `millrace serve --nodes`: several nodes on one machine, as one service. */
import { spawnSync } from 'node:child_process'
import { afterEach, beforeEach, expect, it } from 'vitest'
import {
  appendOne,
  ClusterUser,
  createTopic,
  freePortRow,
  isAlive,
  ONE_LINE,
  readAll,
  runMillrace,
  startMillrace,
  temporaryFolder,
  waitFor,
} from '../base/testkit.ts'

let folder: ReturnType<typeof temporaryFolder>
let settings: string[]
let url: string
let user: ClusterUser
beforeEach(async () => {
  folder = temporaryFolder('machine')
  const [client, peer, admin] = [await freePortRow(3), await freePortRow(3), await freePortRow(3)]
  url = `http://127.0.0.1:${client}`
  user = new ClusterUser([url])
  const listen = [
    `listen.client=127.0.0.1:${client}`,
    `listen.peer=127.0.0.1:${peer}`,
    `listen.admin=127.0.0.1:${admin}`,
  ]
  settings = [`dataDir=${folder.path}`, ...listen].flatMap(setting => ['--set', setting])
})
afterEach(() => folder[Symbol.dispose]())

it('they are founded, restarted and stopped together', async () => {
  const refused = await runMillrace(['serve', '--nodes', '3', ...settings])
  expect(refused).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('is missing: serve never founds a cluster'),
  })
  const prepared = await runMillrace(['init', '--nodes', '3', ...settings])
  expect(prepared).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('millrace serve --nodes 3') })
  await using service = startMillrace(['serve', '--nodes', '3', ...settings])
  const healthy = async (): Promise<void> => {
    const status = await runMillrace(['cluster', 'status', '--wait'], { env: user.env })
    expect(status, status.stdout).toMatchObject({ exitCode: 0 })
  }
  await healthy()
  await createTopic(user, 'kept', 1)
  await appendOne(user, 'kept', 'before', 0)

  const pids = (): number[] =>
    spawnSync('pgrep', ['-P', String(service.pid)])
      .stdout.toString()
      .split('\n')
      .filter(Boolean)
      .map(Number)
  const [first] = pids()
  process.kill(first!, 'SIGKILL')
  await waitFor(() => /node \d ended with SIGKILL; starting it again in/.test(service.stderr), {
    what: 'the report',
    timeoutMs: 10_000,
  })
  await healthy()
  await appendOne(user, 'kept', 'after', 0)
  expect(await readAll(user, 'kept')).toHaveLength(2)

  const nodes = pids()
  expect(nodes).toHaveLength(3)
  service.process.kill('SIGTERM')
  expect(await service.ended).toMatchObject({ exitCode: 0 })
  expect(nodes.filter(isAlive)).toEqual([])
})

it('wrong settings are said in a line', async () => {
  const peer = settings.findIndex(setting => setting.startsWith('listen.peer'))
  settings[peer] = settings[peer]!.replace(/\d+$/, String(Number(new URL(url).port) + 1))
  expect(await runMillrace(['init', '--nodes', '2', ...settings])).toMatchObject({
    exitCode: 2,
    stderr: expect.stringMatching(ONE_LINE),
  })
})
