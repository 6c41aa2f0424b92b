// @module-tag slow
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nodeProblems } from '../../core/problems/node-problems.ts'
import { durableCluster } from '../../testing/durable-cluster.ts'
import { purgeKey } from '../../testing/purge-key.ts'
import { temporaryFolder } from '../../testing/temporary-folder.ts'
import { createBackup } from './create/create-backup.ts'

test('a kept file without an intact copy is a problem of the node, until a trim passes the damage', async () => {
  const cluster = await durableCluster(1)
  onTestFinished(() => cluster.close())
  const { url, context } = await cluster.start(1)
  const records = `${url}/v1/topics/people/records`
  await fetch(`${url}/v1/topics`, { method: 'POST', body: '{"name":"people","partitions":1,"keys":true}' })
  for (const key of 'abc') await fetch(`${records}?key=${key}`, { method: 'POST', body: key.repeat(20_000) })
  await purgeKey(url, 'people', 'c')
  const [path = ''] = globSync(join(cluster.configs[0]!.dataDir, 'kept/1/*.kept'))
  writeFileSync(path, readFileSync(path).fill(0, 1_000, 1_001))

  expect(await (await fetch(`${records}?from=earliest`)).text()).toContain('from 0 to before 1 are affected')
  const message = expect.stringContaining('people/0: a kept file with offsets 0 to 3 is damaged')
  expect(nodeProblems(context)).toEqual([{ code: 'RECORDS_DAMAGED', message }])

  await context.topics.partition('people', 0)!.core.startLogAt(1)
  await expect.poll(() => nodeProblems(context)).toEqual([])
  const { groups } = await createBackup({ urls: [url], out: join(temporaryFolder(), 'backup') })
  expect(groups[1]?.kept).toMatchObject({ start: 1, end: 4, records: 2 })
})

test('a read of a damaged kept file is answered from the one replica that has it', async () => {
  const cluster = await durableCluster(3)
  onTestFinished(() => cluster.close())
  const nodes = await Promise.all([1, 2, 3].map(node => cluster.start(node)))
  const poll = { interval: 20, timeout: 20_000 }
  for (const { url } of nodes) await expect.poll(async () => (await fetch(`${url}/readyz`)).status, poll).toBe(200)
  const { url } = nodes[0]!
  await fetch(`${url}/v1/topics`, { method: 'POST', body: '{"name":"people","partitions":1,"keys":true}' })
  for (const key of 'abc')
    await fetch(`${url}/v1/topics/people/records?key=${key}`, { method: 'POST', body: key.repeat(20_000) })
  await purgeKey(url, 'people', 'c')
  const leader = nodes.findIndex(({ context }) => context.topics.partition('people', 0)!.core.leading)
  const [path = '', other = ''] = [leader, (leader + 1) % 3].map(
    at => globSync(join(cluster.configs[at]!.dataDir, 'kept/1/*.kept'))[0],
  )
  const intact = readFileSync(path)
  for (const each of [path, other]) writeFileSync(each, Buffer.from(intact).fill(0, 1_000, 1_001))

  // Only this read can find the damage, so it comes before any repair.
  const answer = await fetch(`${nodes[leader]!.url}/v1/topics/people/records?from=earliest`)
  expect([answer.status, (await answer.text()).includes('a'.repeat(20_000))]).toEqual([200, true])
  await expect.poll(() => readFileSync(path).equals(intact), poll).toBe(true)
}, 60_000)
