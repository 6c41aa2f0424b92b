/** Replaces a node whose data folder is lost, under load, on real sockets and files. */
import { join } from 'node:path'
import { Code, ConnectError } from '@connectrpc/connect'
import pino from 'pino'
import { afterEach, expect, test } from 'vitest'
import { serveNode } from '../node/serve-node.ts'
import { createBackup } from '../offline/backup/create/create-backup.ts'
import { restoreBackup } from '../offline/backup/restore-backup.ts'
import { type DurableCluster, durableCluster } from '../testing/durable-cluster.ts'
import {
  clusterClient,
  expectStoredOnce,
  hostOf,
  loseAndPrepare,
  membersByGroup,
  PATIENCE,
  settled,
} from '../testing/membership.ts'
import { ProducerLoad } from '../testing/producer-load.ts'
import { temporaryFolder } from '../testing/temporary-folder.ts'

const FLAGS = { 'raft.heartbeatMs': 50, 'raft.electionTimeoutMinMs': 500 }
const PARTITIONS = 3

let cluster: DurableCluster
let load: ProducerLoad | undefined
afterEach(async () => {
  await load?.stop()
  load = undefined
  await cluster.close()
})

const urlOf = (node: number): string => `http://${cluster.configs[node - 1]!.listen.client}`
const groupsOf = (node: number): readonly number[] =>
  hostOf(cluster.nodes[node - 1]!)
    .describe('orders')
    .partitions.map(({ group }) => group)

async function threeUnderLoad(): Promise<ProducerLoad> {
  cluster = await durableCluster(3, FLAGS)
  await Promise.all([1, 2, 3].map(node => cluster.start(node)))
  const create = () =>
    fetch(`${urlOf(1)}/v1/topics`, {
      method: 'POST',
      body: `{"name":"orders","partitions":${PARTITIONS},"ifNotExists":true}`,
    })
  await expect.poll(async () => (await create()).ok, PATIENCE).toBe(true)
  load = new ProducerLoad([1, 2, 3].map(urlOf))
  load.start({ orders: PARTITIONS })
  await load.acknowledged(10)
  return load
}

/** Replaces the lost folder of node 2, and checks that the new one has everything that was acknowledged. */
async function replaceSecond(): Promise<void> {
  await cluster.stop(2)
  await load!.acknowledged(10)
  await loseAndPrepare(cluster.configs[1]!, [urlOf(1)])
  await clusterClient(urlOf(3)).admitNode({ node: 2, replace: true })
  await cluster.start(2)
  await settled(cluster.nodes, [0, ...groupsOf(1)], ['1', '2:4', '3'])
}

test('a lost folder is replaced by one command, and has every acknowledged batch exactly once', {
  tags: ['slow'],
  timeout: 40_000,
}, async () => {
  const producers = await threeUnderLoad()
  const groups = groupsOf(1)
  await cluster.stop(2)
  await producers.acknowledged(10)
  await loseAndPrepare(cluster.configs[1]!, [urlOf(1)])
  const starting = cluster.start(2)
  // Not before an operator declares the folder lost.
  const why = async () => (await fetch(`${urlOf(2)}/readyz`)).text()
  await expect.poll(why, PATIENCE).toContain('millrace cluster replace-node 2')
  expect(
    [...membersByGroup(cluster.nodes).values()].flatMap(({ voters, learners }) => [...voters, ...learners]),
  ).not.toContain('2:4')
  await clusterClient(urlOf(3)).admitNode({ node: 2, replace: true })
  await starting
  await settled(cluster.nodes, [0, ...groups], ['1', '2:4', '3'])
  await producers.acknowledged(10)
  await producers.stop()
  for (const node of cluster.nodes) await expectStoredOnce(node!, producers.acked)
})

test('a backup of a cluster with a replaced node can be restored on all three nodes', {
  tags: ['slow'],
  timeout: 40_000,
}, async () => {
  const producers = await threeUnderLoad()
  await replaceSecond()
  await producers.stop()
  const folder = temporaryFolder()
  await createBackup({ urls: [urlOf(1)], out: join(folder, 'backup') })
  await cluster.close()
  const original = cluster.configs
  const configs = original.map(config => ({ ...config, dataDir: join(folder, String(config.node)) }))
  for (const config of configs) await restoreBackup(join(folder, 'backup'), config, { clusterId: 'restored' })
  const started = configs.map(config => serveNode(config, { onFatal: fail, log: pino({ level: 'silent' }) }))
  const nodes = await Promise.all(started)
  cluster = { ...cluster, nodes, close: async () => void (await Promise.all(nodes.map(node => node.close()))) }
  await settled(nodes, [0, ...groupsOf(1)], ['1', '2:4', '3'])
  for (const node of nodes) await expectStoredOnce(node, producers.acked)
})

test('a folder cannot be replaced while its node runs, and a second folder cannot claim the node id', {
  tags: ['slow'],
  timeout: 40_000,
}, async () => {
  await threeUnderLoad()
  const { code, message } = await refusalOf(clusterClient(urlOf(3)).admitNode({ node: 2, replace: true }))
  expect({ code, message }).toMatchObject({
    code: Code.InvalidArgument,
    message: expect.stringMatching(/node 2 is running/),
  })
  await replaceSecond()
  const clientUrl = urlOf(2)
  const { clusterId } = cluster.nodes[0]!
  const other = { node: 2, folder: 'other', clientUrl, peerAddress: '127.0.0.1:1', clusterId }
  const refused = await refusalOf(clusterClient(urlOf(1)).joinCluster(other))
  expect(refused.message).toMatch(/another data folder/)
  const elsewhere = await refusalOf(clusterClient(urlOf(1)).joinCluster({ ...other, clusterId: 'elsewhere' }))
  expect(elsewhere.message).toMatch(/prepared for cluster elsewhere/)
})

function fail(error: Error): never {
  throw error
}

async function refusalOf(call: Promise<unknown>): Promise<ConnectError> {
  const error = await call.then(
    () => new Error('it was not refused'),
    (reason: unknown) => reason,
  )
  if (error instanceof ConnectError) return error
  throw error
}
