/** Requests of administrators, about topics and their settings. */
import { APIS, encodeBatch, KafkaError } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { beforeEach, expect, test } from 'vitest'
import { type KafkaPort, startKafkaPort } from '../../../testing/kafka-port.ts'

const { NONE, TOPIC_ALREADY_EXISTS, INVALID_PARTITIONS, INVALID_CONFIG, INVALID_REQUEST } = KafkaError

let port: KafkaPort
let client: ProtocolClient
beforeEach(async () => {
  const orders = { partitions: 2, retentionMs: 5_000_000, retentionBytes: 9_000_000 }
  port = await startKafkaPort({ topics: { orders, jobs: { partitions: 1, retention: 'consumed' } } })
  client = (await port.connect()).client
})

async function configOf(name: string): Promise<Record<string, unknown>> {
  const { config } = (await (await fetch(`${port.broker.url}/v1/topics/${name}`)).json()) as {
    config: Record<string, unknown>
  }
  return config
}

test('of those who create a topic, one hears that it has; a trial gets the answer of the real request', async () => {
  const create = async (asker: ProtocolClient, validateOnly: boolean, changes: object = {}) => {
    const topics = [{ name: 'new', numPartitions: 1, replicationFactor: -1, ...changes }]
    return (await asker.ask(APIS.createTopics, { topics, validateOnly })).topics[0]!.errorCode
  }
  const wrong = [{ name: 'a b' }, { numPartitions: 5_000 }, { replicationFactor: 2 }, { name: 'orders' }]
  for (const validateOnly of [true, false])
    expect(await Promise.all(wrong.map(changes => create(client, validateOnly, changes)))).toEqual([
      KafkaError.INVALID_TOPIC_EXCEPTION,
      INVALID_PARTITIONS,
      KafkaError.INVALID_REPLICATION_FACTOR,
      TOPIC_ALREADY_EXISTS,
    ])
  expect(await create(client, true)).toBe(NONE)
  const both = [client, (await port.connect()).client]
  expect((await Promise.all(both.map(asker => create(asker, false)))).toSorted()).toEqual([NONE, TOPIC_ALREADY_EXISTS])
  expect(await create(client, false, { configs: [{ name: 'retention.ms', value: '0' }] })).toBe(TOPIC_ALREADY_EXISTS)
  for (const validateOnly of [true, false]) {
    const topics = [
      { name: 'orders', count: 2 },
      { name: 'nowhere', count: 2 },
      { name: 'new', count: 2 },
    ]
    const { results } = await client.ask(APIS.createPartitions, { topics, validateOnly })
    expect(results.map(({ errorCode }) => errorCode)).toEqual([
      INVALID_PARTITIONS,
      KafkaError.UNKNOWN_TOPIC_OR_PARTITION,
      NONE,
    ])
  }
})

test('AlterConfigs replaces all settings, but does not end the retention by consumption on its own', async () => {
  const alter = async (resourceName: string, name: string, value: string, validateOnly = false) => {
    const resources = [{ resourceType: 2, resourceName, configs: [{ name, value }] }]
    return (await client.ask(APIS.alterConfigs, { resources, validateOnly })).responses[0]!.errorCode
  }
  const before = await Promise.all(['orders', 'jobs'].map(configOf))
  expect(await alter('orders', 'retention.ms', '1000', true)).toBe(NONE)
  expect(await alter('nowhere', 'retention.ms', '1000', true)).toBe(KafkaError.UNKNOWN_TOPIC_OR_PARTITION)
  expect(await alter('orders', 'retention.ms', '0')).toBe(INVALID_CONFIG)
  expect(await alter('jobs', 'segment.ms', '1000')).toBe(NONE)
  expect(await Promise.all(['orders', 'jobs'].map(configOf))).toEqual(before)
  expect(await alter('orders', 'retention.bytes', '7000000')).toBe(NONE)
  expect(await configOf('orders')).toMatchObject({ retentionMs: 0, retentionBytes: 7_000_000 })
})

test('IncrementalAlterConfigs changes what it names, and knows lists', async () => {
  const steps = [
    ['cleanup.policy', 2, 'delete', NONE],
    ['cleanup.policy', 3, 'compact', NONE],
    ['cleanup.policy', 2, 'other', INVALID_CONFIG],
    ['cleanup.policy', 3, 'delete', INVALID_CONFIG],
    ['retention.ms', 2, '5', INVALID_CONFIG],
    ['retention.ms', 0, null, INVALID_REQUEST],
    ['retention.bytes', 1, null, NONE],
  ] as const
  for (const [name, configOperation, value, errorCode] of steps) {
    const resources = [{ resourceType: 2, resourceName: 'orders', configs: [{ name, configOperation, value }] }]
    expect((await client.ask(APIS.incrementalAlterConfigs, { resources })).responses).toMatchObject([{ errorCode }])
  }
  expect(await configOf('orders')).toMatchObject({ retentionMs: 5_000_000, retentionBytes: 0 })
})

test('a tool that asks for controllers does not get the brokers instead', async () => {
  const { errorCode } = await client.ask(APIS.describeCluster, { endpointType: 2 })
  expect(errorCode).toBe(KafkaError.MISMATCHED_ENDPOINT_TYPE)
})

test('negative times and offsets mean only what Kafka defines, and a record that is ahead is found', async () => {
  const aheadMs = Date.now() + 600_000
  const records = encodeBatch(0, [{ timestamp: aheadMs, key: null, value: null, headers: [] }])
  await client.ask(APIS.produce, { acks: -1, topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }] })
  const trimmed = await client.ask(APIS.deleteRecords, {
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: -2 }] }],
  })
  expect(trimmed.topics[0]!.partitions).toMatchObject([{ errorCode: KafkaError.OFFSET_OUT_OF_RANGE }])
  const at = async (timestamp: number) => {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp }] }]
    return (await client.ask(APIS.listOffsets, { topics })).topics[0]!.partitions[0]
  }
  for (const special of [-3, -4, -100])
    expect(await at(special)).toMatchObject({ errorCode: KafkaError.UNSUPPORTED_VERSION, offset: -1 })
  expect(await at(aheadMs - 300_000)).toMatchObject({ offset: 0, timestamp: aheadMs })
})
