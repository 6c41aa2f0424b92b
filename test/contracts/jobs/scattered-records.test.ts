// @module-tag slow
/** A worker that gets a few records of many frames sees what a reader sees. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type ReceivedRecord, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'

const RECORDS = 300

let broker: Broker
let client: Client
let jobs: Topic<string>

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  for (let first = 0; first < RECORDS; first += 100)
    await jobs.appendMany(Array.from({ length: 100 }, (_, i) => recordAt(first + i)))
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

function recordAt(n: number) {
  return {
    value: `${n}`.padEnd(n % 10 === 9 ? 5_000 : 300, 'x'),
    createTime: 1_000_000 + n * (n % 2 === 0 ? 7 : -7),
    ...(n % 3 > 0 && { key: `key-${n % 7}` }),
    ...(n % 4 > 0 && { id: `job-${n}` }),
    ...(n % 5 > 0 && { headers: { größe: `${n}` } }),
  }
}

const fieldsOf = (record: ReceivedRecord<string>) => ({ ...record.toJSON(), id: record.id })

test('each record has all of its fields, whether it is packed or too long for that', async () => {
  const read: object[] = []
  for await (const { records } of jobs.read({ from: 'earliest' })) read.push(...records.map(fieldsOf))
  const handled: object[] = []

  jobs.consume({ group: 'g' }).run(
    async record => {
      handled[record.offset] = fieldsOf(record)
      // Fast handlers would get whole frames.
      await new Promise(resolve => setTimeout(resolve, 40))
    },
    { concurrency: 12 },
  )

  await expect.poll(() => Object.keys(handled).length, { timeout: 20_000 }).toBe(RECORDS)
  expect(handled).toEqual(read)
})
