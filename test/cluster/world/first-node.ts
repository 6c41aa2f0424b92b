/** The node that clients ask first is being removed, frozen or without a majority. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, text, values } from '@millrace/client'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { runMillrace, startCluster, temporaryFolder } from '../../end-to-end/base/testkit.ts'
import { until, VALID_DAYS } from '../table/base/stage.ts'
import { crash, Shop, WAIT_MS } from './shop.ts'

/** Longer than any scenario. */
const CUT_MS = 600_000

/**
 * Starts a producer, a stream, a member and a reader that send all their calls to their first node.
 * @returns a function that passes records through all of them, and fails if that takes `msMax` of simulated time
 */
async function startForwardedUses({ client, cluster }: Shop): Promise<(name: string, msMax: number) => Promise<void>> {
  await client.topics.create('orders', { partitions: 3, replication: cluster.nodes.length - 1 })
  await client.topics.create('chats', { partitions: 1, replication: cluster.nodes.length - 1, keys: true })
  // Each use has its own client, so that none learns of another node from the others.
  const topic = (name = 'orders') => cluster.connect({ routing: 'any' }).topic(name, { value: text })
  const [producer, handled, read] = [topic(), new Set<string>(), new Set<string>()]
  const chat = topic('chats').stream('first')
  topic()
    .consume({ group: 'billing' })
    .run(({ value }) => handled.add(value))
  topic()
    .observe({ from: 'earliest' })
    .pipe(values())
    .subscribe(value => read.add(value))
  return async (name, msMax) => {
    const records = [0, 1, 2].map(partition => ({ partition, value: `${name} ${partition}` }))
    const startedMs = performance.now()
    await Promise.all([producer.appendMany(records), chat.append(name)])
    await until('the records', () => records.every(({ value }) => handled.has(value) && read.has(value)))
    const ms = performance.now() - startedMs
    assert.ok(ms < msMax, `the records took ${ms} ms`)
  }
}

/** Adds a partition to the topic `growing` while `separate` keeps that from node 1, and checks that clients learn of it. */
async function growBehindFirstNode(separate: (shop: Shop) => unknown): Promise<Shop> {
  const [shop] = await Shop.open(4)
  const { client, cluster } = shop
  await client.topics.create('growing', { partitions: 1 })
  await client.topics.alter('orders', { replication: 3 })
  const read = new Set<string>()
  cluster
    .connect({ topicAgeMaxMs: 2_000 })
    .topic('growing', { value: text })
    .observe({ from: 'earliest' })
    .pipe(values())
    .subscribe(value => read.add(value))
  client
    .topic('growing', { value: text })
    .consume({ group: 'billing' })
    .run(() => {})
  await sleep(1_000)
  await separate(shop)
  await sleep(WAIT_MS)
  const other = cluster.via(2).connect()
  await other.topics.alter('growing', { partitions: 2 })
  await other.topic('growing', { value: text }).append({ partition: 1, value: 'new' })
  assert.equal((await cluster.connect().topics.describe('growing')).partitions.length, 2)
  await until('the record of the new partition', () => read.has('new'))
  await other.topics.delete('orders')
  await assert.rejects(cluster.connect().topics.describe('orders'), { code: 'UNKNOWN_TOPIC' })
  return shop
}

