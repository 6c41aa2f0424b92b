/** Replicas take long to move, after `remove-node` or `balance`. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { bytes, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { runMillrace, startCluster, type TestCluster, temporaryFolder } from '../../end-to-end/base/testkit.ts'
import { until, VALID_DAYS } from '../table/base/stage.ts'
import { crash, ORDERS, Shop, stop, WAIT_MS } from './shop.ts'

const SLOW_MOVES = { 'snapshots.bytesPerSecondMax': 65_536 }
const RECORDS = 4

/** Takes 6 s to move. */
const ballast = () => [...Array.from({ length: RECORDS - 1 }, () => randomBytes(131_072)), Buffer.from('needle')]

interface Layout {
  readonly nodes: number
  readonly partitions: number
  readonly replication: number
  readonly secure?: boolean
  /** The number of times that each partition gets the ballast. */
  readonly loads?: number
}

/** Starts a cluster, and fills the topic `orders`. @returns the partitions that have a replica on node 1 */
async function fill(layout: Layout): Promise<[Shop, number[]]> {
  const { nodes, partitions, replication, secure = false, loads = 1 } = layout
  const shop = new Shop(await startCluster({ nodes, secure, kafka: true, validDays: VALID_DAYS, settings: SLOW_MOVES }))
  const { client } = shop
  await client.topics.create('orders', { partitions, replication })
  await client.groups.ensure('orders', 'billing')
  const described = await client.topics.describe('orders')
  const moving = described.partitions.flatMap(({ partition, nodes }) => (nodes.includes(1) ? [partition] : []))
  const topic = client.topic('orders', { value: bytes })
  for (const partition of moving)
    for (let load = 0; load < loads; load++) await topic.appendMany(ballast().map(value => ({ partition, value })))
  return [shop, moving]
}

async function startRemoval(layout: Layout): Promise<[Shop, number[]]> {
  const [shop, moving] = await fill(layout)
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

/** Reads and searches through `node` alone. */
async function readThrough(cluster: TestCluster, node: number, partitions: readonly number[]): Promise<void> {
  const topic = cluster.via(node).connect({ routing: 'any' }).topic('orders', { value: bytes })
  const batches = await Array.fromAsync(topic.read({ from: 'earliest' }))
  assert.equal(batches.flatMap(({ records }) => [...records]).length, RECORDS * partitions.length)
  const search = await cluster.via(node).fetch('/millrace.v1alpha1.ConsoleService/SearchRecords', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ topic: 'orders', terms: ['needle'] }),
  })
  const { records } = (await search.json()) as { records: readonly { partition?: number }[] }
  assert.deepEqual(new Set(records.map(({ partition = 0 }) => partition)), new Set(partitions))
}

async function assertAllLed(cluster: TestCluster): Promise<void> {
  assert.doesNotMatch((await runMillrace(['cluster', 'status'], { env: cluster.env })).stdout, /has no leader/)
  for (const { layout } of cluster.nodes.slice(1))
    assert.match(
      await (await cluster.fetch(`${layout.adminUrl}/metrics`)).text(),
      /^millrace_leaderless_partitions 0$/m,
    )
}

async function assertBackedUp(shop: Shop, records: number): Promise<void> {
  using folder = temporaryFolder('backup')
  const out = join(folder.path, 'copy')
  await shop.millrace('backup', 'create', '--out', out, '--url', shop.cluster.urls[1]!)
  assert.match(await shop.millrace('backup', 'verify', out), new RegExp(`\\b${records} records`))
}

