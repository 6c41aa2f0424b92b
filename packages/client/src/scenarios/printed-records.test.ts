// `console.log` must show the key and value of a record, although both are getters.
import { format } from 'node:util'
import { firstValueFrom } from 'rxjs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Client, connect, json, nullable, type ReadBatch, type Topic, text } from '../index.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

let cluster: FakeCluster
let client: Client
let orders: Topic<object, number>
let batch: ReadBatch<object, number>

beforeAll(async () => {
  cluster = await FakeCluster.start({ orders: 1 })
  client = connect(cluster.urls)
  await client
    .topic('orders', { value: nullable(text) })
    .appendMany([{ key: '7', value: '{"total":12}' }, { key: '{', value: '{' }, { value: null }])
  orders = client.topic('orders', { key: json<number>(), value: json<object>() })
  for await (const read of orders.read({ from: 'earliest' })) batch = read
})
afterAll(async () => {
  await client.close()
  await cluster[Symbol.asyncDispose]()
})

const printed = (value: unknown): string => format(value).replaceAll(/\s+/g, ' ')

test('a record shows its position, key and value, also inside a batch or a delivery', async () => {
  const delivery = await firstValueFrom(orders.observe({ from: 'earliest' }))
  for (const value of [batch.records.at(0), batch.records, batch, delivery])
    expect(printed(value)).toMatch(
      /topic: 'orders', partition: 0, offset: 0, timestamp: \d+, key: 7, value: { total: 12 }/,
    )
})

test('an undecodable key or value shows its error, and still throws on access', () => {
  const record = batch.records.at(1)!
  expect(printed(record)).toMatch(/key: .<UNDECODABLE: key of orders.*value: .<UNDECODABLE: value of orders/)
  expect(() => record.value).toThrow('value of orders/0 offset 1')
})

test('a tombstone without a key shows null', () => {
  expect(printed(batch.records.at(2))).toContain('key: null, value: null')
})
