import { once } from 'node:events'
import { constants, createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { BrokerCounters } from '../../base/support/counters.ts'
import { Forwarder } from './forwarder.ts'
import { NodeDirectory } from './node-directory.ts'

const directory = { self: 1, clients: (node: number) => (node === 2 ? {} : undefined) } as unknown as NodeDirectory

test('calls that wait for records leave room for all others, and the other way round', async () => {
  const forwarder = new Forwarder(directory, { forwardsMax: 1, takesMax: 2 }, new BrokerCounters())
  const over = Promise.withResolvers<void>()
  const wait = () => over.promise
  const takes = [forwarder.run(2, wait, 'takesMax'), forwarder.run(2, wait, 'takesMax')]
  const refusal = { code: 'THROTTLED', details: { limit: 'limits.takesMax', value: 2 } }
  await expect(forwarder.run(2, wait, 'takesMax')).rejects.toMatchObject(refusal)
  expect(await forwarder.run(2, async () => 'stored')).toBe('stored')
  const append = forwarder.run(2, wait)
  await expect(forwarder.run(2, wait)).rejects.toMatchObject({ details: { limit: 'limits.forwardsMax' } })
  over.resolve()
  await Promise.all([...takes, append])
  expect(await forwarder.run(2, async () => 'taken', 'takesMax')).toBe('taken')
})

test('a call whose stream the other node resets is lost, and not cancelled', async () => {
  const server = createServer().on('stream', stream => {
    stream.on('error', () => undefined)
    stream.close(constants.NGHTTP2_CANCEL)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const clientUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const nodes = new NodeDirectory(1, [{ node: 2, clientUrl, peerAddress: '127.0.0.1:1' }])
  onTestFinished(() => {
    nodes.close()
    server.close()
  })
  const forwarder = new Forwarder(nodes, { forwardsMax: 1, takesMax: 1 }, new BrokerCounters())
  const append = forwarder.run(2, clients => clients.log.append({ topic: 'log' }))
  await expect(append).rejects.toMatchObject({ code: 'CONNECTION_LOST', outcome: 'unknown', retryable: true })
})
