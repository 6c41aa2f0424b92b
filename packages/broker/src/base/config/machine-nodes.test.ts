import { expect, test } from 'vitest'
import { loadConfig } from './load-config.ts'
import { machineNodes } from './machine-nodes.ts'

/** The configurations as the processes load them. */
function configsOf(flags: Readonly<Record<string, unknown>>, count: number) {
  return machineNodes(loadConfig({ flags }), count).map(({ settings }) =>
    loadConfig({ flags: { ...flags, ...settings } }),
  )
}

test('each node has the next number, the next ports and its own folder', () => {
  const [first, second] = configsOf({ node: 3, dataDir: '/data' }, 2)
  expect(first).toMatchObject({ node: 3, dataDir: '/data/node-3', listen: { client: '127.0.0.1:7070' } })
  expect(second).toMatchObject({
    node: 4,
    dataDir: '/data/node-4',
    listen: { client: '127.0.0.1:7071', peer: '127.0.0.1:7081', admin: '127.0.0.1:7091' },
  })
  expect(second!.cluster.nodes.map(({ node, clientUrl }) => [node, clientUrl])).toEqual([
    [3, 'http://127.0.0.1:7070'],
    [4, 'http://127.0.0.1:7071'],
  ])
})

test('they belong to the cluster of the configuration, which has to list them', () => {
  const nodes = [1, 2, 3].map(node => ({
    node,
    clientUrl: `http://10.0.0.${node}:7070`,
    peerAddress: `10.0.0.${node}:7080`,
  }))
  expect(configsOf({ 'cluster.nodes': nodes }, 2)[1]!.cluster.nodes).toHaveLength(3)
  expect(() => configsOf({ 'cluster.nodes': nodes, node: 3 }, 2)).toThrow(/does not list node 4/)
  expect(() => configsOf({ 'listen.peer': '127.0.0.1:7071' }, 2)).toThrow(/consecutive ports/)
})

test('they cannot have one certificate', () => {
  const files = { 'tls.cert': 'cert', 'tls.key': 'key', 'tls.ca': 'ca' }
  expect(configsOf(files, 1)).toHaveLength(1)
  expect(() => configsOf(files, 2)).toThrow(/tls.cert belongs to one node/)
})
