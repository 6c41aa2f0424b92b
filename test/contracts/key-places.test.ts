/** A key stays in one partition, and a condition that cannot guard its key is refused. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, defaultPartitioner, type Partitioner, type Topic, text } from '@millrace/client'
import { beforeAll, expect, test } from 'vitest'

const PARTITIONS = 4
const shifted: Partitioner = (key, partitions) => (defaultPartitioner(key, partitions) + 1) % partitions
const OWN = defaultPartitioner(Buffer.from('k'), PARTITIONS)
const OTHER = shifted(Buffer.from('k'), PARTITIONS)

let broker: Broker
let client: Client
beforeAll(async () => {
  broker = await startBroker()
  client = connect(broker)
  return async () => {
    await client.close()
    await broker.close()
  }
})

async function topicOf(name: string, partitioner = defaultPartitioner): Promise<Topic<string>> {
  await client.topics.ensure(name, { partitions: PARTITIONS, keys: true })
  return client.topic(name, { value: text, partitioner })
}

async function recordsOf(topic: Topic<string>) {
  return (await Array.fromAsync(topic.read({ from: 'earliest' }))).flatMap(({ records }) => [...records])
}

test('scheduled and last records follow the partitioner, and any handle replaces or cancels them', async () => {
  const [plain, own] = [await topicOf('later'), await topicOf('later', shifted)]
  const later = { key: 'k', delayMs: 60_000 }
  await plain.schedule({ ...later, id: 'a', value: 'replaced' })
  await own.schedule({ ...later, id: 'a', value: 'due' })
  await own.schedule({ ...later, id: 'b', value: 'cancelled' })
  await plain.schedules.cancel({ id: 'b', key: 'k' })
  await own.schedule({ id: 'flow', key: 'k', value: 'last', after: { group: 'none', done: 0 } })
  await broker.advanceTime(61_000)
  const places = async () => (await recordsOf(own)).map(({ value, partition }) => `${value} ${partition}`).sort()
  await expect.poll(places).toEqual([`due ${OTHER}`, `last ${OTHER}`])
})

test('a record that is passed on goes to the partition of its key', async () => {
  const [source, copy] = [await topicOf('source'), await topicOf('copy')]
  await source.appendMany([{ key: 'k', value: 'a' }, { value: 'b' }], { partition: OTHER })
  const records = await recordsOf(source)
  const ways = [
    Promise.all(records.map(record => copy.append(record))),
    copy.appendMany(records),
    copy.appendMany(records, { atomic: true }),
    client.appendAll(records.map(record => copy.record(record))),
  ]
  for (const places of await Promise.all(ways)) expect(places.map(({ partition }) => partition)).toEqual([OWN, OTHER])
  const chosen = { ...records[0], key: 'k', value: 'a', partition: OTHER }
  expect(await copy.append(chosen)).toMatchObject({ partition: OTHER })
})
