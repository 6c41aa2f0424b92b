/** The node that clients ask first still runs, but is removed or has no majority, so its catalogue may be outdated. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, text, values } from '@millrace/client'
import { runMillrace, startCluster } from '../end-to-end/testkit.ts'
import { until, VALID_DAYS } from '../meetings/base/stage.ts'
import { crash, Shop, WAIT_MS } from './shop.ts'

/** Four nodes, of which node 1 was removed while the topic `growing` had one partition. */
async function afterRemoval(connectClients: (shop: Shop) => void = () => {}): Promise<Shop> {
  const [shop] = await Shop.open(4)
  await shop.client.topics.create('growing', { partitions: 1 })
  await shop.client.topics.alter('orders', { replication: 3 })
  connectClients(shop)
  await shop.millrace('cluster', 'remove-node', '1')
  await sleep(WAIT_MS)
  await shop.cluster.via(2).connect().topics.alter('growing', { partitions: 2 })
  return shop
}

/** Each fails by throwing. */
export const OUTDATED_NODES: Readonly<Record<string, () => Promise<void>>> = {
  async 'clients leave a node that was removed and still runs'() {
    const shop = new Shop(await startCluster({ secure: true, validDays: VALID_DAYS }))
    await shop.client.topics.create('orders', { partitions: 3, replication: 2 })
    await shop.client.topics.create('chats', { partitions: 1, replication: 2, keys: true })
    // Each use has its own client, so that none learns of another node from the others.
    const connect = () => shop.cluster.connect({ routing: 'any' })
    const topic = () => connect().topic('orders', { value: text })
    const [producer, handled, read] = [topic(), new Set<string>(), new Set<string>()]
    const chat = connect().topic('chats', { value: text }).stream('first')
    topic()
      .consume({ group: 'billing' })
      .run(({ value }) => handled.add(value))
    topic()
      .observe({ from: 'earliest' })
      .pipe(values())
      .subscribe(value => read.add(value))
    const deliver = async (name: string): Promise<void> => {
      const records = [0, 1, 2].map(partition => ({ partition, value: `${name} ${partition}` }))
      const startedMs = performance.now()
      await Promise.all([producer.appendMany(records), chat.append(name)])
      await until('the records', () => records.every(({ value }) => handled.has(value) && read.has(value)))
      // Simulated time. The node would retry for 3 s or more.
      const ms = performance.now() - startedMs
      assert.ok(ms < 1_000, `the records took ${ms} ms`)
    }
    await deliver('before')
    await shop.millrace('cluster', 'remove-node', '1')
    await deliver('after')
    const { partitions } = await connect().groups.describe('orders', 'billing')
    assert.deepEqual(
      partitions.map(({ highWatermark }) => highWatermark),
      [2, 2, 2],
    )
    assert.match(await (await shop.cluster.fetch('/readyz')).text(), /was removed/)
  },

  async 'clients learn of changed topics although their first node was removed and still runs'() {
    const read = new Set<string>()
    const { cluster } = await afterRemoval(shop =>
      shop.cluster
        .connect({ topicAgeMaxMs: 2_000 })
        .topic('growing', { value: text })
        .observe({ from: 'earliest' })
        .pipe(values())
        .subscribe(value => read.add(value)),
    )
    const other = cluster.via(2).connect()
    await other.topic('growing', { value: text }).append({ partition: 1, value: 'new' })
    assert.equal((await cluster.connect().topics.describe('growing')).partitions.length, 2)
    await until('the record of the new partition', () => read.has('new'))
    await other.topics.delete('orders')
    await assert.rejects(cluster.connect().topics.describe('orders'), { code: 'UNKNOWN_TOPIC' })
    const { stderr } = await runMillrace(['topics', 'describe', 'growing'], { env: cluster.via(1).env })
    assert.match(stderr, /may be outdated/)
  },

  async 'a client without a majority does not return to a node that was removed'() {
    const { cluster } = await afterRemoval()
    const [removed, member] = cluster.urls
    const client = connect([member!, removed!])
    await crash(...cluster.nodes.slice(2))
    await sleep(WAIT_MS)
    for (let call = 0; call < 3; call++) assert.equal((await client.topics.describe('growing')).partitions.length, 2)
  },

  async 'a client stays with the only node that is not frozen'() {
    const [shop, , ...others] = await Shop.open()
    await shop.client.topics.create('solo', { partitions: 3, replication: 1 })
    const partition = (await shop.cluster.leaders('solo')).indexOf(1)
    const client = shop.cluster.connect({ routing: 'any', topicAgeMaxMs: 2_000 })
    const topic = client.topic('solo', { value: text })
    await topic.append({ partition, value: 'first' })
    for (const node of others) node.kill('SIGSTOP')
    await sleep(WAIT_MS)
    for (let turn = 0; turn < 4; turn++) {
      // Simulated time. A call that went to a frozen node first would take 5 s more.
      const signal = AbortSignal.timeout(4_000)
      await client.topics.describe('solo', { signal })
      assert.equal((await Array.fromAsync(topic.read({ from: 'earliest', partitions: [partition], signal }))).length, 1)
      await sleep(2_500)
    }
  },

  async 'a node is removed through its own address'() {
    const shop = new Shop(await startCluster({ secure: true, validDays: VALID_DAYS }))
    await shop.client.topics.create('orders', { partitions: 3, replication: 2 })
    const { exitCode, stderr } = await runMillrace(['cluster', 'remove-node', '1'], { env: shop.cluster.via(1).env })
    assert.match(stderr, /node 1 is removed: stop it/)
    assert.equal(exitCode, 0)
  },
}
