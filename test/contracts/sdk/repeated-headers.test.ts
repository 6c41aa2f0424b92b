/** A record may have several headers of one name, as Kafka's clients write them. They arrive on every way, in their order. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type ReceivedRecord, text } from '@millrace/client'
import { connect as connectWeb } from '@millrace/client/web'
import { afterAll, beforeAll, expect, test } from 'vitest'

const SENT = [
  ['hop', 'orders'],
  ['trace', '7'],
  ['hop', 'mails'],
] as const
/** A value so large that a node sends a single record instead of its whole batch. */
const LARGE = 'x'.repeat(3_000)
const COUNT = 50

let broker: Broker
let client: Client
beforeAll(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 }, copies: { partitions: 1 } } })
  client = connect(broker)
  const records = Array.from({ length: COUNT }, () => ({ value: LARGE, headers: SENT }))
  await client.topic('jobs', { value: text }).appendMany(records)
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

const headersOf = ({ headers }: Pick<ReceivedRecord<string>, 'headers'>) =>
  headers.map(({ name, value }) => [name, new TextDecoder().decode(value)])

async function firstOf(reader: Client, topic: string) {
  for await (const { records } of reader.topic(topic, { value: text }).read({ from: 'earliest' }))
    return headersOf(records.at(0)!)
  return undefined
}

test('to readers in Node and in browsers', async () => {
  await using web = connectWeb(broker.url)
  expect([await firstOf(client, 'jobs'), await firstOf(web, 'jobs')]).toEqual([SENT, SENT])
})

test('to a worker, also when the record comes again without its neighbours', async () => {
  const given: unknown[] = []
  const { promise: othersDone, resolve } = Promise.withResolvers<void>()
  let left = COUNT - 1
  await using _ = client
    .topic('jobs', { value: text })
    .consume({ group: 'workers', order: 'none', backoffMinMs: 1, backoffMaxMs: 1 })
    .run(
      async (record, { attempt }) => {
        if (record.offset !== 7) return void (--left === 0 && resolve())
        given.push(headersOf(record))
        await othersDone
        if (attempt === 1) throw new Error('once')
      },
      { concurrency: 2 },
    )
  await expect.poll(() => given).toHaveLength(2)
  expect(given).toEqual([SENT, SENT])
})

test('over HTTP, to readers and workers', async () => {
  const path = `${broker.url}/v1/topics/jobs`
  const lines = await (await fetch(`${path}/records?from=earliest`)).text()
  await fetch(`${path}/groups`, { method: 'POST', body: '{"group":"http"}' })
  const taken = (await (await fetch(`${path}/groups/http/take`, { method: 'POST' })).json()) as { records: object[] }
  const shown = {
    headers: { hop: 'mails', trace: '7' },
    headerList: SENT.map(([name, value]) => ({ name, value })),
  }
  expect(JSON.parse(lines.split('\n')[0]!)).toMatchObject(shown)
  expect(taken.records).toMatchObject([shown])
})

test('from callers without an encoder, as the console', async () => {
  const headerList = SENT.map(([name, value]) => ({ name, value: btoa(value) }))
  const append = (record: object) =>
    fetch(`${broker.url}/millrace.v1alpha1.LogService/Append`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 'copies', records: { records: [record] } }),
    })
  expect((await append({ value: btoa('copy'), headers: { hop: btoa('mails') }, headerList })).status).toBe(200)
  expect(await firstOf(client, 'copies')).toEqual(SENT)
})
