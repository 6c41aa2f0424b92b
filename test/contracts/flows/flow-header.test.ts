/** The last record of a flow carries the flow's counts over every protocol. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type Topic, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

const COUNTS = { appended: 3, ended: 3, done: 2, dropped: 0, cancelled: 0, removed: 0, parked: 1, failed: 1 }
const SUMMARY = { id: 'import-7', after: [{ group: 'import', kind: 'jobs', onParked: 'count', needed: 3, ...COUNTS }] }

let broker: Broker
let client: Client
const topic = (name: string): Topic<string> => client.topic(name, { value: text })

beforeAll(async () => {
  const topics = { rows: { partitions: 2 }, reports: { partitions: 1 }, plain: { partitions: 1, keys: true } }
  broker = await startBroker({ kafka: true, topics })
  client = connect(broker)
  const after = { group: 'import', jobs: 3 }
  const partOf = await topic('reports').schedule({
    id: SUMMARY.id,
    value: 'last',
    headers: { own: 'kept' },
    after,
    onParked: 'count',
  })
  await topic('rows').appendMany(['good', 'bad', 'good'].map(value => ({ value, partOf })))
  topic('rows')
    .consume({ group: 'import' })
    .run(({ value }, delivery) => (value === 'bad' ? delivery.park('no') : undefined))
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

test('a handler of the SDK gets the counts, and the headers of the caller', async () => {
  const seen = Promise.withResolvers<unknown>()
  await using _ = topic('reports')
    .consume({ group: 'sdk' })
    .run(record => seen.resolve([record.flow, record.header('own')]))
  expect(await seen.promise).toEqual([SUMMARY, 'kept'])
})

test('a take over HTTP gets the counts', async () => {
  const answer = await fetch(`${broker.url}/v1/topics/reports/groups/http/take?waitMs=20s`, { method: 'POST' })
  const { records } = (await answer.json()) as { records: { headers: Record<string, string> }[] }
  expect(JSON.parse(records[0]!.headers['millrace-flow']!)).toEqual(SUMMARY)
})

test('a Kafka consumer gets the counts', { tags: ['slow'] }, async () => {
  const kafka = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'kafka', maxWaitTimeInMs: 50 })
  onTestFinished(() => consumer.disconnect())
  const header = Promise.withResolvers<string>()
  await consumer.subscribe({ topic: 'reports', fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => header.resolve(String(message.headers?.['millrace-flow'])) })
  expect(JSON.parse(await header.promise)).toEqual(SUMMARY)
})

test('other records have no flow, and a header that is not JSON is undecodable', async () => {
  const plain = topic('plain')
  await plain.append({ key: 'without', value: '' })
  await plain.append({ key: 'wrong', value: '', headers: { 'millrace-flow': '{' } })
  expect((await plain.latest('without'))!.flow).toBeUndefined()
  const wrong = await plain.latest('wrong')
  expect(() => wrong!.flow).toThrow(expect.objectContaining({ code: 'UNDECODABLE' }))
})
