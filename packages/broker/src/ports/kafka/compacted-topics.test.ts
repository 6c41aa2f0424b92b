/** Topics with the cleanup policy `compact` or an index by key, and the programs that need them. */
import { connect, type Socket } from 'node:net'
import { APIS, encodeBatch, KafkaError, openRecords, readBatch } from '@millrace/kafka'
import { ProtocolClient } from '@millrace/kafka/testing'
import { FEATURE_LEVEL } from '@millrace/record'
import { FeatureLevels } from '@millrace/topics/changes'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { type Broker, startBroker } from '../../node/start-broker.ts'

const { NONE, INVALID_CONFIG, POLICY_VIOLATION } = KafkaError
const [SET, REMOVE, APPEND, SUBTRACT] = [0, 1, 2, 3]

const sockets: Socket[] = []
let broker: Broker
let client: ProtocolClient
beforeAll(async () => {
  const topics = { jobs: { partitions: 1, retention: 'consumed' }, accounts: { partitions: 3, keys: true } } as const
  broker = await startBroker({ kafka: true, topics })
  client = clientOf(broker)
})
afterAll(async () => {
  for (const socket of sockets) socket.destroy()
  await broker.close()
})

function clientOf({ kafka }: Broker): ProtocolClient {
  const [host, port] = kafka.split(':')
  const socket = connect(Number(port), host)
  sockets.push(socket)
  return new ProtocolClient(socket)
}

function settingsIn(text: string) {
  return text.split(' ').map(setting => ({ name: setting.split('=')[0]!, value: setting.split('=')[1]! }))
}

async function create(name: string, settings: string, numPartitions = 1, replicationFactor = -1) {
  const topics = [{ name, numPartitions, replicationFactor, configs: settingsIn(settings) }]
  return (await client.ask(APIS.createTopics, { topics })).topics[0]!
}

async function replace(resourceName: string, settings: string) {
  const resources = [{ resourceType: 2, resourceName, configs: settingsIn(settings) }]
  return (await client.ask(APIS.alterConfigs, { resources })).responses[0]!
}

async function policyOf(resourceName: string) {
  const resources = [{ resourceType: 2, resourceName, configurationKeys: null }]
  const { results } = await client.ask(APIS.describeConfigs, { resources })
  return results[0]!.configs.find(({ name }) => name === 'cleanup.policy')!
}

async function configOf(name: string): Promise<object> {
  return ((await (await fetch(`${broker.url}/v1/topics/${name}`)).json()) as { config: object }).config
}

type Pair = readonly [key: string | null, value: string | null]

async function produce(name: string, pairs: readonly Pair[], index = 0) {
  const bytes = (text: string | null) => (text === null ? null : Buffer.from(text))
  const records = encodeBatch(
    0,
    pairs.map(([key, value]) => ({ timestamp: Date.now(), key: bytes(key), value: bytes(value), headers: [] })),
  )
  const topicData = [{ name, partitionData: [{ index, records }] }]
  return (await client.ask(APIS.produce, { acks: -1, topicData })).responses[0]!.partitionResponses[0]!
}

const STREAMS = 'message.timestamp.type=CreateTime cleanup.policy'

test.each([
  ['connect-offsets', 25, 'compact', 'cleanup.policy=compact'],
  ['app-counts-changelog', 1, 'compact', `${STREAMS}=compact`],
  ['app-windows-changelog', 1, 'compact,delete', `${STREAMS}=compact,delete retention.ms=172800000`],
  ['app-versions-changelog', 1, 'compact', `${STREAMS}=compact min.compaction.lag.ms=86460000`],
  ['app-words-repartition', 1, 'delete', `${STREAMS}=delete segment.bytes=52428800 retention.ms=-1`],
  ['tuned', 1, 'compact,delete', 'cleanup.policy=delete,compact delete.retention.ms=100 segment.ms=100'],
])('%s is created as its program asks for it', async (name, numPartitions, value, settings) => {
  const created = await create(name, settings, numPartitions)
  expect(created).toMatchObject({ errorCode: NONE, numPartitions })
  expect(created.configs).toContainEqual(expect.objectContaining({ name: 'cleanup.policy', value }))
  expect(await policyOf(name)).toMatchObject({ value, configSource: value === 'delete' ? 5 : 1 })
})

test('the policy is changed as a list, and stays when something else is changed', async () => {
  await create('listed', 'cleanup.policy=delete')
  const steps = [
    ['cleanup.policy', APPEND, 'compact', NONE, 'compact,delete'],
    ['cleanup.policy', SUBTRACT, 'delete', NONE, 'compact'],
    ['retention.ms', SET, '5000', NONE, 'compact'],
    ['cleanup.policy', SUBTRACT, 'compact', INVALID_CONFIG, 'compact'],
    ['cleanup.policy', REMOVE, null, NONE, 'delete'],
    ['cleanup.policy', SET, 'compact', NONE, 'compact'],
  ] as const
  for (const [name, configOperation, value, errorCode, policy] of steps) {
    const resources = [{ resourceType: 2, resourceName: 'listed', configs: [{ name, configOperation, value }] }]
    expect((await client.ask(APIS.incrementalAlterConfigs, { resources })).responses).toMatchObject([{ errorCode }])
    expect(await policyOf('listed')).toMatchObject({ value: policy })
  }
})

