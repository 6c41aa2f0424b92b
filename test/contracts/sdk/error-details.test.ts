/** The types of an error's details after they have crossed the wire. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { afterAll, beforeAll, expect, test } from 'vitest'

let broker: Broker
let client: Client

beforeAll(async () => {
  const one = { partitions: 1 }
  broker = await startBroker({ topics: { trimmed: one, other: one, keyed: { ...one, keys: true } } })
  client = connect(broker)
})

afterAll(async () => {
  await client.close()
  await broker.close()
})

test('a read continues from the logStartOffset of its error', async () => {
  const topic = client.topic('trimmed', { value: text })
  for (const value of 'abc') await topic.append({ value })
  await fetch(`${broker.url}/v1/topics/trimmed/records?partition=0&before=2`, { method: 'DELETE' })
  const read = (offset: number) => Array.fromAsync(topic.read({ from: { partition: 0, offset } }))
  const { details } = await read(0).catch(error => error)
  expect(details).toEqual({ offset: 0, logStartOffset: 2, highWatermark: 3 })
  const batches = await read(details.logStartOffset)
  expect(batches.flatMap(({ records }) => records.map(({ value }) => value))).toEqual(['c'])
})

test('the conflicting offset is a number from every kind of append', async () => {
  const topic = client.topic('keyed', { value: text })
  const first = await topic.append({ key: 'a', value: 'first' })
  await topic.append({ key: 'a', value: 'second' })
  const stale = { key: 'a', value: 'stale', expect: { after: first } }
  const other = client.topic('other', { value: text }).record({ value: 'x' })
  await expect(topic.append(stale)).rejects.toMatchObject({ details: { actual: 1 } })
  await expect(client.appendAll([topic.record(stale), other])).rejects.toMatchObject({ details: { actual: 1 } })
  await expect(topic.append({ value: 'x', partition: 0, expect: { partitionOffset: 0 } })).rejects.toMatchObject({
    details: { actual: 2 },
  })
})

test('a name that looks like a number stays text', async () => {
  await expect(client.topics.describe('123')).rejects.toMatchObject({ details: { topic: '123' } })
})

test.each([
  ['2', '"2" is no whole number'],
  [2n, '2n is no whole number'],
])('the error for the offset %o shows its type', (offset, message) => {
  const from = { partition: 0, offset: offset as never }
  expect(() => client.topic('other', { value: text }).read({ from })).toThrow(message)
})
