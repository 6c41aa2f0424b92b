/** Named settings and incomplete descriptions in a cluster, where most calls are forwarded. */
import { type Client, text } from '@millrace/client'
import { expect, test } from 'vitest'
import { ClusterUser, createTopic, runMillrace, startCluster } from '../base/testkit.ts'

async function deploy(client: Client, ratePerSecond: number): Promise<void> {
  const worker = client
    .topic('jobs', { value: text })
    .consume({ group: 'g', ratePerSecond })
    .run(() => undefined)
  worker.finished.catch(() => undefined)
  await worker.ready
  await worker.stop()
}

test("through every node, only a caller with manage changes an operator's setting", async () => {
  await using cluster = await startCluster({ secure: true })
  await createTopic(cluster, 'jobs', 1)
  await using admin = cluster.connect()
  const { stdout } = await runMillrace(['tokens', 'create', 'worker', '--allow', 'consume:jobs'], { env: cluster.env })
  const worker = new ClusterUser(cluster.urls, { ...cluster.access, token: stdout.trim() })
  const rate = async (): Promise<number> => (await admin.groups.describe('jobs', 'g')).ratePerSecond
  for (const node of [1, 2, 3]) {
    await using program = worker.via(node).connect({ routing: 'any' })
    await using manager = cluster.via(node).connect({ routing: 'any' })
    await deploy(program, 100 + node)
    expect(await rate()).toBe(100 + node)
    await admin.groups.alter('jobs', 'g', { ratePerSecond: 5 })
    await deploy(program, 100 + node)
    await expect(deploy(program, 50)).rejects.toMatchObject({ code: 'SETTINGS_DIFFER' })
    expect(await rate()).toBe(5)
    await deploy(manager, 50)
    expect(await rate()).toBe(50)
  }
})

test('a partition whose only replica is down counts as unknown, and not as empty', async () => {
  await using cluster = await startCluster()
  await using client = cluster.connect()
  const { partitions } = await client.topics.create('jobs', { partitions: 3, replication: 1 })
  await client.groups.ensure('jobs', 'g')
  await cluster.nodes[partitions[0]!.nodes[0]! - 1]!.crash()
  const offsets = async () => (await client.topics.describe('jobs')).partitions.map(one => one.highWatermark)
  await expect.poll(offsets).toEqual([Number.NaN, 0, 0])
  await expect(client.groups.describe('jobs', 'g')).rejects.toMatchObject({ code: 'NO_LEADER' })
  const millrace = (...args: string[]) => runMillrace(args, { env: cluster.env })
  await expect.poll(async () => (await millrace('topics', 'list')).stdout).toMatch(/^jobs .* unknown$/m)
  expect(await millrace('topics', 'describe', 'jobs')).toMatchObject({ exitCode: 1 })
  const { stdout } = await millrace('topics', 'describe', 'jobs', '--json')
  expect(JSON.parse(stdout).partitions[0]).not.toHaveProperty('highWatermark')
})
