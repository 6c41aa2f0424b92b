/** Kafka clients whose identity is above its bytes per second. They give up answers that take 30 s, and ask again. */
import { connect } from 'node:net'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken, newToken } from '@millrace/credentials'
import { APIS, encodeBatch, KafkaError } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import { AccessService, Permission } from '@millrace/proto'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { type Broker, startBroker } from '../../node/start-broker.ts'

/** One record of this size uses up the limit for 100 s. */
const RECORD_BYTES = 100_000

let broker: Broker
beforeAll(async () => {
  const topics = { written: { partitions: 1 }, read: { partitions: 1 } }
  broker = await startBroker({ kafka: true, settings: { 'auth.enabled': true }, topics })
})
afterAll(() => broker.close())

async function clientWith(token: string): Promise<ProtocolClient> {
  const [host, port] = broker.kafka.split(':')
  const socket = connect(Number(port), host)
  onTestFinished(() => void socket.destroy())
  const client = new ProtocolClient(socket)
  await client.ask(APIS.saslHandshake, { mechanism: 'PLAIN' })
  await client.ask(APIS.saslAuthenticate, { authBytes: Buffer.from(`\0x\0${token}`) })
  return client
}

async function limitedClient(topic: string, permission: Permission): Promise<ProtocolClient> {
  const token = newToken()
  const identity = { name: topic, grants: [{ permission, topics: topic }], limits: { bytesPerSecond: 1_000n } }
  await createClient(AccessService, createConnectTransport({ baseUrl: broker.url, httpVersion: '1.1' })).createIdentity(
    { identity, tokenHash: hashToken(token) },
    { headers: { authorization: `Bearer ${broker.adminToken}` } },
  )
  return await clientWith(token)
}

async function produce(client: ProtocolClient, name: string, timeoutMs = 10_000) {
  const records = encodeBatch(0, [{ timestamp: 5, key: null, value: Buffer.alloc(RECORD_BYTES), headers: [] }])
  const topicData = [{ name, partitionData: [{ index: 0, records }] }]
  const { responses } = await client.ask(APIS.produce, { acks: -1, timeoutMs, topicData })
  return responses[0]!.partitionResponses[0]!
}

test('a producer hears at once what is stored, and what cannot be within its time is not stored', async () => {
  const producer = await limitedClient('written', Permission.APPEND)
  expect(await produce(producer, 'written')).toMatchObject({ errorCode: KafkaError.NONE, baseOffset: 0 })
  expect(await produce(producer, 'written', 100)).toMatchObject({ errorCode: KafkaError.REQUEST_TIMED_OUT })
  expect(await produce(await clientWith(broker.adminToken!), 'written')).toMatchObject({ baseOffset: 1 })
})

test('a consumer gets its records and stays in its group; the next records wait', { tags: ['slow'] }, async () => {
  await produce(await clientWith(broker.adminToken!), 'read')
  const consumer = await limitedClient('read', Permission.CONSUME)
  const fetchedBytes = async (): Promise<number> => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_048_576 }]
    const request = { maxWaitMs: 0, minBytes: 1, maxBytes: 1_048_576, topics: [{ topic: 'read', partitions }] }
    const { responses } = await consumer.ask(APIS.fetch, request, 12)
    expect(responses[0]!.partitions[0]!.errorCode).toBe(KafkaError.NONE)
    return responses[0]!.partitions[0]!.records!.length
  }
  expect(await fetchedBytes()).toBeGreaterThan(RECORD_BYTES)
  await consumer.ask(APIS.heartbeat, { groupId: 'billing', generationId: 1, memberId: 'a' })
  expect(await fetchedBytes()).toBe(0)
})
