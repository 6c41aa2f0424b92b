import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { GroupService, RecordPlace } from '@millrace/proto'
import { expect, onTestFinished, test } from 'vitest'
import { startMemoryNodes } from '../../testing/memory-nodes.ts'

test('a consumer group shows its position after lost entries have reset its state', async () => {
  const node = (await startMemoryNodes(1))[0]!
  onTestFinished(() => node.close())
  const { topic } = await node.topics.create({ name: 'jobs', config: { partitions: 1 }, ifNotExists: false })
  await node.cluster.opened(topic)
  for (const body of 'abc') await fetch(`${node.url}/v1/topics/jobs/records`, { method: 'POST', body })
  await fetch(`${node.url}/v1/topics/jobs/groups/mail/take?max=1&waitMs=20s`, { method: 'POST' })
  const groups = createClient(GroupService, createConnectTransport({ baseUrl: node.url, httpVersion: '1.1' }))
  const mail = { topic: 'jobs', group: 'mail' }
  await groups.cancelRecord({ ...mail, offset: 0n })

  node.cluster.replica(1, 'jobs', 0)!.machine.consumers.interrupt()
  expect((await groups.describeGroup(mail)).partitions).toMatchObject([{ cursor: 1n, unsettled: 2n }])
  expect(await groups.findRecord({ ...mail, offset: 0n })).toMatchObject({ place: RecordPlace.DONE })
  expect(await groups.findRecord({ ...mail, offset: 2n })).toMatchObject({ place: RecordPlace.AHEAD, before: 1n })
})
