/** Kafka's producers put a key in another partition than the SDK does. What the SDK's calls by key make of that. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, nullable, text } from '@millrace/client'
import { Kafka, logLevel, Partitioners, type Producer } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'

let broker: Broker
let client: Client
let producer: Producer
beforeAll(async () => {
  const topics = {
    accounts: { partitions: 3, keys: true, cleanupPolicy: 'compact' },
    probe: { partitions: 3 },
  } as const
  broker = await startBroker({ kafka: true, topics })
  client = connect(broker)
  const kafka = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING })
  producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
})
afterAll(async () => {
  await producer.disconnect()
  await client.close()
  await broker.close()
})

const accounts = () => client.topic('accounts', { value: nullable(text) })

/** @returns the partition that the producer has chosen, which is not the key's own one */
async function send(key: string, value: string | null): Promise<number> {
  const [sent] = await producer.send({ topic: 'accounts', messages: [{ key, value }] })
  const own = await client.topic('probe', { value: text }).append({ key, value: '' })
  expect(sent!.partition).not.toBe(own.partition)
  return sent!.partition
}

test('latest and a read of the key find its records, and a condition appends behind them', async () => {
  const key = 'ann'
  const partition = await send(key, 'opened')
  const first = await accounts().latest(key)
  expect(first).toMatchObject({ key, value: 'opened', partition })
  expect(await accounts().append({ key, value: 'paid', expect: { after: first } })).toMatchObject({ partition })
  const second = await accounts().latest(key)
  await send(key, null)
  expect(await accounts().latest(key)).toMatchObject({ value: null, partition })
  await expect(accounts().append({ key, value: 'late', expect: { after: second } })).rejects.toMatchObject({
    code: 'EXPECTATION_FAILED',
  })
  const values: (string | null)[] = []
  for await (const { records } of accounts().read({ key, from: 'earliest' }))
    values.push(...records.map(({ value }) => value))
  expect(values).toEqual(['opened', 'paid', null])
})

test('keyOffset fails for a key that only another partition has', async () => {
  const key = 'bob'
  const partition = await send(key, 'opened')
  const stored = accounts().append({ key, value: 'again', expect: { keyOffset: 'none' } })
  await expect(stored).rejects.toMatchObject({ code: 'EXPECTATION_FAILED', details: { partition } })
})