test('AlterConfigs returns a policy that it does not name to delete, and leaves the index by key', async () => {
  expect(await replace('accounts', 'cleanup.policy=compact')).toMatchObject({ errorCode: NONE })
  expect(await configOf('accounts')).toMatchObject({ keys: true, cleanupPolicy: 'compact' })
  expect(await replace('accounts', 'retention.ms=-1')).toMatchObject({ errorCode: NONE })
  expect(await policyOf('accounts')).toMatchObject({ value: 'delete' })
  expect(await configOf('accounts')).toMatchObject({ keys: true })
})

test('a topic with keep latest shows as compact,delete, which changes nothing, while delete ends compaction', async () => {
  const body = JSON.stringify({ name: 'prices', partitions: 1, keys: true, keep: 'latest' })
  await fetch(`${broker.url}/v1/topics`, { method: 'POST', body })
  const created = await configOf('prices')
  expect(await policyOf('prices')).toMatchObject({ value: 'compact,delete', configSource: 1 })
  const resource = { resourceType: 2, resourceName: 'prices' }
  const { results } = await client.ask(APIS.describeConfigs, { resources: [{ ...resource, configurationKeys: null }] })
  const change = async (name: string, configOperation: number, value: string) => {
    const resources = [{ ...resource, configs: [{ name, configOperation, value }] }]
    return (await client.ask(APIS.incrementalAlterConfigs, { resources })).responses[0]!.errorCode
  }
  const writtenBack = await client.ask(APIS.alterConfigs, {
    resources: [{ ...resource, configs: results[0]!.configs }],
  })
  expect(writtenBack.responses).toMatchObject([{ errorCode: NONE }])
  expect(await change('cleanup.policy', APPEND, 'compact')).toBe(NONE)
  expect(await change('retention.ms', SET, '-1')).toBe(NONE)
  expect(await change('max.compaction.lag.ms', SET, '1000')).toBe(INVALID_CONFIG)
  expect(await configOf('prices')).toEqual(created)

  expect(await change('cleanup.policy', SET, 'delete')).toBe(NONE)
  expect(await configOf('prices')).toEqual({ ...created, keep: undefined })
  expect(await policyOf('prices')).toMatchObject({ value: 'delete' })
})

test('a topic that keeps records until they are consumed is compacted only together with a limit', async () => {
  expect(await replace('jobs', 'cleanup.policy=compact')).toMatchObject({
    errorCode: INVALID_CONFIG,
    errorMessage: expect.stringContaining('until they are consumed'),
  })
  expect(await replace('jobs', 'cleanup.policy=compact retention.ms=-1')).toMatchObject({ errorCode: NONE })
})

test.each([true, false])('a topic with keys gets no more partitions (validateOnly: %s)', async validateOnly => {
  const { results } = await client.ask(APIS.createPartitions, {
    topics: [{ name: 'accounts', count: 4 }],
    validateOnly,
  })
  expect(results).toMatchObject([
    { errorCode: POLICY_VIOLATION, errorMessage: expect.stringContaining('move its keys') },
  ])
})

test.each([
  ['compact', POLICY_VIOLATION],
  ['compact,delete', NONE],
])('%s refuses a batch with records without a key, and answers DeleteRecords with %i', async (policy, errorCode) => {
  const name = policy.replace(',', '-')
  await create(name, `cleanup.policy=${policy}`)
  const keys = ['a', null, '', null]
  const pairs = keys.map((key): Pair => [key, 'x'])
  expect(await produce(name, pairs)).toMatchObject({
    errorCode: KafkaError.INVALID_RECORD,
    errorMessage: 'a compacted topic needs keys, and record 1 of the batch has none',
    recordErrors: [{ batchIndex: 1 }, { batchIndex: 3 }],
  })
  expect((await produce(name, new Array<Pair>(500).fill([null, 'x']))).recordErrors).toHaveLength(100)
  expect(await produce(name, [['', null]])).toMatchObject({ errorCode: NONE, baseOffset: 0 })
  const topics = [{ name, partitions: [{ partitionIndex: 0, offset: 1 }] }]
  expect((await client.ask(APIS.deleteRecords, { topics })).topics[0]!.partitions).toMatchObject([{ errorCode }])
})

