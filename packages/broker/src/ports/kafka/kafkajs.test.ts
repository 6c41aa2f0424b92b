// @module-tag slow
/** Kafka's most used JavaScript client against a broker in this process. */
import { AssignerProtocol, Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { type Broker, startBroker } from '../../node/start-broker.ts'

let broker: Broker
let kafka: Kafka
beforeAll(async () => {
  broker = await startBroker({ kafka: true, topics: { orders: { partitions: 3 } } })
  kafka = new Kafka({ clientId: 'test', brokers: [broker.kafka], logLevel: logLevel.NOTHING })
})
afterAll(() => broker.close())

const POLL = { timeout: 10_000, interval: 5 }

async function consume(
  groupId: string,
  topic: string,
  count: number,
  fromBeginning = true,
): Promise<readonly string[]> {
  const consumer = kafka.consumer({ groupId })
  const seen: string[] = []
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning })
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(message.value!.toString()) })
  await vi.waitUntil(() => seen.length >= count, POLL)
  await consumer.disconnect()
  return seen
}

test('what it appends is read by everybody, with keys, headers and times', async () => {
  const producer = kafka.producer({ idempotent: true })
  await producer.connect()
  const messages = [
    { key: 'a', value: 'one', headers: { color: 'red', none: '' }, timestamp: '1700000000000' },
    { key: 'a', value: null },
  ]
  const [stored] = await producer.send({ topic: 'orders', messages })
  await producer.disconnect()
  expect(stored).toMatchObject({ topicName: 'orders', errorCode: 0, baseOffset: '0' })
  const response = await fetch(`${broker.url}/v1/topics/orders/records?partition=${stored!.partition}&from=earliest`)
  const lines = (await response.text()).trim().split('\n')
  expect(lines.map(line => JSON.parse(line))).toMatchObject([
    { key: 'a', value: 'one', headers: { color: 'red' } },
    { key: 'a', value: null },
  ])
})

test('a topic is there when it is first used, and a group goes on where it has stopped', async () => {
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: 'fresh', messages: ['1', '2', '3'].map(value => ({ value })) })
  expect((await consume('team/billing', 'fresh', 3)).toSorted()).toEqual(['1', '2', '3'])
  await producer.send({ topic: 'fresh', messages: [{ value: '4' }] })
  expect(await consume('team/billing', 'fresh', 1)).toEqual(['4'])
  await producer.disconnect()
})

test('two members of a group share the partitions, and each record is handled once', async () => {
  const seen = new Map<string, string[]>()
  const members = await Promise.all(
    ['a', 'b'].map(async name => {
      const own: string[] = []
      seen.set(name, own)
      const consumer = kafka.consumer({ groupId: 'shared' })
      await consumer.connect()
      await consumer.subscribe({ topic: 'orders', fromBeginning: false })
      await consumer.run({ eachMessage: async ({ message }) => void own.push(message.value?.toString() ?? '') })
      return consumer
    }),
  )
  const admin = kafka.admin()
  await admin.connect()
  await vi.waitUntil(async () => {
    const { groups } = await admin.describeGroups(['shared'])
    const shares = groups[0]!.members.map(({ memberAssignment }) => {
      const decoded = memberAssignment.length === 0 ? null : AssignerProtocol.MemberAssignment.decode(memberAssignment)
      return decoded?.assignment.orders?.length ?? 0
    })
    return groups[0]!.state === 'Stable' && shares.length === 2 && Math.min(...shares) > 0
  }, POLL)
  const producer = kafka.producer()
  await producer.connect()
  const values = Array.from({ length: 60 }, (_, i) => `${i}`)
  await producer.send({ topic: 'orders', messages: values.map(value => ({ value, partition: Number(value) % 3 })) })
  await vi.waitUntil(() => [...seen.values()].flat().length >= 60, POLL)
  expect([...seen.values()].flat().sort()).toEqual(values.toSorted())
  expect([...seen.values()].every(own => own.length > 0)).toBe(true)
  await Promise.all([...members.map(member => member.disconnect()), producer.disconnect(), admin.disconnect()])
})

test('its administration creates, describes and deletes topics, and knows the positions of groups', async () => {
  const admin = kafka.admin()
  await admin.connect()
  const configEntries = [{ name: 'retention.ms', value: '3600000' }]
  expect(await admin.createTopics({ topics: [{ topic: 'managed', numPartitions: 2, configEntries }] })).toBe(true)
  expect(await admin.createTopics({ topics: [{ topic: 'managed' }] })).toBe(false)
  await expect(
    admin.createTopics({
      topics: [{ topic: 'latest', configEntries: [{ name: 'compression.type', value: 'gzip' }] }],
    }),
  ).rejects.toThrow()
  await admin.createPartitions({ topicPartitions: [{ topic: 'managed', count: 3 }] })
  const { topics } = await admin.fetchTopicMetadata({ topics: ['managed'] })
  expect(topics[0]!.partitions).toHaveLength(3)
  const [fetched] = await admin.fetchOffsets({ groupId: 'team/billing', topics: ['fresh'] })
  expect(fetched!.partitions.reduce((sum, { offset }) => sum + Math.max(0, Number(offset)), 0)).toBe(4)
  const [unknown] = await admin.fetchOffsets({ groupId: 'team/billing', topics: ['managed'] })
  expect(unknown!.partitions.map(({ offset }) => offset)).toEqual(['-1', '-1', '-1'])
  expect((await admin.listGroups()).groups.map(({ groupId }) => groupId)).toContain('team/billing')
  expect(await admin.deleteGroups(['team/billing'])).toMatchObject([{ groupId: 'team/billing', errorCode: 0 }])
  await admin.deleteTopics({ topics: ['managed'] })
  expect(await admin.listTopics()).not.toContain('managed')
  await admin.disconnect()
})
