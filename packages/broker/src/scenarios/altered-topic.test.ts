/** Topics that change, and partitions that move, while records are appended to them. */
import { afterEach, expect, test } from 'vitest'
import { type DurableCluster, durableCluster } from '../testing/durable-cluster.ts'
import { clusterClient, expectStoredOnce, hostOf, membersByGroup, PATIENCE, settled } from '../testing/membership.ts'
import { ProducerLoad } from '../testing/producer-load.ts'

const FLAGS = { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500 }

let cluster: DurableCluster
let load: ProducerLoad
afterEach(async () => {
  await load.stop()
  await cluster.close()
})

test('a topic grows under load, its replicas move away from a drained node, and nothing is lost', {
  tags: ['slow'],
  timeout: 90_000,
}, async () => {
  cluster = await durableCluster(4, FLAGS)
  await Promise.all([1, 2, 3, 4].map(node => cluster.start(node)))
  const urls = cluster.configs.map(({ listen }) => `http://${listen.client}`)
  const request = (method: string, path: string, body: object) =>
    fetch(`${urls[1]}/v1/topics${path}`, { method, body: JSON.stringify(body) })
  const create = async () =>
    (await request('POST', '', { name: 'orders', partitions: 2, replication: 1, ifNotExists: true })).ok
  await expect.poll(create, PATIENCE).toBe(true)
  load = new ProducerLoad(urls)
  load.start({ orders: 2 })
  await load.acknowledged(10)

  const alter = async () => (await request('PATCH', '/orders', { replication: 3, partitions: 5 })).status
  // The cluster may not have reached its feature level yet.
  await expect.poll(alter, PATIENCE).toBe(200)
  const groups = () =>
    hostOf(cluster.nodes[0]!)
      .describe('orders')
      .partitions.map(({ group }) => group)
  const voters = () => groups().map(group => membersByGroup(cluster.nodes).get(group)?.voters.length)
  await expect.poll(voters, PATIENCE).toEqual([3, 3, 3, 3, 3])

  await clusterClient(urls[0]!).drainNode({ node: 2 })
  await settled(cluster.nodes, groups(), ['1', '3', '4'])
  const leads = () =>
    hostOf(cluster.nodes[1]!)
      .replicas()
      .filter(({ handle }) => handle.leading).length
  await expect.poll(leads, PATIENCE).toBe(0)
  await cluster.stop(2)
  await load.acknowledged(10)
  await cluster.start(2)

  await clusterClient(urls[0]!).drainNode({ node: 2, undo: true })
  const { moves } = await clusterClient(urls[2]!).balanceCluster({})
  expect(moves.map(({ toNode }) => toNode)).toEqual([2, 2, 2])
  const onSecond = () =>
    groups().filter(group =>
      membersByGroup(cluster.nodes)
        .get(group)
        ?.voters.some(v => v.startsWith('2:')),
    )
  await expect.poll(() => onSecond().length, PATIENCE).toBe(3)
  await load.stop()
  await expect.poll(voters, PATIENCE).toEqual([3, 3, 3, 3, 3])
  for (const partition of [0, 1]) {
    const { replicas } = hostOf(cluster.nodes[0]!).describe('orders').partitions[partition]!
    const acked = load.acked.filter(batch => batch.partition === partition)
    for (const { node } of replicas) await expectStoredOnce(cluster.nodes[node - 1]!, acked)
  }
})

test('a live read of a topic goes on with the partitions that are added to it', {
  tags: ['slow'],
  timeout: 60_000,
}, async () => {
  cluster = await durableCluster(2, FLAGS)
  await Promise.all([1, 2].map(node => cluster.start(node)))
  const [url, other] = cluster.configs.map(({ listen }) => `http://${listen.client}/v1/topics`)
  const send = (to: string, method: string, body: object | string) =>
    fetch(to, { method, body: typeof body === 'string' ? body : JSON.stringify(body) })
  const create = async () => (await send(url!, 'POST', { name: 'orders', partitions: 1, ifNotExists: true })).ok
  await expect.poll(create, PATIENCE).toBe(true)
  load = new ProducerLoad([])
  const { body } = await fetch(`${other}/orders/records?from=earliest&live=true`, {
    headers: { accept: 'text/event-stream' },
  })
  let text = ''
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader()
  const reading = (async () => {
    for (let next = await reader.read(); !next.done; next = await reader.read()) text += next.value
  })()
  const grow = async () => (await send(`${url}/orders`, 'PATCH', { partitions: 3 })).status
  await expect.poll(grow, PATIENCE).toBe(200)
  for (const partition of [0, 1, 2])
    await send(`${url}/orders/records?partition=${partition}`, 'POST', `in ${partition}`)
  await expect
    .poll(() => [0, 1, 2].filter(partition => text.includes(`"value":"in ${partition}"`)), PATIENCE)
    .toEqual([0, 1, 2])
  await reader.cancel()
  await reading
})
