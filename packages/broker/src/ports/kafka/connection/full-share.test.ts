/** What a Kafka client gets while its share of the node's memory is used up. */
import { APIS, type DraftOf, encodeBatch, KafkaError } from '@millrace/kafka'
import { Permission } from '@millrace/proto'
import { sleep } from '@millrace/record/real-timers'
import { expect, test, vi } from 'vitest'
import { type KafkaPort, startKafkaPort } from '../../../testing/kafka-port.ts'
import { JOIN_AT_ONCE, joinRequest, subscription } from '../../../testing/kafka-teams.ts'

const MIB = 1_048_576
const POLL = { timeout: 20_000, interval: 10 }

function startWithShare(bytes: number): Promise<KafkaPort> {
  return startKafkaPort({ settings: { 'limits.heldBytesMax': 4 * bytes }, topics: { t: { partitions: 1 } } })
}

function waitingFetch(times: number): DraftOf<typeof APIS.fetch.request> {
  const partitions = new Array(times).fill({ partition: 0, partitionMaxBytes: MIB })
  return { maxWaitMs: 60_000, minBytes: MIB, maxBytes: MIB, topics: [{ topic: 't', partitions }] }
}

test.each<[what: string, partitions: readonly number[]]>([
  ['a fetch of 200 partitions waits', [200]],
  ['a fetch of 1,000 partitions waits', [1_000]],
  ['a fetch waits behind another one', [1, 1]],
])('a batch that is larger than the share passes while %s', async (_, partitions) => {
  const port = await startWithShare(65_536)
  const [consumer, { client }] = await Promise.all([port.connect(), port.connect()])
  for (const times of partitions) consumer.client.tell(APIS.fetch, waitingFetch(times), 12)
  await client.ask(APIS.metadata, { topics: [] })
  const records = encodeBatch(0, [{ timestamp: 5, key: null, value: Buffer.alloc(100_000), headers: [] }])
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  const { responses } = await client.ask(APIS.produce, { acks: -1, timeoutMs: 4_000, topicData })
  expect(responses[0]!.partitionResponses).toMatchObject([{ errorCode: KafkaError.NONE }])
  consumer.socket.destroy()
  await vi.waitUntil(() => port.heldBytes() === 0, POLL)
})

test('answers that repeat long names do not pile up when nobody takes them', { tags: ['slow'] }, async () => {
  const port = await startWithShare(8 * MIB)
  const topicData = new Array(250).fill({ name: 'x'.repeat(32_000), partitionData: [] })
  const callers = await Promise.all(Array.from({ length: 12 }, () => port.connect()))
  for (const { socket, client } of callers) {
    socket.pause()
    client.tell(APIS.produce, { acks: -1, topicData })
  }
  await vi.waitUntil(() => port.heldBytes() > 8 * MIB, POLL)
  await sleep(1_500)
  expect(port.heldBytes()).toBeLessThan(48 * MIB)
  for (const { socket } of callers) socket.destroy()
  await vi.waitUntil(() => port.heldBytes() === 0, POLL)
})

test('a member that does not take its large assignment cannot have it sent again and again', async () => {
  const port = await startWithShare(32 * MIB)
  const { client } = await port.connect()
  const joined = await client.ask(APIS.joinGroup, joinRequest('g', subscription('t')), JOIN_AT_ONCE)
  const member = { groupId: 'g', memberId: joined.memberId, generationId: joined.generationId }
  const assignments = [{ memberId: member.memberId, assignment: new Uint8Array(15 * MIB) }]
  expect((await client.ask(APIS.syncGroup, { ...member, assignments })).errorCode).toBe(KafkaError.NONE)
  const deaf = await port.connect()
  deaf.socket.pause()
  deaf.client.tell(APIS.syncGroup, member)
  await vi.waitUntil(() => port.heldBytes() > 30 * MIB, POLL)
  expect((await client.ask(APIS.syncGroup, member)).errorCode).toBe(KafkaError.COORDINATOR_NOT_AVAILABLE)
  deaf.socket.destroy()
  await vi.waitUntil(async () => (await client.ask(APIS.syncGroup, member)).errorCode === KafkaError.NONE, POLL)
})

test('a list of all topics needs no room for those that the caller may not see', { tags: ['slow'] }, async () => {
  const settings = { 'auth.enabled': true, 'limits.heldBytesMax': 262_144 }
  const port = await startKafkaPort({ settings, topics: { t: { partitions: 1 }, closed: { partitions: 450 } } })
  const token = await port.grant('team', Permission.READ, 't')
  const [admin, consumer, { client }] = await Promise.all([
    port.connect(port.broker.adminToken),
    port.connect(token),
    port.connect(token),
  ])
  const records = encodeBatch(0, [{ timestamp: 5, key: null, value: Buffer.alloc(1_000), headers: [] }])
  await admin.client.ask(APIS.produce, { acks: -1, topicData: [{ name: 't', partitionData: [{ index: 0, records }] }] })
  consumer.client.tell(APIS.fetch, waitingFetch(1), 12)
  await vi.waitUntil(() => port.heldBytes() >= 1_000, POLL)
  expect((await client.ask(APIS.metadata, { topics: null })).topics).toMatchObject([{ name: 't' }])
})
