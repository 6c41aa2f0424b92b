// @module-tag slow
/** A topic with streams as its readers see it: both SDKs, HTTP, consumer groups and Kafka's clients. */
import { type Broker, startBroker } from '@millrace/broker'
import * as sdk from '@millrace/client'
import * as web from '@millrace/client/web'
import { Consumer, MessagesStreamModes, stringDeserializers } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

type Texts = sdk.Topic<string | null>

const value = sdk.nullable(sdk.text)
const SOON = { timeout: 15_000 }
/** What {@link chats} has in one partition. Data is in capitals. */
const LOG = ['created', 'A1', 'created', 'B1', 'A2', 'closed', 'created', 'deleted']
const DATA = ['A1', 'B1', 'A2']

let broker: Broker
let client: sdk.Client
let made = 0
beforeAll(async () => {
  broker = await startBroker({ kafka: true, settings: { readIdleMs: 200 } })
  client = sdk.connect(broker)
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

async function change(topic: string, method: string, stream: string, body = '', closes = false): Promise<void> {
  const headers = { 'content-type': 'text/plain', ...(closes && { 'stream-closed': 'true' }) }
  const response = await fetch(`${broker.url}/v1/streams/${topic}/${stream}`, { method, headers, body })
  expect(response.ok, await response.text()).toBe(true)
}

/** A new topic with streams. @returns its name */
async function chats(partitions = 1): Promise<string> {
  const name = `chats${made++}`
  await client.topics.create(name, { partitions, keys: true })
  await change(name, 'PUT', 'a', 'A1')
  await change(name, 'PUT', 'b')
  await change(name, 'POST', 'b', 'B1')
  await change(name, 'POST', 'a', 'A2')
  await change(name, 'POST', 'a', '', true)
  await change(name, 'PUT', 'c')
  await change(name, 'DELETE', 'c')
  return name
}

function shown(record: sdk.ReceivedRecord<string | null>): string | null | undefined {
  return record.isControl ? record.header('millrace-stream') : record.value
}

async function read(topic: Texts, options: Partial<sdk.ReadOptions<string>> = {}): Promise<unknown[]> {
  const found: unknown[] = []
  for await (const { records } of topic.read({ from: 'earliest', ...options })) {
    expect(records.length).toBeGreaterThan(0)
    found.push(...records.map(shown))
  }
  return found
}

/** In partition 0. */
async function progressOf(topic: string, group: string): Promise<unknown> {
  const { cursor, unsettled, oldestTime } = (await client.groups.describe(topic, group)).partitions[0]!
  return { cursor, unsettled, oldestTime }
}

describe.for([
  ['millrace', () => sdk.connect(broker)],
  ['millrace/web', () => web.connect(broker.url)],
] as const)('%s', ([, connect]) => {
  async function open(partitions?: number): Promise<Texts> {
    const own = connect()
    onTestFinished(() => own.close())
    return own.topic(await chats(partitions), { value })
  }

  test('a read has control records only if it asks for them', async () => {
    const topic = await open()
    expect(await read(topic)).toEqual(DATA)
    expect(await read(topic, { batchBytesMax: 1 })).toEqual(DATA)
    expect(await read(topic, { from: { offset: 5, partition: 0 } })).toEqual([])
    expect(await read(topic, { streams: 'all' })).toEqual(LOG)
    expect(await read(topic, { key: 'a' })).toEqual(['A1', 'A2'])
    expect(await read(topic, { key: 'c' })).toEqual([])
    expect(await read(topic, { key: 'c', streams: 'all' })).toEqual(['created', 'deleted'])
    expect(() => topic.read({ from: 'earliest', streams: true as never })).toThrow("neither 'data' nor 'all'")
  })

  test('a batch counts its own records, and its position is behind the control records that follow', async () => {
    const topic = await open()
    await using reading = topic.read({ from: 'earliest' })
    const { value: batch } = await reading.next()
    expect(batch).toMatchObject({ baseOffset: 1, nextOffset: 5, records: { length: 3 } })
    expect([0, 1, 2, 3].map(i => batch!.records.at(i)?.offset)).toEqual([1, 3, 4, undefined])
    expect(await read(topic, { from: batch!.position, streams: 'all' })).toEqual([])
  })

  test.for([1, 4])('the newest records of %i partitions are counted without them', async partitions => {
    const topic = await open(partitions)
    // Records of one millisecond in different partitions have no order.
    for (const last of [1, 2, 3]) expect(await read(topic, { from: { last } })).toHaveLength(last)
    expect((await read(topic, { from: { last: 5 } })).toSorted()).toEqual(DATA.toSorted())
    expect(await read(topic, { from: { last: 5 }, streams: 'all' })).toHaveLength(5)
  })

  test.for([
    [1, { from: 'earliest', batchBytesMax: 1 }],
    [4, { from: { last: 7 }, batchBytesMax: 1 }],
  ] as const)('a live reader of %i partitions catches up behind them, and goes on', async ([partitions, options]) => {
    const topic = await open(partitions)
    const seen: unknown[] = []
    const observed = topic.observe(options)
    const subscription = observed.pipe(sdk.values()).subscribe(each => seen.push(each))
    onTestFinished(() => subscription.unsubscribe())
    await observed.caughtUp
    expect(seen.toSorted()).toEqual(DATA.toSorted())
    await change(topic.name, 'PUT', 'd')
    await change(topic.name, 'POST', 'd', 'D1')
    await expect.poll(() => seen.slice(3), SOON).toEqual(['D1'])
  })

  test('closing a stream does not delete its key from a table', async () => {
    using table = await (await open(4)).table()
    expect(Object.fromEntries(table)).toEqual({ a: 'A2', b: 'B1' })
  })

  test('latest passes over them, and so does the condition that names its answer', async () => {
    const topic = await open()
    const lookUps = Array.from({ length: 12 }, (_, i) => topic.latest('a', { streams: i % 2 === 0 ? 'data' : 'all' }))
    const found = await Promise.all(lookUps)
    expect(found.map(record => shown(record!))).toEqual(Array(6).fill(['A2', 'closed']).flat())
    expect(await topic.latest('c')).toBeUndefined()
    await topic.append({ key: 'c', value: 'plain', expect: { after: undefined } })
    await topic.append({ key: 'a', value: null, expect: { after: found[0] } })
    expect(await topic.latest('a')).toMatchObject({ isTombstone: true, isControl: false })
    expect(await read(topic, { key: 'a' })).toEqual(['A1', 'A2', null])
  })
})

describe('HTTP', () => {
  interface Line {
    readonly value: string | null
    readonly control?: true
    readonly headers?: Readonly<Record<string, string>>
  }

  async function lines(path: string): Promise<unknown[]> {
    const text = await (await fetch(`${broker.url}/v1/topics/${path}`)).text()
    const parsed = text.split('\n').flatMap(line => (line === '' ? [] : [JSON.parse(line) as Line]))
    return parsed.map(line => (line.control ? line.headers!['millrace-stream'] : line.value))
  }

  function events(path: string, lastId = ''): Promise<Response> {
    const headers = { accept: 'text/event-stream', 'last-event-id': lastId }
    return fetch(`${broker.url}/v1/topics/${path}`, { headers })
  }

  test('reads leave them out, also of what they count', async () => {
    const topic = await chats()
    const expected = {
      records: DATA,
      'records?streams=all': LOG,
      'records?max=2': ['A1', 'B1'],
      'records?last=2': ['B1', 'A2'],
      'records?last=2&streams=all': ['created', 'deleted'],
      'records?key=a&max=1': ['A1'],
      'records?key=c': [],
      'records?key=c&streams=all': ['created', 'deleted'],
      'latest?key=a': ['A2'],
      'latest?key=a&streams=all': ['closed'],
    }
    for (const [path, values] of Object.entries(expected)) expect(await lines(`${topic}/${path}`), path).toEqual(values)
    const statusOf = async (path: string) => (await fetch(`${broker.url}/v1/topics/${topic}/${path}`)).status
    expect([await statusOf('latest?key=c'), await statusOf('records?streams=yes')]).toEqual([404, 400])
  })

  test.for(['records', 'records?last=1'])('an EventSource of %s is stopped behind them', async path => {
    const topic = await chats()
    const text = await (await events(`${topic}/${path}`)).text()
    const lastId = [...text.matchAll(/^id: ?(.*)$/gm)].at(-1)![1]!
    expect((await events(`${topic}/${path}`, lastId)).status).toBe(204)
  })

  test('a live EventSource is told the position behind them', async () => {
    const response = await events(`${await chats()}/records?live&from=earliest`)
    let text = ''
    for await (const part of response.body!.pipeThrough(new TextDecoderStream())) {
      text += part
      if (/^id:0+:0*8\b/m.test(text)) break
    }
    expect(text).toMatch(/^id:0+:0*8\b/m)
    expect(text.match(/^data: /gm)).toHaveLength(DATA.length)
  })
})

describe('consumer groups', () => {
  test.for(['key', 'partition', 'none'] as const)('a worker with the order %s gets only data', async order => {
    const name = await chats()
    const seen: unknown[] = []
    const consumption = client.topic(name, { value }).consume({ group: 'g', order, start: 'earliest' })
    await using _worker = consumption.run(({ value }) => void seen.push(value))
    await expect.poll(() => seen.length, SOON).toBe(DATA.length)
    await change(name, 'POST', 'b', '', true)
    await expect.poll(() => progressOf(name, 'g'), SOON).toEqual({ cursor: 9, unsettled: 0 })
    expect(seen.toSorted()).toEqual(DATA.toSorted())
  })

  test('a caller of take gets only data, and leaves no lag', async () => {
    const name = await chats()
    const group = `${broker.url}/v1/topics/${name}/groups/g`
    const take = async () => {
      const response = await fetch(`${group}/take?max=10`, { method: 'POST' })
      return ((await response.json()) as { records: { receipt: string; value: string }[] }).records
    }
    const records = await take()
    expect(records.map(record => record.value)).toEqual(DATA)
    await fetch(`${group}/settle`, { method: 'POST', body: JSON.stringify({ ack: records.map(r => r.receipt) }) })
    await change(name, 'PUT', 'd')
    expect(await take()).toEqual([])
    await expect.poll(() => progressOf(name, 'g'), SOON).toEqual({ cursor: 9, unsettled: 0 })
  })
})

describe("Kafka's consumers", () => {
  test('kafkajs moves past them, and has no lag although it does not commit them', async () => {
    const topic = await chats()
    const kafka = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING })
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 })
    onTestFinished(() => consumer.disconnect())
    const seen: string[] = []
    let reached = ''
    consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload }) => {
      reached = payload.lastOffset
    })
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({ eachMessage: async ({ message }) => void seen.push(`${message.offset} ${message.value}`) })
    await expect.poll(() => reached, SOON).toBe('7')
    await change(topic, 'PUT', 'd')
    await expect.poll(() => reached, SOON).toBe('8')
    await expect.poll(() => progressOf(topic, topic), SOON).toEqual({ cursor: 5, unsettled: 0 })
    await change(topic, 'POST', 'd', 'D1')
    await expect.poll(() => seen, SOON).toEqual(['1 A1', '3 B1', '4 A2', '9 D1'])
  })

  test('@platformatic/kafka commits the high watermark', async () => {
    const topic = await chats()
    const options = { groupId: topic, clientId: 'test', bootstrapBrokers: [broker.kafka], maxWaitTime: 100 }
    const consumer = new Consumer({ ...options, deserializers: stringDeserializers })
    onTestFinished(() => consumer.close(true))
    const stream = await consumer.consume({ topics: [topic], mode: MessagesStreamModes.EARLIEST, autocommit: true })
    const seen: unknown[] = []
    stream.on('data', message => seen.push(message.value))
    await expect.poll(() => progressOf(topic, topic), SOON).toEqual({ cursor: 8, unsettled: 0 })
    expect(seen).toEqual(DATA)
  })
})
