import { expect, test, vi } from 'vitest'
import { advertisedAddress, KafkaAddresses } from './kafka-addresses.ts'

const entry = (node: number, host: string, kafkaAddress?: string) => {
  return { node, clientUrl: `http://${host}:7070`, peerAddress: `${host}:7071`, kafkaAddress }
}
const advertised = (...nodes: ReturnType<typeof entry>[]) =>
  advertisedAddress({ node: 1, cluster: { nodes } as never }, nodes[0]!.clientUrl, 9092)

test('clients find a node at the host that others know, or at the address that is named', () => {
  expect(advertised(entry(1, 'one'), entry(2, 'two'))).toBe('one:9092')
  expect(advertised(entry(1, '0.0.0.0', 'outside:1'), entry(2, 'two'))).toBe('outside:1')
  expect(advertised(entry(1, 'here', 'here:1'), entry(2, 'here', 'here:2'))).toBe('here:1')
})

test('an address that would lead them elsewhere is refused', () => {
  expect(() => advertised(entry(1, '0.0.0.0'))).toThrow('0.0.0.0, which is no address')
  const same = 'find node 2 at here:9092, too: name both in cluster.nodes, as { node: 1,'
  expect(() => advertised(entry(1, 'here'), entry(2, 'here'))).toThrow(same)
  expect(() => advertised(entry(1, 'here'), entry(2, 'two', 'here:9092'))).toThrow(same)
})

function withAddedNode(describeCluster: () => Promise<{ kafkaAddress: string }>, isConnected = () => true) {
  const directory = { clientUrl: () => 'http://added:7070', clients: () => ({ cluster: { describeCluster } }) }
  const context = { nodeId: 1, directory, isConnected, log: { debug: () => undefined } }
  return new KafkaAddresses(context as never, { cluster: { nodes: [entry(1, 'one')] } as never }, 9092)
}

test('a node that was added is asked for its address, once for all clients', async () => {
  const describeCluster = vi.fn(async () => ({ kafkaAddress: 'outside:9093' }))
  const addresses = withAddedNode(describeCluster)
  const outside = { host: 'outside', port: 9093 }
  expect(await Promise.all([addresses.of(2), addresses.of(2)])).toEqual([outside, outside])
  expect(describeCluster).toHaveBeenCalledOnce()
})

test('a node that does not answer is left out, and one of an earlier version has the port of this node', async () => {
  const describeCluster = vi.fn(async () => ({ kafkaAddress: '' })).mockRejectedValueOnce(new Error('starting'))
  expect(await withAddedNode(describeCluster, () => false).of(2)).toBeUndefined()
  const addresses = withAddedNode(describeCluster)
  expect([await addresses.of(2), await addresses.of(2)]).toEqual([undefined, { host: 'added', port: 9092 }])
})
