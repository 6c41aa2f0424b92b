/** A node is being removed, and its replicas take long to move. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytes, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { runMillrace, startCluster, type TestCluster } from '../end-to-end/testkit.ts'
import { until, VALID_DAYS } from '../meetings/base/stage.ts'
import { crash, Shop } from './shop.ts'

const RECORDS = 3

interface Layout {
  readonly nodes: number
  readonly partitions: number
  readonly replication: number
  readonly secure?: boolean
}

/** Fills the topic `orders`, and starts to remove node 1. @returns the partitions that have a replica there */
async function startRemoval({ nodes, partitions, replication, secure = false }: Layout): Promise<[Shop, number[]]> {
  const settings = { 'snapshots.bytesPerSecondMax': 65_536 }
  const shop = new Shop(await startCluster({ nodes, secure, kafka: true, validDays: VALID_DAYS, settings }))
  const { client } = shop
  await client.topics.create('orders', { partitions, replication })
  await client.groups.ensure('orders', 'billing')
  const described = await client.topics.describe('orders')
  const moving = described.partitions.flatMap(({ partition, nodes }) => (nodes.includes(1) ? [partition] : []))
  const topic = client.topic('orders', { value: bytes })
  for (const partition of moving)
    await topic.appendMany(Array.from({ length: RECORDS }, () => ({ partition, value: randomBytes(131_072) })))
  await shop.millrace('cluster', 'remove-node', '1', '--no-wait')
  await sleep(3_000)
  return [shop, moving]
}

/** Appends to the partitions with new clients that begin at `node`. */
async function appendThrough(cluster: TestCluster, node: number, partitions: readonly number[]): Promise<void> {
  const records = partitions.map(partition => ({ partition, value: 'moving' }))
  for (const routing of ['leader', 'any'] as const)
    await cluster.via(node).connect({ routing }).topic('orders', { value: text }).appendMany(records)
}

async function produceThrough(cluster: TestCluster, node: number, partitions: readonly number[]): Promise<void> {
  const producer = new Kafka({ brokers: [cluster.kafka[node - 1]!], logLevel: logLevel.NOTHING }).producer()
  await producer.connect()
  await producer.send({ topic: 'orders', messages: partitions.map(partition => ({ partition, value: 'from Kafka' })) })
  await producer.disconnect()
}

async function assertAllLed(cluster: TestCluster): Promise<void> {
  assert.doesNotMatch((await runMillrace(['cluster', 'status'], { env: cluster.env })).stdout, /has no leader/)
  for (const { layout } of cluster.nodes.slice(1))
    assert.match(
      await (await cluster.fetch(`${layout.adminUrl}/metrics`)).text(),
      /^millrace_leaderless_partitions 0$/m,
    )
}

/** Each fails by throwing. */
export const MOVING_REPLICAS: Readonly<Record<string, () => Promise<void>>> = {
  async 'every node serves the partitions whose moves are queued'() {
    const [{ cluster }, moving] = await startRemoval({ nodes: 5, partitions: 40, replication: 3 })
    const others = [2, 3, 4, 5]
    for (const node of others) {
      const { partitions } = await cluster.via(node).connect().topics.describe('orders')
      for (const partition of moving) {
        const { leaderNode, highWatermark } = partitions[partition]!
        assert.deepEqual([others.includes(leaderNode!), highWatermark], [true, RECORDS], `${partition} on node ${node}`)
      }
    }
    for (const node of others) {
      await appendThrough(cluster, node, moving)
      await produceThrough(cluster, node, moving)
    }
    await assertAllLed(cluster)
    const warnings = await Promise.all(others.map(async node => (await cluster.via(node).fetch('/readyz')).text()))
    assert.match(warnings.join(), /has no leader that this node knows/, 'no move is queued any more')
    await crash(...cluster.nodes)
  },

  async 'clients reach the only replica while its node is being removed'() {
    for (const secure of [false, true]) {
      const [{ cluster }, moving] = await startRemoval({ nodes: 3, partitions: 18, replication: 1, secure })
      const { partitions } = await cluster.via(2).connect().topics.describe('orders')
      assert.deepEqual(
        moving.filter(partition => !partitions[partition]!.leaderNode),
        [],
      )
      const partition = moving.at(-1)!
      await appendThrough(cluster, 2, moving)
      if (!secure) await produceThrough(cluster, 2, moving)
      const topic = () => cluster.connect().topic('orders', { value: bytes })
      const { offset } = await topic().append({ partition, value: randomBytes(1) })
      assert.equal((await Array.fromAsync(topic().read({ from: { partition, offset } }))).length, 1)
      let isHandled = false
      topic()
        .consume({ group: 'billing' })
        .run(record => {
          isHandled ||= record.partition === partition && record.offset === offset
        })
      await until('the record', () => isHandled)
      await assertAllLed(cluster)
      assert.equal((await cluster.via(2).connect().topics.describe('orders')).partitions[partition]!.leaderNode, 1)
      await crash(...cluster.nodes)
    }
  },
}
