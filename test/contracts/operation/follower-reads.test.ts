/** A read through a follower includes every record that was acknowledged before it began. */
// @module-tag slow
import { connect, text } from '@millrace/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

/** Node 3 has the first of two records of partition 0, and receives no further entries. */
async function startWithLaggingFollower(partitions: number) {
  const nodes = await startMemoryNodes(3)
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  const { cluster, url } = nodes[0]!
  await using client = connect(url)
  await client.topics.create('orders', { partitions })
  await cluster.lead('orders', 0, 1)
  const orders = client.topic('orders', { value: text })
  await orders.append({ partition: 0, value: 'a' })
  await expect.poll(() => nodes[2]!.topics.partition('orders', 0)?.core.highWatermark).toBe(1)
  const replica = nodes[2]!.topics.partition('orders', 0)!
  cluster.network.setFilter(
    (_, to, { group, message }) => group !== replica.core.group || to !== 3 || message.type !== 'append',
  )
  await orders.append({ partition: 0, value: 'b' })
  return { leaderUrl: url, followerUrl: nodes[2]!.url, replica, topics: nodes[2]!.topics }
}

async function readThrough(...urls: string[]) {
  await using client = connect(urls, { routing: 'any' })
  const values = []
  for await (const { records } of client.topic('orders', { value: text }).read({ from: 'earliest' }))
    values.push(...records.map(({ value }) => value))
  return values
}

// Sixteen partitions share one stream.
test.for([1, 16])('a lagging follower forwards the read (%i partitions)', async partitions => {
  const { followerUrl, replica } = await startWithLaggingFollower(partitions)
  expect(await readThrough(followerUrl)).toEqual(['a', 'b'])
  expect(replica.core.highWatermark).toBe(1)
})

test.for([1, 16])(
  'a follower that knows no leader leaves the read to the next node (%i partitions)',
  async partitions => {
    const { leaderUrl, followerUrl, replica } = await startWithLaggingFollower(partitions)
    vi.spyOn(replica.core, 'leaderNode', 'get').mockReturnValue(0)
    expect(await readThrough(followerUrl, leaderUrl)).toEqual(['a', 'b'])
  },
)

test('a partition that fails does not starve a lagging one in the same stream', async () => {
  const { followerUrl, topics } = await startWithLaggingFollower(16)
  const failing = await vi.waitUntil(() => topics.partition('orders', 1), { timeout: 20_000 })
  vi.spyOn(failing.core, 'leaderNode', 'get').mockReturnValue(0)
  vi.spyOn(failing.core, 'readBarrier').mockRejectedValue(new Error('no leader'))
  await using client = connect(followerUrl, { routing: 'any' })
  const read = client.topic('orders', { value: text }).read({ from: 'earliest', live: true })
  expect((await read[Symbol.asyncIterator]().next()).value).toMatchObject({ partition: 0 })
})
