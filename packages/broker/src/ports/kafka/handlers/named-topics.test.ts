/** Requests that name many topics, or topics that their caller may not use. */
import { APIS, encodeBatch, KafkaError } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { Permission } from '@millrace/proto'
import { expect, test, vi } from 'vitest'
import { startKafkaPort } from '../../../testing/kafka-port.ts'
import { PartitionFetch } from './partition-fetch.ts'

const SECURE = { settings: { 'auth.enabled': true }, topics: { own: { partitions: 1 }, shut: { partitions: 1 } } }
const records = encodeBatch(0, [{ timestamp: 5, key: null, value: Buffer.from('secret'), headers: [] }])
const partitions = [{ partition: 0, partitionMaxBytes: 1_000 }]

function produce(client: ProtocolClient, name: string) {
  return client.ask(APIS.produce, { acks: -1, topicData: [{ name, partitionData: [{ index: 0, records }] }] })
}

function names(count: number): { name: string }[] {
  return Array.from({ length: count }, (_, i) => ({ name: `new-${i}` }))
}

test('a closed topic is answered like one that does not exist, by name and by id', async () => {
  const port = await startKafkaPort(SECURE)
  const admin = await port.connect(port.broker.adminToken)
  const { topicId } = (await admin.client.ask(APIS.metadata, { topics: [{ name: 'shut' }] })).topics[0]!
  const { client } = await port.connect(await port.grant('reader', Permission.READ, 'own'))
  const answersFor = async (name: string, id: string): Promise<string> => {
    const answers = [
      await client.ask(APIS.metadata, { topics: [{ name }] }),
      await client.ask(APIS.metadata, { topics: [{ name: null, topicId: id }] }),
      await client.ask(APIS.fetch, { topics: [{ topic: name, partitions }] }, 12),
      await client.ask(APIS.fetch, { topics: [{ topicId: id, partitions }] }),
      await client.ask(APIS.listOffsets, { topics: [{ name, partitions: [{ timestamp: -1 }] }] }),
      await produce(client, name),
    ]
    return JSON.stringify(answers).replaceAll(id, 'ID')
  }
  const none = await answersFor('none', `${topicId.slice(0, -4)}ffff`)
  expect(await answersFor('shut', topicId)).toBe(none.replaceAll('none', 'shut'))
  expect((await client.ask(APIS.metadata, { topics: null })).topics).toMatchObject([{ name: 'own' }])
})

test('a fetch that waited gives nothing to a token that was revoked meanwhile', async () => {
  const port = await startKafkaPort(SECURE)
  const admin = await port.connect(port.broker.adminToken)
  const { client } = await port.connect(await port.grant('reader', Permission.READ, 'own'))
  using looked = vi.spyOn(PartitionFetch.prototype, 'more')
  const request = { maxWaitMs: 60_000, minBytes: 1, topics: [{ topic: 'own', partitions }] }
  const ended = expect(client.ask(APIS.fetch, request, 12)).rejects.toThrow('closed')
  await vi.waitUntil(() => looked.mock.calls.length > 0)
  await port.revoke('reader')
  await produce(admin.client, 'own')
  await ended
})

test('one request creates a hundred topics, and names a topic once', { tags: ['slow'] }, async () => {
  const { client } = await (await startKafkaPort({})).connect()
  const { topics } = await client.ask(APIS.metadata, { topics: [...names(2_000), ...names(2_000)] })
  expect(topics).toHaveLength(2_000)
  expect(topics.at(-1)!.errorCode).toBe(KafkaError.LEADER_NOT_AVAILABLE)
  expect((await client.ask(APIS.metadata, { topics: null })).topics).toHaveLength(100)
})

test('above a limit the client gets an error if its answer has one; otherwise the connection ends', async () => {
  const port = await startKafkaPort({})
  const { client } = await port.connect()
  const { errorCode } = await client.ask(APIS.listGroups, { statesFilter: new Array<string>(101).fill('') })
  expect(errorCode).toBe(KafkaError.INVALID_REQUEST)
  await expect(client.ask(APIS.metadata, { topics: names(20_001) })).rejects.toThrow('closed')
  expect(port.lines).toEqual([expect.stringContaining('at most 20000 topics')])
})