test('until every node knows the policy compact, it is refused with the nodes to upgrade', async () => {
  using _heard = vi.spyOn(FeatureLevels.prototype, 'nodes').mockImplementation(() => [
    { node: 1, known: FEATURE_LEVEL, holds: false },
    { node: 3, known: 9, holds: false },
  ])
  await using older = await startBroker({ kafka: true, topics: { orders: { partitions: 1 } } })
  const admin = clientOf(older)
  const refusal = { errorCode: INVALID_CONFIG, errorMessage: expect.stringMatching(/level 10.*upgrade node 3$/) }
  const configs = settingsIn('cleanup.policy=compact')
  const orders = { resourceType: 2, resourceName: 'orders' }
  for (const validateOnly of [true, false]) {
    const topics = [{ name: 'new', numPartitions: 1, replicationFactor: 1, configs }]
    expect((await admin.ask(APIS.createTopics, { topics, validateOnly })).topics).toMatchObject([refusal])
    const resources = [{ ...orders, configs }]
    expect((await admin.ask(APIS.alterConfigs, { resources, validateOnly })).responses).toMatchObject([refusal])
  }
  const resources = [{ ...orders, configs: settingsIn('cleanup.policy=delete retention.ms=5000') }]
  expect((await admin.ask(APIS.alterConfigs, { resources })).responses).toMatchObject([{ errorCode: NONE }])
})

// The requests follow the classes KafkaStore and SchemaRegistryCoordinator of Confluent's Schema Registry.
test('a Schema Registry creates and verifies _schemas, and reads it up to its own noop record', async () => {
  const listed = async () => (await client.ask(APIS.metadata, { topics: null })).topics.map(({ name }) => name)
  expect(await listed()).not.toContain('_schemas')
  const replicas = Math.min(3, (await client.ask(APIS.describeCluster, { endpointType: 1 })).brokers.length)
  expect(await create('_schemas', 'cleanup.policy=compact', 1, replicas)).toMatchObject({ errorCode: NONE })
  const again = await create('_schemas', 'cleanup.policy=compact', 1, replicas)
  expect(again).toMatchObject({ errorCode: KafkaError.TOPIC_ALREADY_EXISTS })
  expect(await listed()).toContain('_schemas')
  const { topics } = await client.ask(APIS.metadata, { topics: [{ name: '_schemas' }], allowAutoTopicCreation: false })
  expect(topics[0]!.partitions).toMatchObject([{ leaderId: 1, replicaNodes: [1] }])
  expect(await policyOf('_schemas')).toMatchObject({ value: 'compact' })

  const noop: Pair = ['{"keytype":"NOOP","magic":0}', null]
  const schemaKey = '{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1}'
  const written: readonly Pair[] = [noop, [schemaKey, '{"id":1,"schema":"\\"string\\""}'], [schemaKey, null], noop]
  for (const [baseOffset, pair] of written.entries())
    expect(await produce('_schemas', [pair])).toMatchObject({ errorCode: NONE, baseOffset })
  const earliest = [{ name: '_schemas', partitions: [{ partitionIndex: 0, timestamp: -2 }] }]
  expect((await client.ask(APIS.listOffsets, { topics: earliest })).topics[0]!.partitions).toMatchObject([
    { offset: 0 },
  ])
  const read: Pair[] = []
  const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString()
  while (read.length < written.length) {
    const partitions = [{ partition: 0, fetchOffset: read.length, partitionMaxBytes: 1_048_576 }]
    const { responses } = await client.ask(APIS.fetch, { topics: [{ topicId: topics[0]!.topicId, partitions }] })
    const records = await openRecords(readBatch(responses[0]!.partitions[0]!.records!), 1_048_576)
    for (const { key, value } of records) read.push([text(key), text(value)])
  }
  expect(read).toEqual(written)
})

test('two Schema Registries elect their leader in a group of the type sr, and the other one follows it', async () => {
  const groupId = 'schema-registry'
  const found = await client.ask(APIS.findCoordinator, { coordinatorKeys: [groupId] })
  expect(found.coordinators).toMatchObject([{ errorCode: NONE, nodeId: 1 }])
  const registry = async (host: string) => {
    const own = clientOf(broker)
    const metadata = Buffer.from(JSON.stringify({ host, port: 8081, master_eligibility: true, version: 1 }))
    const timeouts = { sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 300_000 }
    const request = { groupId, ...timeouts, protocolType: 'sr', protocols: [{ name: 'v0', metadata }] }
    const { memberId } = await own.ask(APIS.joinGroup, request)
    /** The leader of the group tells all members the smallest host. */
    const elect = async (): Promise<string> => {
      const { generationId, members } = await own.ask(APIS.joinGroup, { ...request, memberId })
      const [master] = members.map(member => JSON.parse(Buffer.from(member.metadata).toString()).host).toSorted()
      const assignment = Buffer.from(JSON.stringify({ error: 0, master_identity: { host: master }, version: 1 }))
      const assignments = members.map(member => ({ memberId: member.memberId, assignment }))
      const synced = await own.ask(APIS.syncGroup, { groupId, memberId, generationId, assignments })
      expect(synced).toMatchObject({ errorCode: NONE, protocolType: 'sr', protocolName: 'v0' })
      return JSON.parse(Buffer.from(synced.assignment).toString()).master_identity.host
    }
    return { elect, leave: () => own.ask(APIS.leaveGroup, { groupId, members: [{ memberId }] }) }
  }
  const [a, b] = [await registry('a'), await registry('b')]
  expect(await Promise.all([b.elect(), a.elect()])).toEqual(['a', 'a'])
  await a.leave()
  expect(await b.elect()).toBe('b')
})
