// A node that lost its folder and is initialised with the old cluster id again. It lacks its votes and acknowledged
// records, so it must not use its old replica id.
import { rmSync } from 'node:fs'
import { afterEach, expect, test } from 'vitest'
import { StartError } from '../base/support/start-error.ts'
import { newClusterId } from '../core/storage/cluster-id.ts'
import { foundingOf } from '../core/storage/founding.ts'
import { initNode, initOrJoin } from '../node/init-node.ts'
import { type DurableCluster, durableCluster } from '../testing/durable-cluster.ts'
import { clusterClient, settled } from '../testing/membership.ts'

let cluster: DurableCluster
afterEach(() => cluster.close())

const PATIENCE = { timeout: 20_000, interval: 100 }
const url = (node: number) => `http://${cluster.configs[node - 1]!.listen.client}`

async function post(node: number, path: string, body: string): Promise<number> {
  return (await fetch(`${url(node)}/v1/topics${path}`, { method: 'POST', body })).status
}

async function append(node: number, value: string): Promise<void> {
  await expect.poll(() => post(node, '/kept/records', value), PATIENCE).toBe(200)
}

async function values(node: number): Promise<readonly string[]> {
  const response = await fetch(`${url(node)}/v1/topics/kept/records?from=earliest`)
  const text = await response.text()
  if (!response.ok) throw new Error(text)
  const lines = text.split('\n').filter(line => line !== '')
  return lines.map(line => (JSON.parse(line) as { value: string }).value)
}

/**
 * Three stopped nodes with a topic of one partition. Nodes 1 and 2 have acknowledged a record that node 3 never
 * received.
 *
 * @returns the cluster's id
 */
async function threeStopped(): Promise<string> {
  cluster = await durableCluster(3, { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500 })
  await Promise.all([1, 2, 3].map(node => cluster.start(node)))
  await expect.poll(() => post(1, '', '{"name":"kept","partitions":1,"ifNotExists":true}'), PATIENCE).toBe(201)
  await append(1, 'before')
  await cluster.stop(3)
  await append(1, 'acknowledged')
  const { clusterId } = cluster.nodes[0]!
  await Promise.all([cluster.stop(1), cluster.stop(2)])
  return clusterId
}

/** Deletes the folder of a node, and initialises it again with the same cluster id. */
async function lose(node: number, clusterId: string): Promise<void> {
  const config = cluster.configs[node - 1]!
  rmSync(config.dataDir, { recursive: true })
  await initNode(config, { clusterId })
}

async function refusal(node: number): Promise<StartError> {
  const error: unknown = await cluster.start(node).then(
    () => new Error(`node ${node} serves`),
    reason => reason,
  )
  if (error instanceof StartError) return error
  throw error
}

test('one of three such nodes is refused, with the name of a node that remembers it, and no acknowledged record is lost', {
  tags: ['slow'],
  timeout: 60_000,
}, async () => {
  const clusterId = await threeStopped()
  await lose(2, clusterId)
  // With the vote and the empty log of node 2, node 3 would lead without the record.
  const [error] = await Promise.all([refusal(2), cluster.start(3)])
  expect(error).toMatchObject({ code: 'CLUSTER_EXISTS' })
  expect(error.message).toMatch(/node 3 has its catalogue\. If node 2 was a member, its data folder was lost/)
  expect(cluster.nodes[2]!.context.topics.catalogue.leaderNode).toBe(0)
  await cluster.start(1)
  await append(3, 'after')
  expect(await values(3)).toEqual(['before', 'acknowledged', 'after'])
  // Also later, and after another `init`.
  expect((await refusal(2)).code).toBe('CLUSTER_EXISTS')
  await lose(2, clusterId)
  expect((await refusal(2)).code).toBe('CLUSTER_EXISTS')
})

test('two of three such nodes cannot found a second cluster: they wait for the third, and are refused', {
  tags: ['slow'],
  timeout: 60_000,
}, async () => {
  const clusterId = await threeStopped()
  await lose(2, clusterId)
  await lose(3, clusterId)
  const refused = Promise.all([refusal(2), refusal(3)])
  for (const node of [2, 3]) {
    const reasons = async () => (await fetch(`${url(node)}/readyz`).then(response => response.text(), String)) as string
    await expect.poll(reasons, PATIENCE).toContain('waiting for node 1 of 1, 2, 3')
  }
  await cluster.start(1)
  expect((await refused).map(({ code }) => code)).toEqual(['CLUSTER_EXISTS', 'CLUSTER_EXISTS'])
  expect(cluster.nodes[0]!.context.topics.list().map(({ name }) => name)).toEqual(['kept'])
  expect(cluster.nodes[0]!.context.topics.catalogue.leaderNode).toBe(0)
})

test('after init --or-join while the cluster is down, such a node waits to be admitted, and gets new replica ids', {
  tags: ['slow'],
  timeout: 60_000,
}, async () => {
  const clusterId = await threeStopped()
  const config = cluster.configs[1]!
  rmSync(config.dataDir, { recursive: true })
  await expect(initOrJoin(config)).rejects.toThrow('the nodes of a new cluster need a common id')
  expect(await initOrJoin(config, { clusterId })).toEqual({ clusterId })
  const starting = cluster.start(2)
  await cluster.start(3)
  const why = () => fetch(`${url(2)}/readyz`).then(response => response.text(), String)
  await Promise.race([starting, expect.poll(why, PATIENCE).toContain('the node waits until the cluster admits it')])
  expect(cluster.nodes[2]!.context.topics.catalogue.leaderNode).toBe(0)
  await cluster.start(1)
  await expect.poll(() => clusterClient(url(1)).admitNode({ node: 2, replace: true }), PATIENCE).toBeDefined()
  await starting
  await settled(cluster.nodes, [0], ['1', '2:4', '3'])
  await expect.poll(() => values(2), PATIENCE).toEqual(['before', 'acknowledged'])
})

test('init --or-join founds a new cluster, but never with other nodes than its id was made for', async () => {
  cluster = await durableCluster(2)
  for (const { dataDir } of cluster.configs) rmSync(dataDir, { recursive: true })
  const [first] = cluster.configs
  expect(await initOrJoin(first!, { clusterId: newClusterId([1]) })).toMatchObject({ joins: 'otherFounders' })
  expect(await foundingOf(first!.dataDir)).toMatchObject({ state: 'joining' })
  rmSync(first!.dataDir, { recursive: true })
  const clusterId = newClusterId([1, 2])
  for (const config of cluster.configs) await initOrJoin(config, { clusterId })
  expect(await Promise.all([1, 2].map(node => cluster.start(node)))).toMatchObject([{ clusterId }, { clusterId }])
})
