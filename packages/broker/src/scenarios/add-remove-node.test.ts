/**
 * Adds and removes nodes under load, on real sockets and files. The configuration of the new node lists only itself.
 */
import pino from 'pino'
import { afterEach, expect, test } from 'vitest'
import type { NodeConfig } from '../base/config/node-config.ts'
import type { RunningNode } from '../node/running-node.ts'
import { serveNode } from '../node/serve-node.ts'
import { recoverNode } from '../offline/recovery/recover-node.ts'
import { clusterConfigs, type DurableCluster, durableCluster, durableClusterOf } from '../testing/durable-cluster.ts'
import { clusterClient, expectStoredOnce, hostOf, loseAndPrepare, PATIENCE, settled } from '../testing/membership.ts'
import { logClient, ProducerLoad } from '../testing/producer-load.ts'

const FLAGS = { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500 }

let cluster: DurableCluster
let fourth: RunningNode | undefined
let load: ProducerLoad
const recovered: RunningNode[] = []
afterEach(async () => {
  await load.stop()
  await fourth?.close()
  fourth = undefined
  await Promise.all(recovered.splice(0).map(node => node.close()))
  await cluster.close()
})

test('a fourth node joins through one address, replaces the first node, and finds the others after a restart', {
  tags: ['slow'],
  timeout: 60_000,
}, async () => {
  const all = await clusterConfigs(4, FLAGS)
  const known = all[0]!.cluster.nodes.slice(0, 3)
  const configs = all.slice(0, 3).map(config => ({ ...config, cluster: { nodes: known } }))
  const joining = { ...all[3]!, cluster: { nodes: all[3]!.cluster.nodes.slice(3) } }
  cluster = await durableClusterOf(configs)
  await Promise.all([1, 2, 3].map(node => cluster.start(node)))
  const urls = configs.map(({ listen }) => `http://${listen.client}`)
  const body = '{"name":"orders","partitions":2,"replication":3,"ifNotExists":true}'
  const create = () => fetch(`${urls[0]}/v1/topics`, { method: 'POST', body })
  await expect.poll(async () => (await create()).ok, PATIENCE).toBe(true)
  load = new ProducerLoad(urls.slice(1))
  load.start({ orders: 2 })
  await load.acknowledged(10)

  await loseAndPrepare(joining, [urls[2]!])
  const serve = () => serveNode(joining, { onFatal: fail, log: pino({ level: 'silent' }) })
  const starting = serve()
  await clusterClient(urls[0]!).admitNode({ node: 4, replace: false })
  fourth = await starting
  await settled([...cluster.nodes, fourth], [0], ['1', '2', '3', '4:4'])

  await clusterClient(fourth.url).removeNode({ node: 1 })
  const groups = hostOf(fourth)
    .describe('orders')
    .partitions.map(({ group }) => group)
  await settled([...cluster.nodes, fourth], groups, ['2', '3', '4:4'])
  await settled([...cluster.nodes, fourth], [0], ['2', '3', '4:4'])
  const { nodes } = await clusterClient(urls[1]!).describeCluster({})
  expect(nodes.map(({ node, clientUrl }) => [node, clientUrl])).toEqual([
    [2, urls[1]],
    [3, urls[2]],
    [4, fourth.url],
  ])
  await readsFromOthers(cluster.nodes[0]!)
  await cluster.stop(1)
  await expectRemovalReported(configs[0]!)

  await fourth.close()
  fourth = await serve()
  await load.acknowledged(10)
  await load.stop()
  for (const node of [cluster.nodes[1]!, cluster.nodes[2]!, fourth]) await expectStoredOnce(node, load.acked)

  // The recovery lists the remaining members separately from removed nodes.
  await cluster.stop(2)
  expect(await recoverNode(configs[1]!, { acceptDataLoss: false })).toMatchObject({
    otherNodes: [3, 4],
    removedNodes: [1],
  })
})

test('a recovered node gets two new nodes, and each partition three replicas again', {
  tags: ['slow'],
  timeout: 40_000,
}, async () => {
  cluster = await durableCluster(3, FLAGS)
  await Promise.all([1, 2, 3].map(node => cluster.start(node)))
  const urls = cluster.configs.map(({ listen }) => `http://${listen.client}`)
  const create = () =>
    fetch(`${urls[0]}/v1/topics`, { method: 'POST', body: '{"name":"orders","partitions":2,"ifNotExists":true}' })
  await expect.poll(async () => (await create()).ok, PATIENCE).toBe(true)
  load = new ProducerLoad(urls)
  load.start({ orders: 2 })
  await load.acknowledged(10)
  await load.stop()
  await expectStoredOnce(cluster.nodes[0]!, load.acked)
  await cluster.close()
  const alone = cluster.configs.map(config => ({
    ...config,
    cluster: { nodes: config.cluster.nodes.filter(({ node }) => node === config.node) },
  }))
  await recoverNode(alone[0]!, { acceptDataLoss: true })
  const serve = async (node: number) => {
    const running = await serveNode(alone[node - 1]!, { onFatal: fail, log: pino({ level: 'silent' }) })
    recovered.push(running)
    return running
  }
  const survivor = await serve(1)
  for (const node of [2, 3]) {
    await loseAndPrepare(alone[node - 1]!, [survivor.url])
    const add = async () => {
      await clusterClient(survivor.url).admitNode({ node, replace: false })
      return true
    }
    await expect.poll(add, PATIENCE).toBe(true)
    await serve(node)
  }
  const groups = hostOf(survivor)
    .describe('orders')
    .partitions.map(({ group }) => group)
  await settled(recovered, [0, ...groups], ['1', '2:4', '3:5'])
  const leaders = () => new Set([0, 1].map(partition => hostOf(survivor).leaderOf('orders', partition)))
  await expect.poll(() => leaders().size, PATIENCE).toBe(2)
  for (const node of recovered) await expectStoredOnce(node, load.acked)
})

/** Reads through a removed node return new records, although its own replicas no longer receive them. */
async function readsFromOthers(removed: RunningNode): Promise<void> {
  await load.acknowledged(10)
  for (const partition of [0, 1]) {
    const last = Math.max(...load.acked.filter(batch => batch.partition === partition).map(({ offset }) => offset))
    const ends: number[] = []
    const read = logClient(removed.url).read({ topic: 'orders', partition, anyReplica: true, recordsMax: 1n })
    for await (const { event } of read) if (event.case === 'subscribed') ends.push(Number(event.value.highWatermark))
    expect(ends[0]).toBeGreaterThan(last)
  }
}

function fail(error: Error): never {
  throw error
}

/** A removed node that is started by mistake reports its removal. */
async function expectRemovalReported(config: NodeConfig): Promise<void> {
  const reported = Promise.withResolvers<Error>()
  const removed = await serveNode(config, {
    onFatal: fail,
    onRemoved: reported.resolve,
    log: pino({ level: 'silent' }),
  })
  expect(await reported.promise).toMatchObject({
    code: 'NODE_REMOVED',
    message: expect.stringMatching(/^node 1 was removed from its cluster\./),
  })
  await removed.close()
}
