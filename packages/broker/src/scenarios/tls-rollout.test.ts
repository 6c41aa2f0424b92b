/** A cluster changes from plain connections to TLS, one node after the other, while producers append. */
import { once } from 'node:events'
import { get } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { Credentials } from '@millrace/credentials'
import pino from 'pino'
import { expect, test } from 'vitest'
import type { NodeConfig, TlsMode } from '../base/config/node-config.ts'
import { NodeTls } from '../base/config/node-tls.ts'
import { toMillraceError } from '../base/support/connect-error.ts'
import { NodeDirectory } from '../core/cluster/node-directory.ts'
import { clusterIdAt } from '../node/join-cluster.ts'
import { createBackup } from '../offline/backup/create/create-backup.ts'
import { durableCluster } from '../testing/durable-cluster.ts'
import { expectStoredOnce, PATIENCE } from '../testing/membership.ts'
import { ProducerLoad } from '../testing/producer-load.ts'
import { temporaryFolder } from '../testing/temporary-folder.ts'
import { nodeFiles, testAuthority } from '../testing/tls-files.ts'

const SILENT = pino({ level: 'silent' })
const NODES = [1, 2, 3]

test('three nodes go from plain to accept, dial and require while appends go on', {
  tags: ['slow'],
  timeout: 240_000,
}, async () => {
  await using cluster = Object.assign(await durableCluster(3, { 'raft.heartbeatMs': 50 }), {
    [Symbol.asyncDispose]: () => cluster.close(),
  })
  await Promise.all(NODES.map(node => cluster.start(node)))
  const { clusterId, url } = cluster.nodes[0]!
  const body = '{"name":"orders","partitions":3,"replication":3}'
  await expect.poll(async () => (await fetch(`${url}/v1/topics`, { method: 'POST', body })).ok, PATIENCE).toBe(true)

  const pki = await testAuthority(clusterId)
  const files = await Promise.all(NODES.map(node => nodeFiles(pki, node)))
  const callers = new Credentials({ material: () => ({ ca: pki.ca.cert }) })
  const configOf = (node: number, mode: TlsMode, from = files[node - 1]!): NodeConfig => {
    return { ...cluster.configs[node - 1]!, tls: { ...from, mode } }
  }
  const plainUrls = cluster.nodes.map(node => node!.url)
  const urls = plainUrls.map(plain => plain.replace('http:', 'https:'))

  /** Restarts one node after the other, each when the previous one is ready. */
  const change = async (mode: TlsMode, load: ProducerLoad) => {
    load.start({ orders: 3 })
    for (const node of NODES) {
      await cluster.stop(node)
      const { context } = await cluster.start(node, configOf(node, mode))
      await expect.poll(() => context.readiness.reasons(), PATIENCE).toEqual([])
      await expect
        .poll(() => NODES.filter(other => other !== node && !context.isConnected(other)), PATIENCE)
        .toEqual([])
      await load.acknowledged(2)
    }
    await load.stop()
    expect(load.failures).toEqual([])
    return load.acked
  }
  const acked = [
    await change('accept', new ProducerLoad(plainUrls)),
    await change('dial', new ProducerLoad(plainUrls)),
    await change('require', new ProducerLoad(urls, callers)),
  ].flat()
  expect(cluster.nodes.map(node => node!.url)).toEqual(urls)
  for (const { context } of cluster.nodes.map(node => node!)) {
    expect(context.directory.nodes.map(({ clientUrl }) => clientUrl)).toEqual(urls)
  }
  await expectStoredOnce(cluster.nodes[0]!, acked)
  expect((await fetch(plainUrls[0]!)).status).toBe(400)

  const { adminUrl = '' } = cluster.nodes[0]!
  const [metrics] = await once(get(`${adminUrl}/metrics`, { agent: callers.agent(adminUrl) }), 'response')
  expect(await text(metrics)).toContain('\nmillrace_certificate_expiry_seconds ')

  await backsUp(urls, files[0]!.ca, clusterId)
  await joinsBy(plainUrls, configOf(1, 'dial'), clusterId)
  await knowsOthersByTheirCertificates(urls, configOf(1, 'require'), clusterId)

  await cluster.stop(3)
  await expect(cluster.start(3, configOf(3, 'require', files[1]))).rejects.toMatchObject({
    code: 'IDENTITY_MISMATCH',
    message: expect.stringContaining(`is the certificate of node 2 of cluster ${clusterId}, and this is node 3`),
  })
})

async function backsUp(urls: readonly string[], ca: string, clusterId: string): Promise<void> {
  const out = join(temporaryFolder(), 'backup')
  expect(await createBackup({ urls, out, tls: { ca } })).toMatchObject({ clusterId })
  const untrusting = createBackup({ urls, out: `${out}-2` })
  await expect(untrusting).rejects.toMatchObject({
    code: 'UNREACHABLE',
    message: expect.stringContaining('not trusted'),
  })
}

async function joinsBy(urls: readonly string[], config: NodeConfig, clusterId: string): Promise<void> {
  const tls = NodeTls.open(config, { clusterId, nodeId: config.node }, SILENT)
  expect(await clusterIdAt(urls, tls)).toBe(clusterId)
  tls?.close()
}

/** The address of node 2 leads to node 3. */
async function knowsOthersByTheirCertificates(
  urls: readonly string[],
  config: NodeConfig,
  clusterId: string,
): Promise<void> {
  const tls = NodeTls.open(config, { clusterId, nodeId: 1 }, SILENT)
  const directory = new NodeDirectory(1, [{ node: 2, clientUrl: urls[2]!, peerAddress: '' }], tls)
  const error = await directory
    .clients(2)
    .cluster.describeCluster({})
    .then(() => undefined, toMillraceError)
  directory.close()
  tls?.close()
  expect(error).toMatchObject({ code: 'UNREACHABLE', outcome: 'not_stored' })
  expect(error?.message).toContain(`belongs to node 3 of cluster ${clusterId}, not to node 2`)
}
