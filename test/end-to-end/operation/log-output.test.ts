/** A node whose log cannot be written continues to serve, and stops when it is told to. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePorts, runMillrace, startMillrace, temporaryFolder } from '../base/testkit.ts'

/** Shell commands that redirect both outputs, and whether lines are dropped at once. A pipe holds 64 KiB. */
const OUTPUTS = [
  ['a full disk', 'exec >/dev/full 2>&1', true],
  ['a pipe that nobody reads', 'mkfifo pipe; exec 1<>pipe 2>&1; head -c 65536 /dev/zero', false],
] as const

/** Once the file `go` exists, another process on the node's output starts a child, which makes that output blocking. */
const NEIGHBOUR = `(until [ -e go ]; do kill -0 $$ || exit; sleep 0.1; done
  "${process.execPath}" -e 'child_process.spawnSync("true", { stdio: "inherit" })'; : >done) &`

test.for(OUTPUTS)('a node logs to %s', async ([, redirect, dropsLines], { skip }) => {
  skip(process.platform !== 'linux', 'needs /dev/full and the pipes of Linux')
  using folder = temporaryFolder('log-output')
  const [client, peer, admin] = await freePorts(3)
  const settings = [
    `dataDir=${join(folder.path, 'data')}`,
    `listen.client=127.0.0.1:${client}`,
    `listen.peer=127.0.0.1:${peer}`,
    `listen.admin=127.0.0.1:${admin}`,
  ].flatMap(setting => ['--set', setting])
  expect(await runMillrace(['init', ...settings])).toMatchObject({ exitCode: 0 })
  const under = ['sh', '-c', `${redirect}; ${NEIGHBOUR} exec "$@"`, 'sh']
  await using node = startMillrace(['serve', ...settings], { under, cwd: folder.path })
  const post = async (path: string, body: string) =>
    (await fetch(`http://127.0.0.1:${client}/v1/${path}`, { method: 'POST', body })).ok
  await expect.poll(() => post('topics', '{"name":"orders","ifNotExists":true}')).toBe(true)
  writeFileSync(join(folder.path, 'go'), '')
  await expect.poll(() => existsSync(join(folder.path, 'done'))).toBe(true)
  expect(await post('topics', '{"name":"logged"}')).toBe(true)
  expect(await post('topics/orders/records', 'paid')).toBe(true)
  const metrics = await (await fetch(`http://127.0.0.1:${admin}/metrics`)).text()
  expect(Number(/^millrace_dropped_log_lines_total\S* (\d+)/m.exec(metrics)![1]) > 0).toBe(dropsLines)
  node.process.kill('SIGTERM')
  expect(await node.ended).toMatchObject({ exitCode: 0 })
})
