// @module-tag slow
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { StreamService, TopicService } from '@millrace/proto'
import { encodeLeaseIds, LIMITS } from '@millrace/record'
import { expect, onTestFinished, test } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'

test('a renewal of as many leases as the SDK sends at once reaches the leader', async () => {
  const nodes = await startMemoryNodes(2)
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  const transport = createConnectTransport({ baseUrl: nodes[0]!.url, httpVersion: '1.1' })
  await createClient(TopicService, transport).createTopic({ name: 'chats', config: { partitions: 1, keys: true } })
  await nodes[0]!.cluster.lead('chats', 0, 2)
  const { renewLeases } = createClient(StreamService, transport)
  const renew = (ids: Uint8Array) => renewLeases({ topic: 'chats', stream: 'any', partitions: [{ ids }] })

  const ids = Array.from({ length: LIMITS.leasesPerCallMax }, (_, i) => 1e12 + i)
  await expect.poll(() => renew(encodeLeaseIds(ids))).toMatchObject({ ended: ids })
  for (const wrong of [encodeLeaseIds([...ids, 1]), new Uint8Array(7)])
    await expect(renew(wrong)).rejects.toThrow('leasesPerCallMax')
})
