/** A link between two nodes stays broken, while both reach a third one and all clients. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect, text } from '@millrace/client'
import { type NodeProcess, startCluster, type TestCluster } from '../../end-to-end/base/testkit.ts'
import { until, VALID_DAYS } from '../table/base/stage.ts'
import { breakLink, byCatalogueRole, type Nodes } from '../table/events/machines.ts'

const PARTITIONS = [0, 1, 2]
const BROKEN_MS = 60_000
/** Nodes notice a silent peer within 6 s, and transfer their leaderships 5 s later. */
const TRANSFERRED_MS = 15_000

/** Starts a cluster in which each node leads a partition of `orders`. The catalogue's leader is the first node. */
async function open(secure: boolean): Promise<[TestCluster, ...Nodes]> {
  const cluster = await startCluster({ nodes: 3, secure, validDays: VALID_DAYS })
  await cluster.connect().topics.create('orders', { partitions: PARTITIONS.length })
  await untilSpread(cluster)
  return [cluster, ...(await byCatalogueRole(cluster))]
}

function untilSpread(cluster: TestCluster): Promise<boolean> {
  const isSpread = async (): Promise<boolean> => new Set(await cluster.leaders('orders')).size === cluster.nodes.length
  return until('a leader on each node', isSpread, 500)
}

async function appendToAll(client: Client): Promise<void> {
  const orders = client.topic('orders', { value: text })
  await Promise.all(PARTITIONS.map(partition => orders.append({ partition, value: 'x' })))
}

/** The leader and term of each partition, as a node knows them. */
async function leadersAt(cluster: TestCluster, { layout }: NodeProcess): Promise<string[]> {
  const response = await cluster.fetch(`${layout.clientUrl}/v1/topics/orders`)
  const { partitions } = (await response.json()) as { partitions: { leaderNode: number; term: number }[] }
  return partitions.map(({ leaderNode, term }) => `${leaderNode} in term ${term}`)
}

/** Expects that these nodes lead nothing, and that no leadership moves while the link stays broken. */
async function assertLeadNothing(cluster: TestCluster, witness: NodeProcess, ...nodes: NodeProcess[]): Promise<void> {
  const leaders = await leadersAt(cluster, witness)
  for (const node of [0, ...nodes.map(({ node }) => node)])
    assert.ok(!leaders.some(leader => leader.startsWith(`${node} `)), `the leaders are ${leaders}`)
  await sleep(TRANSFERRED_MS)
  assert.deepEqual(await leadersAt(cluster, witness), leaders)
}

/** Expects that these nodes forward appends to all partitions. */
async function assertServeHttp(cluster: TestCluster, ...nodes: NodeProcess[]): Promise<void> {
  for (const { layout } of nodes)
    for (const partition of PARTITIONS) {
      const url = `${layout.clientUrl}/v1/topics/orders/records?partition=${partition}`
      const response = await cluster.fetch(url, { method: 'POST', body: 'x' })
      assert.ok(response.ok, await response.text())
    }
}

export const BROKEN_LINKS: Readonly<Record<string, () => Promise<void>>> = {
  async 'a broken link to the leader of the catalogue stops no node, with tokens'() {
    const [cluster, leader, lost, third] = await open(true)
    const client = cluster.connect()
    await appendToAll(client)
    const restored = breakLink(leader, lost, BROKEN_MS)
    await sleep(TRANSFERRED_MS)
    await Promise.all([client, cluster.connect()].map(appendToAll))
    await assertServeHttp(cluster, leader, lost)
    await assertLeadNothing(cluster, third, leader, lost)
    await restored
    await untilSpread(cluster)
  },

  async 'a node that restarts beside a broken link gets no leadership back'() {
    const [cluster, leader, lost, third] = await open(false)
    void breakLink(leader, lost, BROKEN_MS)
    await sleep(TRANSFERRED_MS)
    const leaders = await leadersAt(cluster, third)
    await lost.stop()
    await lost.start()
    await sleep(TRANSFERRED_MS)
    assert.deepEqual(await leadersAt(cluster, third), leaders)
    await appendToAll(connect(lost.layout.clientUrl))
  },

  async 'both ends of a broken link serve all partitions over HTTP, if they reach the catalogue'() {
    const [cluster, leader, a, b] = await open(false)
    void breakLink(a, b, BROKEN_MS)
    await sleep(TRANSFERRED_MS)
    await assertServeHttp(cluster, a, b)
    await assertLeadNothing(cluster, leader, a, b)
  },

  async 'a node with only broken links does not hold an erasure until its deadline'() {
    const [cluster, leader, lost, third] = await open(false)
    await cluster.connect().topics.create('people', { partitions: 1, keys: true })
    await sleep(1_000)
    const restored = Promise.all([leader, third].map(other => breakLink(lost, other, BROKEN_MS)))
    await sleep(TRANSFERRED_MS)
    const client = connect([lost, leader].map(({ layout }) => layout.clientUrl))
    const erased = client.topic('people', { value: text }).erase('ann')
    assert.equal(await Promise.race([erased.then(() => 'erased'), restored]), 'erased')
  },

  async 'a node of five with three broken links gives up its leaderships, and their other ends keep theirs'() {
    const cluster = await startCluster({ nodes: 5, secure: false })
    await cluster.connect().topics.create('orders', { partitions: 5, replication: 5 })
    await untilSpread(cluster)
    const [, troubled, ...others] = await byCatalogueRole(cluster)
    for (const other of others) void breakLink(troubled, other, BROKEN_MS)
    await sleep(2 * TRANSFERRED_MS)
    const healthy = cluster.nodes.flatMap(({ node }) => (node === troubled.node ? [] : node))
    assert.deepEqual(new Set(await cluster.leaders('orders')), new Set(healthy))
  },

  async 'a silent node is no broken link, and only its own leaderships move'() {
    const [cluster, leader, silent] = await open(false)
    const others = (await leadersAt(cluster, leader)).filter(one => !one.startsWith(`${silent.node} `))
    silent.kill('SIGSTOP')
    await sleep(TRANSFERRED_MS)
    silent.kill('SIGCONT')
    await untilSpread(cluster)
    const leaders = await leadersAt(cluster, leader)
    for (const other of others) assert.ok(leaders.includes(other), `${other} is not among ${leaders}`)
  },
}
