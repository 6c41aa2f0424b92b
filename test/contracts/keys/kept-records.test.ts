// @module-tag slow
/** A property of folds: each reader sees a kept record exactly as it saw it before. The seed draws the records. */
import { type Broker, startBroker } from '@millrace/broker'
import { bytes, type Client, connect, type ReceivedRecord, text } from '@millrace/client'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'
import { testSeed } from '../../../packages/log-store/src/testing/sample.ts'
import { seededRandom } from '../../replication/linearizability/random-history.ts'

const TOPIC = 'events'
const PATH = `/v1/topics/${TOPIC}`
const DAY_MS = 86_400_000
const KEYS = ['erased', ...Array.from({ length: 40 }, (_, i) => `key-${i}`)]

/** The records that one reader sees, by offset. */
type View = Map<number, object>
type Json = { readonly offset: number; readonly receipt?: string }

/** Reads every accessor, so that the test covers a field that is added later. A position names its read too. */
function fieldsOf(record: ReceivedRecord<Uint8Array>): [number, object] {
  const accessors = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(record)))
  const fields = accessors.flatMap(([name, { get }]) => (get && name !== 'position' ? [[name, get.call(record)]] : []))
  const json = JSON.stringify({ ...record, ...Object.fromEntries(fields) }, function (name) {
    return this[name] instanceof Uint8Array ? Buffer.from(this[name]).toString('latin1') : this[name]
  })
  return [record.offset, JSON.parse(json)]
}

async function appendDrawn(broker: Broker, client: Client): Promise<void> {
  const random = seededRandom(testSeed())
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!
  const topic = client.topic(TOPIC, { value: text })
  const drawn = (name: string) => ({
    key: pick(null, pick(...KEYS), pick(...KEYS)),
    value: pick('', name, '{"a":1.0}', name.repeat(2_000)),
    headers: pick(undefined, { trace: name }, { '\ufeffä': Uint8Array.of(0, 255), empty: '' }),
    contentType: pick(undefined, 'application/json', 'image/png'),
  })
  await using compressing = connect(broker, { compression: 'zstd' })
  for (let batch = 0; batch < 12; batch++) {
    const createTime = pick(undefined, batch * 40 * DAY_MS)
    const records = Array.from({ length: pick(1, 5, 12) }, (_, i) => ({
      ...drawn(`value-${batch}-${i}`),
      createTime,
      id: pick(undefined, `id-${batch}-${i}`, `\ufeff订单-${batch}-${i}`),
      partOf: pick(undefined, { topic: TOPIC, id: pick('flow-a', 'flow-b') }),
    }))
    const erased = { key: 'erased', value: 'secret', id: `secret-${batch}`, createTime }
    await pick(topic, compressing.topic(TOPIC, { value: text })).appendMany([...records, ...pick([], [erased])])
  }
  await topic.appendMany(['erased', 'neighbour'].map(key => ({ key, value: 'paid', id: `id-${key}` })))
  await topic.append({ key: 'deleted', value: null as never, id: 'id-deleted' })
  await Promise.all(['erased', 'chat'].map(name => topic.stream(name).append('hello')))
  await topic.schedule({ ...drawn('later'), key: 'later', id: 'later', delayMs: 1 })
  await topic.schedule({ key: 'last', value: 'report', id: 'last', after: { topic: TOPIC, group: 'none', jobs: 1 } })
  await client.flows.finish({ topic: TOPIC, id: 'last' })
  for (const key of ['later', 'last']) await expect.poll(() => topic.latest(key)).toBeDefined()
  await topic.append({ key: 'end', value: 'end' })
}

