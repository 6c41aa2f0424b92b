/** Kafka consumers in metrics, in the console's rows and in descriptions of groups. */

import { APIS } from '@millrace/kafka'
import { ConsoleService, GroupService } from '@millrace/proto'
import { crc32, encodeRecordSet } from '@millrace/record'
import { Registry } from '@prometheus-io/client'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { HeldBytes } from '../../../access/held-bytes.ts'
import { addGroupMetrics } from '../../../features/groups/group-metrics.ts'
import { commitAt, joinAlone, KafkaTeams } from '../../../testing/kafka-teams.ts'
import { startMemoryNodes } from '../../../testing/memory-nodes.ts'
import { StandaloneConsumers } from './standalone-consumers.ts'

let teams: KafkaTeams
beforeAll(async () => {
  teams = await KafkaTeams.start({ topics: { orders: { partitions: 2 }, news: { partitions: 1 } } })
})
afterAll(() => teams.close())

async function get(path: string): Promise<Response> {
  return await fetch(teams.broker.url + path, { headers: { authorization: `Bearer ${teams.broker.adminToken}` } })
}

const membersOf = async (topic: string, group: string) =>
  (await teams.groups.describeGroup({ topic, group })).kafkaMembers

test('a member is shown in the topics that it reads, with its partitions, until it leaves', async () => {
  const shop = await teams.team('shop', 'consume:*')
  const member = await joinAlone(shop, 'billing', 'orders')
  for (const topic of ['orders', 'news']) await commitAt(shop, member, topic, 0, 0)
  const shown = { name: 'first', identity: 'shop', address: '127.0.0.1', connected: true }
  expect(await (await get('/v1/topics/orders/groups/billing')).json()).toMatchObject({
    kafkaMembers: [{ ...shown, partitions: [0] }],
    partitions: [{ members: [shown] }, { members: [] }],
  })
  expect(await membersOf('news', 'billing')).toEqual([])
  await shop.ask(APIS.leaveGroup, { groupId: 'billing', members: [member] })
  expect(await membersOf('orders', 'billing')).toEqual([])
})

test('a consumer that only commits is shown from its second commit on, until its connection ends', async () => {
  const client = await teams.connect()
  await commitAt(client, { groupId: 'lone' }, 'orders', 1, 0)
  expect(await membersOf('orders', 'lone')).toEqual([])
  await commitAt(client, { groupId: 'lone' }, 'orders', 1, 0)
  expect(await membersOf('orders', 'lone')).toMatchObject([{ partitions: [1] }])
  teams.disconnect()
  await vi.waitUntil(async () => (await membersOf('orders', 'lone')).length === 0, { timeout: 10_000 })
})

test('such consumers count against their caller, and are forgotten when they no longer commit', () => {
  const node = new HeldBytes(1_048_576)
  const access = { address: '', identity: '', held: node.of('shop') }
  const standalone = new StandaloneConsumers()
  for (let i = 0; i < 1_000; i++) {
    const committer = { access, clientId: 'a', signal: new AbortController().signal }
    for (const nowMs of [0, 1]) standalone.noteCommit(committer, 'g', [{ topic: 't', partition: 0 }], nowMs)
  }
  standalone.expire(300_000)
  expect(standalone.reading('t', 'g').length).toBeGreaterThan(0)
  expect(node.bytes).toBeLessThanOrEqual(access.held.bytesMax)
  standalone.expire(300_001)
  expect([standalone.reading('t', 'g'), node.bytes]).toEqual([[], 0])
})

test('every node shows the members, and commits as done, also where the coordinator leads no partition', {
  tags: ['slow'],
}, async () => {
  const nodes = await startMemoryNodes(3)
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))))
  const coordinator = nodes.find(({ topics }) => topics.catalogue.leading)!
  for (const name of ['a', 'b'])
    await coordinator.topics.create({ name, config: { partitions: 1 }, ifNotExists: false })
  const topic = ['a', 'b'].find(name => coordinator.topics.partition(name, 0)?.core.leading !== true)!
  const leader = nodes.find(({ topics }) => topics.partition(topic, 0)?.core.leading)!
  await leader.context.call(GroupService.method.createGroup, { topic, group: 'g' })
  const info = { name: 'kafka', address: '', identity: '', joinedMs: 1 }
  // Both say that they have the partition, and one that does not exist.
  coordinator.topics.consumers.kafka.members = () => [1, 2].map(member => ({ member, info, partitions: () => [0, 9] }))
  for (const { context } of nodes) {
    expect(await context.call(GroupService.method.describeGroup, { topic, group: 'g' })).toMatchObject({
      kafkaMembers: [{ partitions: [0] }, { partitions: [] }],
      partitions: [{ leaderNode: leader.context.nodeId, members: [{ member: 1n }] }],
    })
    const { groups } = await context.call(ConsoleService.method.listGroupRows, {})
    expect(groups).toMatchObject([{ members: 2, partitionsMissing: 0 }])
  }
  expect(await addGroupMetrics(new Registry(), coordinator.topics)()).toMatch(/^millrace_group_members\{.*\} 2$/m)

  const payload = encodeRecordSet([{ key: null, value: 'x', createTime: 5 }]).bytes
  const batch = { payload, payloadCrc: crc32(payload), count: 1, codec: 0 } as const
  for (let i = 0; i < 2; i++) await leader.cluster.appendUntilStored(topic, 0, batch)
  expect(await addGroupMetrics(new Registry(), leader.topics)()).toMatch(/^millrace_group_unbegun_records\{.*\} 2$/m)
  const positions = [{ topic, partition: 0, offset: 1n }]
  await leader.context.call(GroupService.method.commitOffsets, { group: 'g', term: 1n, positions })
  const metrics = await addGroupMetrics(new Registry(), leader.topics)()
  expect(metrics).toMatch(/^millrace_group_done_records_total\{.*\} 1$/m)
  expect(metrics).toMatch(/^millrace_group_unbegun_records\{.*\} 0$/m)
})
