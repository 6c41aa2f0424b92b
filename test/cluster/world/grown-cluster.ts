/** Schedules in which a cluster has grown, each node's settings list only itself, and a folder is older, damaged or lost. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { type NodeProcess, startCluster } from '../../end-to-end/base/testkit.ts'
import { copyFolder, flipBit, newestSegment, setAside, WITNESSED_MS } from '../table/base/folders.ts'
import { until, VALID_DAYS } from '../table/base/stage.ts'
import { GrowingCluster } from '../table/events/growth.ts'
import { crash, type Opened, restart, Shop, WAIT_MS } from './shop.ts'

const CATALOGUE = 0
const HEADER_BYTE = 40
/** Long enough for the peers to reach their longest delay between two attempts to connect. */
const BACKED_OFF_MS = 20_000
/** Longer than an election after a start. */
const LATE_MS = 1_500

/** Starts only the first node, with the topic `orders` and the record `first`. */
async function openAlone(nodes: number, secure = false): Promise<Opened> {
  const shop = new Shop(await startCluster({ nodes, secure, validDays: VALID_DAYS, processes: GrowingCluster }))
  await shop.client.topics.create('orders', { partitions: 1 })
  await shop.witness('first')
  return [shop, ...shop.cluster.nodes] as Opened
}

async function grow(shop: Shop, ...nodes: readonly NodeProcess[]): Promise<void> {
  for (const node of nodes) {
    await shop.millrace('init', '--join', shop.cluster.nodes[0]!.url, '--config', node.layout.configFile)
    await node.start()
    await shop.millrace('cluster', 'add-node', `${node.node}`)
  }
  await sleep(WITNESSED_MS)
}

/** Starts nodes, and appends at the first one for a while. @returns the values that it has acknowledged */
async function startAndAppend(...nodes: readonly NodeProcess[]): Promise<string[]> {
  await Promise.all(nodes.map(node => node.start()))
  const acknowledged: string[] = []
  for (const endMs = performance.now() + WAIT_MS; performance.now() < endMs; await sleep(50)) {
    const body = `paid-${acknowledged.length}`
    const [answer] = await Promise.allSettled([
      fetch(`${nodes[0]!.url}/v1/topics/orders/records`, { method: 'POST', body }),
    ])
    if (answer.status === 'fulfilled' && answer.value.ok) acknowledged.push(body)
  }
  return acknowledged
}

async function assertStored(shop: Shop, values: readonly string[]): Promise<void> {
  const stored = await new Shop(shop.cluster).values()
  const lost = values.filter(value => !stored.includes(value))
  assert.deepEqual(lost, [])
}

const readinessOf = async ({ url }: NodeProcess): Promise<string> => (await fetch(`${url}/readyz`)).text()

export const GROWN_CLUSTERS: Readonly<Record<string, (world: SimulatedWorld) => Promise<void>>> = {
  async 'the first node of a grown cluster asks its callers, after an older copy and after damage'() {
    const [shop, a, b, c] = await openAlone(3)
    await grow(shop, b, c)
    const putBack = await copyFolder(a)
    await shop.witness('second')
    await a.crash()
    putBack()
    await a.start()
    await until('the claim', () => setAside(a), 1)
    await crash(a, b, c)
    await a.start()
    await sleep(WAIT_MS)
    assert.match(await readinessOf(a), /it knows no other node, and none has called it/)
    await restart(b, c)
    assert.deepEqual(await shop.heal(), [1])
    await a.stop()
    flipBit(newestSegment(a, CATALOGUE)!, HEADER_BYTE)
    await a.restart()
    await shop.heal()
    await b.crash()
    await shop.assertValues(['first', 'second'])
  },

  async 'a sole voter from before the growth acknowledges nothing that is lost'() {
    const [shop, a, b, c] = await openAlone(3)
    const putBack = await copyFolder(a)
    await grow(shop, b, c)
    await shop.witness('second')
    await a.crash()
    putBack()
    await sleep(BACKED_OFF_MS)
    const acknowledged = await startAndAppend(a)
    assert.deepEqual(await shop.heal(), [1])
    await assertStored(shop, ['first', 'second', ...acknowledged])
  },

  async 'a sole voter from before the growth is rebuilt when its peers return late'() {
    const [shop, a, b, c] = await openAlone(3)
    const putBack = await copyFolder(a)
    await grow(shop, b, c)
    await shop.witness('second')
    await crash(a, b, c)
    putBack()
    await a.restart()
    await restart(b, c)
    await until('the rebuild', async () => {
      const status = await shop.status()
      return status.match(/had another history/g)?.length === 2 && !/under-replicated|refuses|has no/.test(status)
    })
    await shop.assertValues(['first', 'second'])
  },

  async 'a sole voter from before the growth to two nodes stops, and cannot be accepted'() {
    const [shop, a, b] = await openAlone(2)
    const putBack = await copyFolder(a)
    await grow(shop, b)
    await shop.witness('second')
    await a.crash()
    putBack()
    await sleep(BACKED_OFF_MS)
    assert.deepEqual(await startAndAppend(a), [])
    assert.match(await shop.status(), /node 1 does not serve yet: .*cluster accept/)
    await a.stop()
    const accepting = shop.millrace('cluster', 'accept', '--older-folder', '--data-dir', a.layout.dataDir)
    await assert.rejects(accepting, /is from before its cluster grew.*cluster recover/)
  },

  async 'two folders from before the growth to five nodes are no majority'(world) {
    const [shop, a, b, c, d, e] = await openAlone(5)
    await grow(shop, b, c)
    const putBack = await Promise.all([a, b].map(copyFolder))
    await grow(shop, d, e)
    await shop.witness('second')
    await crash(a, b, c)
    for (const copy of putBack) copy()
    await sleep(BACKED_OFF_MS)
    for (const from of ['node-4', 'node-5'])
      for (const to of ['node-1', 'node-2']) world.links.cut(world.host(from), world.host(to), LATE_MS)
    assert.deepEqual(await startAndAppend(a, b), [])
    for (const node of [a, b]) assert.match(await readinessOf(node), /older copy/)
  },

  async 'an older folder acknowledges nothing in a partition whose only voter it was'() {
    const [shop, a] = await Shop.open()
    await shop.client.topics.alter('orders', { replication: 1 })
    await until('one voter', async () => (await shop.cluster.processes.summary()).partitions.at(-1)!.voters === 1)
    const putBack = await copyFolder(a)
    await shop.client.topics.alter('orders', { replication: 3 })
    await sleep(WAIT_MS)
    await shop.witness('second')
    await a.crash()
    putBack()
    await sleep(BACKED_OFF_MS)
    const acknowledged = await startAndAppend(a)
    assert.deepEqual(await shop.heal(), [1])
    await assertStored(shop, ['first', 'second', ...acknowledged])
  },

  async 'the first node of a grown cluster does not found it again with an empty folder'() {
    const [shop, a, b, c] = await openAlone(3, true)
    await grow(shop, b, c)
    await a.crash()
    rmSync(a.layout.dataDir, { recursive: true })
    // The certificate names the cluster.
    await shop.millrace('init', '--or-join', '--config', a.layout.configFile)
    await a.start()
    await sleep(WAIT_MS)
    assert.match(await shop.status(), /node 1 does not serve yet: the node waits until .* replace-node 1/)
    await shop.millrace('cluster', 'replace-node', '1')
    await b.crash()
    await shop.assertValues(['first'])
  },
}
