/** Schedules in which replicas are placed while two of five nodes are down. */
import assert from 'node:assert/strict'
import { Kafka, logLevel } from 'kafkajs'
import { startCluster } from '../../end-to-end/base/testkit.ts'
import { crash, type Opened, restart, Shop } from './shop.ts'

async function openFive(): Promise<Opened> {
  const shop = new Shop(await startCluster({ nodes: 5, secure: false, kafka: true }))
  return [shop, ...shop.cluster.nodes] as Opened
}

/** The nodes that have replicas of the topic. */
async function nodesOf({ client }: Shop, topic: string): Promise<readonly number[]> {
  const { partitions } = await client.topics.describe(topic)
  return [...new Set(partitions.flatMap(({ nodes }) => nodes))].sort()
}

export const PLACEMENTS: Readonly<Record<string, () => Promise<void>>> = {
  async 'new partitions and the metadata for Kafka leave out two nodes that are down'() {
    const [shop, , , , d, e] = await openFive()
    await crash(d, e)
    await shop.client.topics.create('orders', { partitions: 2 })
    await shop.client.topics.alter('orders', { partitions: 5 })
    assert.deepEqual(await nodesOf(shop, 'orders'), [1, 2, 3])
    const admin = new Kafka({ brokers: shop.cluster.kafka.slice(0, 1), logLevel: logLevel.NOTHING }).admin()
    const listed = async () => (await admin.describeCluster()).brokers.map(({ nodeId }) => nodeId)
    await admin.connect()
    assert.deepEqual(await listed(), [1, 2, 3])
    await restart(d, e)
    await shop.client.topics.create('later', { partitions: 5 })
    assert.deepEqual(await nodesOf(shop, 'later'), [1, 2, 3, 4, 5])
    assert.deepEqual(await listed(), [1, 2, 3, 4, 5])
  },
}
