/** Schedules in which replicas have forgotten promises. Node A has what the others lack. */
import assert from 'node:assert/strict'
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { text } from '@millrace/client'
import type { SimulatedWorld } from '../../../packages/testkit/src/world/index.ts'
import { filesWith } from '../../end-to-end/base/files-with.ts'
import type { NodeProcess } from '../../end-to-end/base/testkit.ts'
import { copyFolder, flipBit, newestSegment, setAside, WITNESSED_MS } from '../table/base/folders.ts'
import { until } from '../table/base/stage.ts'
import { changeSettings } from '../table/events/disks.ts'
import { changeRecord, crash, type Opened, ORDERS, restart, Shop, stop, WAIT_MS } from './shop.ts'

const CATALOGUE = 0
const HEADER_BYTE = 40

/** B and C are put back, and serve. A returns with other committed entries in all Raft groups. */
async function fork(termsOfA: number, before?: (shop: Shop) => Promise<void>): Promise<[Shop, NodeProcess]> {
  const [shop, a, b, c] = await Shop.open()
  await before?.(shop)
  const putBack = await Promise.all([b, c].map(copyFolder))
  for (let term = 0; term < termsOfA; term++)
    await shop.millrace('cluster', 'move-leader', 'orders', '0', term % 2 === 0 ? '2' : '1')
  // The second entry stores that the first is committed.
  for (const name of ['of-a', 'also-of-a']) await shop.client.topics.create(name, { partitions: 1 })
  for (const value of ['old-1', 'old-2', 'old-3']) await shop.append(value)
  await sleep(WITNESSED_MS)
  await crash(a, b, c)
  for (const copy of putBack) copy()
  await restart(b, c)
  const restored = new Shop(shop.cluster)
  await restored.append('new')
  // Its Raft group gets the number that `of-a` has on A.
  await restored.client.topics.create('of-b', { partitions: 1 })
  await restored.append('new', 'of-b')
  await a.start()
  await until('the rebuild of A', async () => {
    const status = await shop.status()
    return status.match(/had another history/g)?.length === 4 && !/under-replicated|refuses|has no/.test(status)
  })
  return [restored, a]
}

/** All nodes are put back. The copy of A is the newest, and that of B the oldest. */
async function restoreAll(): Promise<[Shop, NodeProcess, NodeProcess, NodeProcess]> {
  const [shop, a, b, c] = await Shop.open()
  const putBack = [await copyFolder(b)]
  await shop.witness('second')
  putBack.push(await copyFolder(c))
  await shop.client.topics.create('later', { partitions: 1 })
  await shop.append('only on A', 'later')
  await shop.witness('third')
  putBack.push(await copyFolder(a))
  await crash(a, b, c)
  for (const copy of putBack) copy()
  await a.start()
  await sleep(1_000)
  await shop.assertWaiting(b, c)
  await stop(a, b, c)
  assert.deepEqual([a, b, c].map(setAside), [undefined, undefined, undefined])
  return [new Shop(shop.cluster), a, b, c]
}

/** The first of the nodes are a majority, and acknowledge a record. It goes bad on all of them but A. */
async function damageLastWrite(size: number): Promise<Opened> {
  const [shop, ...nodes] = await Shop.open(size)
  const majority = nodes.slice(0, (size + 1) / 2)
  await crash(...nodes.slice(majority.length))
  await shop.witness('second')
  await shop.append('paid')
  await crash(...majority)
  for (const node of majority.slice(1)) {
    changeRecord(node, 'paid', (bytes, at) => bytes.write('P', at))
    await assert.rejects(shop.millrace('log', 'verify', node.layout.dataDir), /may have been acknowledged/)
  }
  await shop.assertWaiting(...nodes.slice(1))
  return [shop, ...nodes] as Opened
}

type Schedule = (world: SimulatedWorld) => Promise<void>

