// @module-tag slow
/** A node returns before the others, and leads a partition that needs none of them. */
import { expect, onTestFinished, test } from 'vitest'
import { durableCluster } from '../testing/durable-cluster.ts'

test('it acknowledges nothing into a topic that was deleted while it was down', async () => {
  const cluster = await durableCluster(3, { appendTimeoutMs: '1s' })
  onTestFinished(() => cluster.close())
  const urls = (await Promise.all([1, 2, 3].map(node => cluster.start(node)))).map(({ url }) => url)
  const call = async (node: number, method: string, path: string, body: unknown = {}) => {
    const response = await fetch(`${urls[node - 1]}/v1/topics${path}`, { method, body: JSON.stringify(body) })
    return (await response.json()) as { partitions: { nodes: number[] }[] }
  }
  const { partitions } = await call(1, 'POST', '', { name: 'events', partitions: 3, replication: 1 })
  const own = partitions.findIndex(({ nodes }) => nodes.includes(3))
  const append = () => call(3, 'POST', `/events/records?partition=${own}`, 'paid')
  await expect.poll(append).toMatchObject({ records: [{ offset: 0 }] })
  await cluster.stop(3)
  await expect.poll(async () => (await fetch(`${urls[0]}/v1/topics/events`, { method: 'DELETE' })).ok).toBe(true)
  await Promise.all([cluster.stop(1), cluster.stop(2)])

  await cluster.start(3)
  await expect.poll(append).toMatchObject({
    error: { outcome: 'not_stored', message: expect.stringContaining('the catalogue has no leader') },
  })
  await cluster.start(1)
  await expect.poll(append).toMatchObject({ error: { code: 'UNKNOWN_TOPIC' } })
})