/** Each fails by throwing. */
export const MOVING_REPLICAS: Readonly<Record<string, () => Promise<void>>> = {
  async 'every node serves the partitions whose moves are queued'() {
    const [shop, moving] = await startRemoval({ nodes: 5, partitions: 40, replication: 3 })
    const { cluster } = shop
    const others = [2, 3, 4, 5]
    for (const node of others) {
      const { partitions } = await cluster.via(node).connect().topics.describe('orders')
      for (const partition of moving) {
        const { leaderNode, highWatermark } = partitions[partition]!
        assert.deepEqual([others.includes(leaderNode!), highWatermark], [true, RECORDS], `${partition} on node ${node}`)
      }
    }
    for (const node of others) await readThrough(cluster, node, moving)
    using folder = temporaryFolder('backup')
    const startedMs = performance.now()
    await shop.millrace('backup', 'create', '--out', join(folder.path, 'copy'), '--url', cluster.urls[1]!)
    // Simulated time.
    assert.ok(performance.now() - startedMs < 3_000, 'the backup has waited for a new replica')
    for (const node of others) {
      await appendThrough(cluster, node, moving)
      await produceThrough(cluster, node, moving)
    }
    await assertAllLed(cluster)
    await shop.millrace('cluster', 'may-stop', '2')
    const warnings = await Promise.all(others.map(async node => (await cluster.via(node).fetch('/readyz')).text()))
    assert.match(warnings.join(), /has no leader that this node knows/, 'no move is queued any more')
    await crash(...cluster.nodes)
  },

  async 'every node finds the leader of a partition that balance moves'() {
    for (const replication of [3, 1]) {
      const shop = new Shop(await startCluster({ nodes: 5, secure: false, settings: SLOW_MOVES }))
      const { client, cluster } = shop
      const nodes = cluster.nodes.map(({ node }) => node)
      const names = Array.from({ length: 8 }, (_, at) => `orders-${at}`)
      await shop.millrace('cluster', 'drain-node', '5')
      for (const name of names) {
        await client.topics.create(name, { partitions: 1, replication })
        const values = [...ballast(), ...ballast(), ...ballast()]
        await client.topic(name, { value: bytes }).appendMany(values.map(value => ({ value })))
        for (const node of nodes) await client.groups.ensure(name, `group-${node}`)
      }
      await shop.millrace('cluster', 'drain-node', '5', '--undo')
      await shop.millrace('cluster', 'balance', '--no-wait')
      await sleep(3_000)
      for (const node of nodes)
        for (const name of names) {
          const through = cluster.via(node)
          const taken = await through.fetch(`/v1/topics/${name}/groups/group-${node}/take`, { method: 'POST' })
          assert.match(await taken.text(), /"offset":0/, `${name} on node ${node}`)
          assert.equal((await through.connect().topics.describe(name)).partitions[0]!.highWatermark, 3 * RECORDS)
        }
      await crash(...cluster.nodes)
    }
  },

  async 'a node that is being removed follows the catalogue until its only replicas have moved'() {
    for (const secure of [false, true]) {
      const [shop, [partition]] = await startRemoval({ nodes: 3, partitions: 3, replication: 1, secure, loads: 20 })
      const { cluster, client } = shop
      const take = async (group: string) =>
        (await cluster.via(2).fetch(`/v1/topics/orders/groups/${group}/take`, { method: 'POST' })).text()
      const assertCurrent = async (group: string) => {
        await client.groups.ensure('orders', group)
        await client.groups.pause('orders', group)
        assert.doesNotMatch(await take(group), /"offset"/)
        await client.groups.resume('orders', group)
        assert.match(await take(group), /"offset":0/)
        assert.equal(
          (await client.groups.describe('orders', group)).partitions[partition!]!.highWatermark,
          20 * RECORDS,
        )
      }
      await assertCurrent('billing')
      await shop.millrace('cluster', 'may-stop', '3')
      await crash(...cluster.nodes)
      await Promise.all(cluster.nodes.slice(1).map(node => node.start()))
      await sleep(2 * WAIT_MS)
      const outage = await shop.status()
      assert.match(outage, /node 1 is being removed, and does not answer/)
      assert.doesNotMatch(outage, /the catalogue is under-replicated/)
      await shop.millrace('cluster', 'may-stop', '1')
      for (const command of [['add-node'], ['replace-node', '--accept-data-loss']])
        await assert.rejects(
          shop.millrace('cluster', ...command, '1', '--no-wait'),
          /a partition may need its data folder/,
        )
      await cluster.nodes[0]!.start()
      await sleep(2 * WAIT_MS)
      await assertCurrent('shipping')
      assert.match(await shop.status(), /node 1: it is being removed/)
      await shop.millrace('cluster', 'remove-node', '1')
      const { stdout } = await runMillrace(['cluster', 'status'], { env: cluster.via(2).env })
      assert.match(stdout, /Healthy/)
      assert.ok(!stdout.includes(cluster.urls[0]!), stdout)
      await crash(...cluster.nodes)
    }
  },

  async 'a backup copies the only replica while it moves'() {
    const [shop] = await startRemoval({ nodes: 3, partitions: 3, replication: 1, loads: 20 })
    await assertBackedUp(shop, 20 * RECORDS)
    assert.match(await shop.status(), /node 1: it is being removed/)
    await crash(...shop.cluster.nodes)
  },

  async 'the only replica is still found after its topic was given more replicas during the move'() {
    const [shop, moving] = await startRemoval({ nodes: 5, partitions: 5, replication: 1, loads: 20 })
    const { cluster } = shop
    await shop.client.topics.alter('orders', { replication: 3 })
    await sleep(3_000)
    await assertAllLed(cluster)
    await assertBackedUp(shop, 20 * RECORDS)
    for (const node of [2, 3, 4, 5]) {
      const { partitions } = await cluster.via(node).connect().topics.describe('orders')
      assert.equal(partitions[moving[0]!]!.leaderNode, 1, `on node ${node}`)
      await appendThrough(cluster, node, moving)
    }
    await crash(cluster.nodes[0]!)
    await assert.rejects(shop.millrace('cluster', 'add-node', '1', '--no-wait'), /a partition may need its data folder/)
    await crash(...cluster.nodes.slice(1))
  },

  async 'the data folder of a drained node is protected while its only replica moves'() {
    const [shop] = await fill({ nodes: 3, partitions: 3, replication: 1, loads: 20 })
    const { cluster } = shop
    await shop.millrace('cluster', 'drain-node', '1', '--no-wait')
    await sleep(3_000)
    assert.match(await shop.status(), /node 1 is being drained/)
    await crash(cluster.nodes[0]!)
    await sleep(WAIT_MS)
    await assert.rejects(shop.millrace('cluster', 'replace-node', '1', '--no-wait'), /node 1 is still needed/)
    await cluster.nodes[0]!.start()
    await shop.millrace('cluster', 'drain-node', '1')
    assert.match(await shop.status(), /node 1 is drained/)
  },

  async 'a new node is not advised to join through one that is being removed'() {
    const [{ cluster }] = await startRemoval({ nodes: 3, partitions: 3, replication: 1, loads: 20 })
    const { stderr } = await runMillrace(['cluster', 'add-node', '4', '--no-wait'], { env: cluster.env })
    assert.ok(stderr.includes(`--join ${cluster.urls[1]},`), stderr)
    await crash(...cluster.nodes)
  },

  async 'status calls a node drained only when its replicas have moved'() {
    const [shop] = await fill({ nodes: 5, partitions: 5, replication: 2, loads: 20 })
    await shop.millrace('cluster', 'drain-node', '1', '--no-wait')
    await sleep(WAIT_MS)
    assert.match(await shop.status(), /node 1 is being drained/)
    await shop.millrace('cluster', 'drain-node', '1')
    assert.match(await shop.status(), /node 1 is drained/)
    await crash(shop.cluster.nodes[0]!, shop.cluster.nodes[4]!)
    await sleep(WAIT_MS)
    assert.match(await shop.status(), /node 1 may still be needed: no leader of orders\/\d answers/)
  },

  async 'lists of open records are complete while leaders change'() {
    const shop = new Shop(await startCluster({ secure: false }))
    const { client, cluster } = shop
    const partitions = 12
    await client.topics.create('orders', { partitions })
    const topic = client.topic('orders', { value: text })
    await topic.appendMany(Array.from({ length: partitions }, (_, partition) => ({ partition, value: 'open' })))
    await client.groups.ensure('orders', 'billing')
    const count = async () => (await Array.fromAsync(client.groups.allOpenRecords('orders', 'billing'))).length
    await until('the hand-outs', async () => {
      await cluster.fetch('/v1/topics/orders/groups/billing/take?max=12&leaseMs=600000', { method: 'POST' })
      return (await count()) === partitions
    })
    const counts = new Set<number>()
    let isDone = false
    const list = async () => {
      while (!isDone) counts.add(await count())
    }
    const moveLeaders = async () => {
      for (const node of ['1', '2']) {
        await shop.millrace('cluster', 'drain-node', node)
        await shop.millrace('cluster', 'drain-node', node, '--undo')
      }
      isDone = true
    }
    await Promise.all([list(), moveLeaders()])
    assert.deepEqual([...counts], [partitions])
  },

  async 'a partition without a leader makes a list of open records incomplete'() {
    const shop = new Shop(await startCluster({ secure: false }))
    const { client, cluster } = shop
    await client.topics.create('orders', { partitions: 2 })
    const topic = client.topic('orders', { value: text })
    await topic.appendMany(['one', 'two'].map(value => ({ partition: 1, value })))
    const worker = topic.consume({ group: 'billing' }).run((_, delivery) => delivery.park('declined'))
    const parked = () => client.groups.openRecords('orders', 'billing', { state: 'parked', partial: true })
    await until('the parked records', async () => (await parked()).records.length === 2)
    await worker.stop()
    await stop(...cluster.nodes)
    for (const { layout } of cluster.nodes.slice(1)) rmSync(join(layout.dataDir, `log/groups/${ORDERS}/base`))
    await shop.assertWaiting(...cluster.nodes)
    const { records, partitions, nodesMissing } = await parked()
    assert.deepEqual([records.length, partitions, nodesMissing], [2, [1], [1, 2, 3]])
    // A later page neither waits for a partition that it has passed, nor reports it.
    const later = await client.groups.openRecords('orders', 'billing', { after: records[0]! })
    assert.deepEqual([later.records.length, later.nodesMissing], [1, []])
    const spanning = await client.groups.openRecords('orders', 'billing', {
      after: { partition: 0, offset: 0 },
      max: 1,
      partial: true,
    })
    assert.deepEqual(spanning.nodesMissing, [1, 2, 3])
    const missing = /a partition on node 1, 2, 3 does not answer/
    await assert.rejects(Array.fromAsync(client.groups.allOpenRecords('orders', 'billing')), missing)
    await assert.rejects(client.groups.openRecords('orders', 'billing'), { code: 'NO_LEADER', message: missing })
    await assert.rejects(client.groups.describe('orders', 'billing'), { code: 'NO_LEADER', message: /partition 0 are/ })
    const described = await client.groups.describe('orders', 'billing', { partial: true })
    assert.deepEqual(
      described.partitions.map(({ leaderNode }) => leaderNode !== 0),
      [false, true],
    )
    const retry = ['groups', 'retry', 'orders', 'billing', '--reason', 'declined']
    await assert.rejects(shop.millrace(...retry), missing)
    await assert.rejects(client.groups.retry('orders', 'billing', { reason: 'declined', partition: 0 }), missing)
    await client.groups.retry('orders', 'billing', { reason: 'declined', partition: 1, max: 1 })
    assert.equal((await parked()).records.length, 1)
    await shop.millrace(...retry, '--partition', '1')
    assert.equal((await parked()).records.length, 0)
  },

  async 'status names a removal that waits for a partition of another node'() {
    const shop = new Shop(await startCluster({ nodes: 5, secure: false }))
    await shop.client.topics.create('orders', { partitions: 5, replication: 1 })
    await crash(shop.cluster.nodes[4]!)
    await sleep(WAIT_MS)
    await shop.millrace('cluster', 'remove-node', '1', '--no-wait')
    await sleep(4 * WAIT_MS)
    for (const node of [1, 2]) {
      const { stdout } = await runMillrace(['cluster', 'status'], { env: shop.cluster.via(node).env })
      assert.match(stdout, /node 1: it is being removed/)
    }
    await shop.millrace('cluster', 'add-node', '6', '--no-wait')
    for (const node of ['6', '9'])
      await assert.rejects(shop.millrace('cluster', 'replace-node', node), /does not belong to the cluster/)
    await shop.cluster.nodes[4]!.start()
    await shop.millrace('cluster', 'remove-node', '1')
    assert.match(await shop.status(), /Healthy/)
    await sleep(WAIT_MS)
    assert.match((await runMillrace(['cluster', 'status'], { env: shop.cluster.via(1).env })).stdout, /Healthy/)
    await shop.millrace('cluster', 'add-node', '1', '--no-wait')
    await assert.rejects(shop.millrace('cluster', 'remove-node', '1'), /node 1 does not belong to the cluster/)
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
      const status = await runMillrace(['cluster', 'status'], { env: cluster.env })
      assert.match(status.stdout, /node 1: it is being removed/)
      assert.equal((await cluster.via(2).connect().topics.describe('orders')).partitions[partition]!.leaderNode, 1)
      await crash(...cluster.nodes)
    }
  },
}