/** Each reader ends at the record with the key `end`. */
async function viewsOf(broker: Broker, client: Client, group: string): Promise<Record<string, View>> {
  const topic = client.topic(TOPIC, { value: bytes })
  const end = (await topic.latest('end'))!.offset
  const read = async (options: { key?: string }) =>
    (await Array.fromAsync(topic.read({ from: 'earliest', streams: 'all', ...options }))).flatMap(({ records }) =>
      records.map(fieldsOf),
    )
  const get = async (path: string) =>
    (await (await fetch(`${broker.url}${PATH}/${path}`)).text())
      .split('\n')
      .flatMap((line): Json[] => (line.includes('"offset"') ? [JSON.parse(line)] : []))
  const viewOf = (records: readonly Json[]): View => new Map(records.map(({ receipt: _, ...all }) => [all.offset, all]))
  const ofKeys = async <T>(ask: (key: string) => Promise<T[]>) =>
    (await Promise.all([...KEYS, 'neighbour', 'deleted', 'later', 'last'].map(ask))).flat()

  const worker: View = new Map()
  const running = topic.consume({ group, order: 'partition' }).run(record => void worker.set(...fieldsOf(record)))
  await expect.poll(() => worker.has(end)).toBe(true)
  await running.stop()

  const taken: Json[] = []
  await client.groups.ensure(TOPIC, `${group}-take`, { order: 'none' })
  while (!taken.some(({ offset }) => offset === end)) {
    const response = await fetch(`${broker.url}${PATH}/groups/${group}-take/take?max=100`, { method: 'POST' })
    taken.push(...((await response.json()) as { records: Json[] }).records)
  }

  const kafka: View = new Map()
  const consumer = new Kafka({ brokers: [broker.kafka], logLevel: logLevel.NOTHING }).consumer({
    groupId: `${group}-kafka`,
    maxWaitTimeInMs: 100,
  })
  await using _ = { [Symbol.asyncDispose]: () => consumer.disconnect() }
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message: { offset, key, value, headers, timestamp, attributes } }) =>
      void kafka.set(Number(offset), { key, value, headers, timestamp, attributes }),
  })
  await expect.poll(() => kafka.has(end)).toBe(true)

  return {
    read: new Map(await read({})),
    readByKey: new Map(await ofKeys(key => read({ key }))),
    latest: new Map(await ofKeys(async key => [await topic.latest(key)].flatMap(one => (one ? [fieldsOf(one)] : [])))),
    worker,
    take: viewOf(taken.map(record => ({ ...record, fence: undefined }))),
    http: viewOf(await get('records?streams=all')),
    httpByKey: viewOf(await ofKeys(key => get(`records?key=${key}`))),
    httpLatest: viewOf(await ofKeys(key => get(`latest?key=${key}`))),
    kafka,
  }
}

test('every reader sees all fields of the records that an erasure and a compaction keep', async () => {
  await using broker = await startBroker({ kafka: true, topics: { [TOPIC]: { partitions: 1, keys: true } } })
  await using client = connect(broker)
  const topic = client.topic(TOPIC, { value: text })
  await appendDrawn(broker, client)
  const before = await viewsOf(broker, client, 'before')
  const records = [...before.read!] as [number, { key: string | null }][]
  const expectKept = async (group: string, isKept: (offset: number, key: string | null) => boolean) => {
    const kept = new Set(records.flatMap(([offset, { key }]) => (isKept(offset, key) ? offset : [])))
    for (const [reader, view] of Object.entries(await viewsOf(broker, client, group))) {
      const expected = [...before[reader]!].filter(([offset]) => kept.has(offset))
      expect(expected.length, reader).toBeGreaterThan(3)
      expect(new Map([...view].filter(([offset]) => before.read!.has(offset))), reader).toEqual(new Map(expected))
    }
  }
  const purge = async (key: string) => {
    await topic.erase(key, { now: true })
    await expect.poll(() => topic.erasure(key)).toMatchObject({ state: 'done' })
  }

  await purge('erased')
  await expectKept('purged', (_, key) => key !== 'erased')

  const newest = new Map(records.map(([offset, { key }]) => [key, offset]))
  const isKept = (offset: number, key: string | null) =>
    key === null || key === 'chat' || (key !== 'erased' && newest.get(key) === offset)
  await client.topics.alter(TOPIC, { keep: 'latest' })
  const left = 1 + records.filter(([offset, { key }]) => isKept(offset, key)).length
  const stored = async () =>
    (await Array.fromAsync(topic.read({ from: 'earliest', streams: 'all' }))).flatMap(({ records }) => [...records])
  await expect.poll(async () => (await stored()).length).toBeLessThanOrEqual(left)
  // Consumer groups read cached frames until a fold covers more offsets.
  await purge('unused')
  await expectKept('compacted', isKept)
})