/** Each fails by throwing. */
export const FIRST_NODES: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'clients leave a node that was removed and still runs'() {
    const shop = new Shop(await startCluster({ secure: true, validDays: VALID_DAYS }))
    const deliver = await startForwardedUses(shop)
    await deliver('before', 1_000)
    await shop.millrace('cluster', 'remove-node', '1')
    // The node would retry for 3 s or more.
    await deliver('after', 1_000)
    const { partitions } = await shop.cluster.connect().groups.describe('orders', 'billing')
    assert.deepEqual(
      partitions.map(({ highWatermark }) => highWatermark),
      [2, 2, 2],
    )
    assert.match(await (await shop.cluster.fetch('/readyz')).text(), /was removed/)
  },

  async 'commands do not wait for a node that was removed and still runs'() {
    const shop = new Shop(await startCluster({ secure: true, validDays: VALID_DAYS }))
    await shop.client.topics.create('orders', { partitions: 3, replication: 2 })
    await shop.millrace('cluster', 'remove-node', '1')
    using folder = temporaryFolder('backup')
    const startedMs = performance.now()
    await shop.millrace('backup', 'create', '--out', join(folder.path, 'copy'))
    assert.match(await shop.status(), /Healthy/)
    await shop.millrace('cluster', 'remove-node', '1')
    // Simulated time.
    assert.ok(performance.now() - startedMs < 3_000, 'a command has waited for the removed node')
    await crash(shop.cluster.nodes[0]!)
    const advice = await runMillrace(['cluster', 'add-node', '1', '--no-wait'], { env: shop.cluster.env })
    assert.ok(advice.stderr.includes(`init --join ${shop.cluster.urls[1]},`), advice.stderr)
  },

  async 'clients leave a node that is frozen'() {
    const shop = new Shop(await startCluster({ nodes: 4, secure: false }))
    const deliver = await startForwardedUses(shop)
    await deliver('before', 1_000)
    shop.cluster.nodes[0]!.kill('SIGSTOP')
    await deliver('during the elections', 3 * WAIT_MS)
    await deliver('after', 1_000)
  },

  async 'a read over HTTP outlasts a frozen leader'() {
    const [shop, ...nodes] = await Shop.open()
    const [leader] = await shop.cluster.leaders('orders')
    nodes[leader! - 1]!.kill('SIGSTOP')
    const response = await shop.cluster.via((leader! % 3) + 1).fetch('/v1/topics/orders/records')
    assert.match(await response.text(), /"offset":0/)
  },

  async 'clients learn of changed topics although their first node was removed and still runs'() {
    const { cluster } = await growBehindFirstNode(shop => shop.millrace('cluster', 'remove-node', '1'))
    const { groups, topics } = cluster.via(1).connect()
    await assert.rejects(topics.describe('growing'), /node 1 is being removed/)
    await assert.rejects(groups.describe('growing', 'billing'), /node 1 is being removed/)
    assert.equal((await cluster.connect().groups.describe('growing', 'billing')).partitions.length, 2)
  },

  async 'clients learn of changed topics although their first node has missed its removal'() {
    const { cluster } = await growBehindFirstNode(async shop => {
      const [first] = shop.cluster.nodes
      first!.kill('SIGSTOP')
      await sleep(WAIT_MS)
      await shop.millrace('cluster', 'remove-node', '1', '--url', shop.cluster.urls[1]!)
      await sleep(WAIT_MS)
      first!.kill('SIGCONT')
    })
    assert.equal((await cluster.connect().groups.describe('growing', 'billing')).partitions.length, 2)
  },

  async 'clients learn of changed topics although their first node is cut off'(world) {
    const { cluster } = await growBehindFirstNode(() => {
      const own = world.host('node-1')
      for (const peer of [2, 3, 4].map(node => world.host(`node-${node}`))) {
        world.links.cut(own, peer, CUT_MS)
        world.links.cut(peer, own, CUT_MS)
      }
    })
    const { stderr } = await runMillrace(['topics', 'describe', 'growing'], { env: cluster.via(1).env })
    assert.match(stderr, /may be outdated/)
    const alone = cluster.via(1).connect()
    await assert.rejects(alone.topics.list(), /the catalogue has no leader/)
    await assert.rejects(alone.groups.list(), /the catalogue has no leader/)
    for (const [command, cause] of [
      ['tokens list', /the catalogue has no leader/],
      ['cluster replace-node 2', /the catalogue has no leader/],
      ['streams list orders', /has no leader/],
    ] as const) {
      const refused = await runMillrace(command.split(' '), { env: cluster.via(1).env })
      assert.match(refused.stderr, cause)
    }
    // Without any majority, the client keeps the newer of two uncertain descriptions.
    const [cutOff, member] = cluster.urls
    const client = connect([member!, cutOff!])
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

  async 'a client stays with its only reachable node after a stall'(world) {
    const [{ cluster }, ...nodes] = await Shop.open()
    const [leader] = await cluster.leaders('orders')
    const given = nodes[leader! % 3]!
    for (const { node } of nodes)
      if (node !== given.node) world.links.cut(world.host('test'), world.host(`node-${node}`), CUT_MS)
    const client = cluster.via(given.node).connect()
    const append = () => client.topic('orders', { value: text }).append({ key: 'key', value: 'value' })
    await append()
    given.kill('SIGSTOP')
    const stalled = append()
    await sleep(3_300)
    given.kill('SIGCONT')
    await Promise.all([stalled, client.topics.describe('orders', { signal: AbortSignal.timeout(2_000) })])
  },

  async 'a query of the CLI outlasts a frozen leader'() {
    const [{ cluster }, ...nodes] = await Shop.open()
    const [leader] = await cluster.leaders('orders')
    const urls = cluster.urls.filter((_, at) => at + 1 !== leader)
    nodes[leader! - 1]!.kill('SIGSTOP')
    const { exitCode, stderr } = await runMillrace(['streams', 'list', 'orders', '--url', urls.join()], {
      env: cluster.env,
    })
    assert.equal(exitCode, 0, stderr)
  },

  async 'a node is removed through its own address'() {
    const shop = new Shop(await startCluster({ secure: true, validDays: VALID_DAYS }))
    await shop.client.topics.create('orders', { partitions: 3, replication: 2 })
    const { exitCode, stderr } = await runMillrace(['cluster', 'remove-node', '1'], { env: shop.cluster.via(1).env })
    assert.match(stderr, /node 1 is removed: stop it/)
    assert.equal(exitCode, 0)
  },

  async 'the replacement of a lost node is told to join through another one'() {
    const [{ cluster }, lost] = await Shop.open()
    await crash(lost)
    const { stderr } = await runMillrace(['cluster', 'replace-node', '1', '--no-wait'], { env: cluster.env })
    assert.ok(stderr.includes(`--join ${cluster.urls[1]},`), stderr)
  },
}
