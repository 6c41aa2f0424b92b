// @module-tag slow
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { durableCluster } from '../../testing/durable-cluster.ts'

test('a replica with a damaged segment header counts as halted until its topic is deleted', async () => {
  const cluster = await durableCluster(1)
  const { listen, dataDir } = cluster.configs[0]!
  const halted = async () => {
    const metrics = await (await fetch(`http://${listen.admin}/metrics`)).text()
    return /^millrace_halted_replicas\S* (\d+)$/m.exec(metrics)?.[1]
  }
  await cluster.start(1)
  const topics = `http://${listen.client}/v1/topics`
  await fetch(topics, { method: 'POST', body: '{"name":"orders","partitions":1}' })
  await expect.poll(async () => (await fetch(`${topics}/orders/records`, { method: 'POST', body: 'a' })).ok).toBe(true)
  expect(await halted()).toBe('0')
  await cluster.stop(1)
  const folder = join(dataDir, 'log/groups/1')
  const segment = join(folder, readdirSync(folder).find(name => name.endsWith('.log'))!)
  const bytes = readFileSync(segment)
  bytes[20]! ^= 1
  writeFileSync(segment, bytes)

  await cluster.start(1)
  await expect.poll(halted).toBe('1')
  await fetch(`${topics}/orders`, { method: 'DELETE' })
  await expect.poll(halted).toBe('0')
  await cluster.close()
})