/** Each fails by throwing. */
export const RECOVERIES: Readonly<Record<string, Schedule>> = {
  async 'damaged headers in different groups are rebuilt, although the nodes keep being killed'() {
    const [shop, , b, c] = await Shop.open()
    for (const [node, group] of [
      [b, CATALOGUE],
      [c, ORDERS],
    ] as const) {
      await node.stop()
      flipBit(newestSegment(node, group)!, HEADER_BYTE)
      for (let ms = 20; setAside(node)?.length !== 0 && ms < 4_000; ms *= 1.2 + Math.random() / 5) {
        await node.start()
        await sleep(ms)
        await node.crash()
      }
      await node.restart()
    }
    assert.deepEqual(await shop.heal(), [2, 3])
    await shop.cluster.nodes[0]!.crash()
    await shop.assertValues(['first'])
  },

  async 'nothing moves while a group has no fit majority'() {
    const [shop, , b, c] = await Shop.open()
    await shop.cluster.processes.stop()
    for (const node of [b, c]) flipBit(newestSegment(node, ORDERS)!, HEADER_BYTE)
    await shop.assertWaiting(...shop.cluster.nodes)
    assert.deepEqual([b, c].map(setAside), [undefined, undefined])
    assert.match(
      await shop.status(),
      /node 2 refuses group 1: .*\.log: .* rebuilt from its peers once they have a leader/,
    )
    await b.stop()
    flipBit(newestSegment(b, ORDERS)!, HEADER_BYTE)
    assert.deepEqual(await shop.heal(), [3])
    await shop.assertValues(['first'])
  },

  async 'a rebuild does not wait for the learner of an absent node'() {
    const [shop, a, , , d, e] = await Shop.open(5)
    await d.crash()
    await shop.millrace('cluster', 'replace-node', '4', '--no-wait')
    rmSync(d.layout.dataDir, { recursive: true })
    await shop.millrace('init', '--join', a.url, '--config', d.layout.configFile)
    await d.start()
    await until('the claim', () => existsSync(join(d.layout.dataDir, `log/groups/${CATALOGUE}`)), 1)
    await d.crash()
    await sleep(WAIT_MS)
    await e.stop()
    flipBit(newestSegment(e, ORDERS)!, HEADER_BYTE)
    await e.start()
    await until('the rebuild', () => setAside(e)?.length === 0)
  },

  async 'a node without its votes is rebuilt'() {
    const [shop, a, b] = await Shop.open()
    await b.stop()
    rmSync(join(b.layout.dataDir, 'log/votes'))
    assert.deepEqual(await shop.heal(), [2])
    await a.crash()
    await shop.assertValues(['first'])
  },

  async 'an older folder and a node that is behind wait for the third'() {
    const [shop, a, b, c] = await Shop.open()
    const putBack = await copyFolder(b)
    await shop.client.topics.create('later', { partitions: 3 })
    await shop.witness('second')
    await c.stop()
    await Promise.all([shop.append('paid'), shop.append('paid', 'later')])
    await stop(a, b)
    putBack()
    await shop.assertWaiting(b, c)
    assert.match(await shop.status(), /node 2 does not serve yet: .* was put back from an older copy/)
    assert.deepEqual(await shop.heal(), [2])
    await a.crash()
    await shop.assertValues(['first', 'second', 'paid'])
    await shop.assertValues(['paid'], 'later')
  },

  async 'status has one short line with the remedy for each of two older folders'() {
    const [shop, , b, c] = await Shop.open()
    const putBack = await Promise.all([b, c].map(copyFolder))
    await shop.witness('second')
    await crash(b, c)
    for (const copy of putBack) copy()
    await shop.assertWaiting(b, c)
    await sleep(WAIT_MS)
    const lines = (await shop.status()).match(/node \d does not serve yet: .*/g) ?? []
    assert.equal(lines.length, 2)
    for (const line of lines) {
      assert.match(line, /millrace cluster accept --older-folder/)
      assert.ok(line.length < 400 && line.match(/older copy/g)?.length === 1, line)
    }
  },

  async 'an interrupted claim of an older folder admits no further folder, and keeps the drain'() {
    const [shop, , b] = await Shop.open()
    await shop.millrace('cluster', 'drain-node', '2')
    const putBack = await copyFolder(b)
    await shop.witness('second')
    await b.stop()
    putBack()
    await b.start()
    await until('the claim', () => setAside(b), 1)
    await b.crash()
    assert.deepEqual(await shop.heal(), [2])
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' }
    const members = await shop.cluster.fetch('/millrace.v1alpha1.ClusterService/DescribeMembers', request)
    assert.deepEqual((await members.text()).match(/"(admits|drained)":true/g), ['"drained":true'])
  },

  async 'a folder that is too recent for its witnesses is found by its leader'() {
    const [shop, , b] = await Shop.open()
    const putBack = await copyFolder(b)
    await shop.append('second')
    await sleep(100)
    await b.crash()
    putBack()
    await b.restart()
    await until('the rebuild', () => setAside(b))
    assert.deepEqual(await shop.heal(), [2])
  },

  async 'an older folder that reaches no witness does not vote for a node that does'(world) {
    const [shop, a, b, c, d, e] = await Shop.open(5)
    await c.stop()
    const putBack = await copyFolder(b)
    await shop.witness('second')
    await d.stop()
    await shop.append('paid')
    await stop(a, b, e)
    putBack()
    const [older, witness] = [world.host('node-2'), world.host('node-4')]
    world.links.cut(older, witness, 2 * WAIT_MS)
    world.links.cut(witness, older, 2 * WAIT_MS)
    // With the vote of B, D would lead.
    await shop.assertWaiting(b, c, d)
    await sleep(WAIT_MS)
    assert.deepEqual(await shop.heal(), [2])
    await shop.assertValues(['first', 'second', 'paid'])
  },

  ...Object.fromEntries(
    Object.entries({ 'a lower': 0, 'the same': 1, 'a higher': 4 }).map(([term, moves]): [string, Schedule] => [
      `only the forked node is rebuilt, with ${term} term`,
      async () => {
        const [shop] = await fork(moves)
        await shop.millrace('cluster', 'move-leader', 'orders', '0', '1')
        await shop.assertValues(['first', 'new'])
        const aside = [1, 3, 1, 2].map((replica, group) => `group-${group}-replica-${replica}-forked`)
        assert.deepEqual(shop.cluster.nodes.map(setAside), [aside, undefined, undefined])
      },
    ]),
  ),

  async 'a new topic does not get the records of one that only the forked node had'() {
    const [shop, a, b, c] = await Shop.open()
    const putBack = await Promise.all([b, c].map(copyFolder))
    for (const name of ['lost', 'also-lost']) await shop.client.topics.create(name, { partitions: 3, replication: 1 })
    for (let count = 0; count < 12; count++) await shop.append(`secret-${count}`, 'lost')
    await sleep(WITNESSED_MS)
    await crash(a, b, c)
    for (const copy of putBack) copy()
    await restart(b, c)
    const restored = new Shop(shop.cluster)
    await restored.client.topics.create('new', { partitions: 3, replication: 1 })
    await a.start()
    await until('the files of both topics', () => setAside(a)?.length === 3)
    await restored.assertValues([], 'new')
  },

  async 'a worker goes on after all folders were put back unnoticed'() {
    const [shop, ...nodes] = await Shop.open()
    const handled: unknown[] = []
    const jobs = shop.client.topic('orders', { value: text }).consume({ group: 'g' })
    jobs.run(({ value }) => void handled.push(value))
    await until('the first job', () => handled.includes('first'))
    const putBack = await Promise.all(nodes.map(copyFolder))
    for (const node of '123123') await shop.millrace('cluster', 'move-leader', 'orders', '0', node)
    await shop.append('lost')
    await until('the lost job', () => handled.includes('lost'))
    await crash(...nodes)
    for (const copy of putBack) copy()
    await restart(...nodes)
    await new Shop(shop.cluster).append('new')
    await until('the new job', () => handled.includes('new'))
  },

  async 'old files that have an abandoned record outlast the rebuild'() {
    const [shop, a, b, c] = await Shop.open()
    await shop.append('only-on-b')
    await shop.witness('later'.repeat(20_000))
    await shop.cluster.processes.stop()
    for (const node of [a, c]) changeRecord(node, 'only-on-b', (bytes, at) => bytes.write('X', at))
    rmSync(join(b.layout.dataDir, `log/groups/${ORDERS}/base`))
    await shop.cluster.processes.start()
    await until('the rebuild', () => setAside(b)?.length)
    await until('the loss', () => shop.millrace('cluster', 'lost-range', 'orders', '0', '--accept-data-loss'), 500)
    await sleep(WAIT_MS)
    const [folder] = setAside(b)!
    assert.match(await shop.status(), new RegExp(`may be only in .*${folder}`))
    assert.match(await shop.millrace('log', 'dump', join(b.layout.dataDir, 'aside', folder!)), /records/)
  },

  async 'a node that remembers departed voters helps to elect a leader'() {
    const [shop, a, b, c, d] = await Shop.open(5)
    await shop.client.topics.delete('orders')
    await c.stop()
    for (const node of ['1', '2']) {
      await shop.millrace('cluster', 'remove-node', node, '--no-wait')
      await sleep(WAIT_MS)
    }
    await stop(a, b)
    await d.crash()
    await c.start()
    await shop.client.topics.create('later', { partitions: 1 })
  },

  async 'an erasure removes the files of a fork, unless it was earlier'() {
    const [shop, a] = await fork(0, async ({ client }) => {
      const orders = client.topic('orders', { value: text })
      await orders.erase('first', { now: true })
      await until('the purge', async () => (await orders.erasure('first')).state === 'done')
    })
    await sleep(WITNESSED_MS)
    const orders = shop.client.topic('orders', { value: text })
    const copies = () => filesWith([join(a.layout.dataDir, 'aside')], new Map([['old', Buffer.from('old-2')]]))
    await orders.erase('old-2')
    assert.match((await orders.erasure('old-2')).pending.map(({ reason }) => reason).join(), /aside\/group-1/)
    assert.notDeepEqual(copies(), [])
    await orders.erase('old-2', { now: true })
    await until('the purge', async () => (await orders.erasure('old-2')).state === 'done')
    assert.deepEqual(copies(), [])
    assert.deepEqual((await orders.erasure('old-2')).copies, [''], 'the files of other topics are not named')
  },

  async 'after all folders were put back, the accepted ones elect the newest logs'() {
    const [shop, , b, c] = await restoreAll()
    for (const { layout } of [b, c])
      assert.match(await shop.millrace('cluster', 'accept', '--older-folder', '--data-dir', layout.dataDir), /: 0, 1\n/)
    await shop.assertWaiting(b, c)
    assert.deepEqual(await shop.heal(), [])
    await shop.assertValues(['first', 'second', 'third'])
    await shop.assertValues(['only on A'], 'later')
  },

  async 'after all folders were put back, the newest is recovered'() {
    const [shop, a, ...others] = await restoreAll()
    await shop.millrace('cluster', 'recover', '--data-dir', a.layout.dataDir, '--accept-data-loss')
    changeSettings(a, ({ cluster }: { cluster: { nodes: unknown[] } }) => cluster.nodes.splice(1))
    await a.restart()
    for (const { node, layout } of others) {
      rmSync(layout.dataDir, { recursive: true })
      await shop.millrace('cluster', 'add-node', `${node}`, '--no-wait')
      await shop.millrace('init', '--join', a.url, '--config', layout.configFile)
    }
    assert.deepEqual(await shop.heal(), [])
    await shop.assertValues(['first', 'second', 'third'])
  },

  ...Object.fromEntries(
    [3, 5].map((size): [string, Schedule] => [
      `a damaged last write waits for its only copy, of ${size} nodes`,
      async () => {
        const [shop] = await damageLastWrite(size)
        assert.match(await shop.status(), /node 2: its last writes to orders\/0 are lost/)
        assert.deepEqual(await shop.heal(), [])
        await shop.assertValues(['first', 'second', 'paid'])
      },
    ]),
  ),

  async 'an operator gives up a damaged last write'() {
    const [shop, , b] = await damageLastWrite(3)
    await b.stop()
    await shop.millrace('cluster', 'accept', '--lost-writes', '--data-dir', b.layout.dataDir)
    await b.restart()
    await shop.assertValues(['first', 'second'])
  },

  ...Object.fromEntries(
    [1, 3, 5].map((size): [string, Schedule] => [
      `a torn write needs only a majority, of ${size} nodes`,
      async () => {
        const [shop, ...nodes] = await Shop.open(size)
        const value = 'torn'.padEnd(2_000, 'x')
        await shop.append(value)
        await sleep(100)
        await crash(...nodes)
        for (const node of nodes) changeRecord(node, value, (bytes, at) => bytes.fill(0, at + 100, at + 1_200))
        await restart(...nodes.slice(0, (size + 1) / 2))
        await shop.assertValues(['first'])
      },
    ]),
  ),
}
