// @module-tag slow
/** Results that count with their job, and appends that count together, against a broker in memory. */

import { type Broker, startBroker } from '@millrace/broker'
import {
  AppendManyError,
  bytes,
  type Client,
  connect,
  type GroupDelivery,
  processEach,
  type Topic,
  text,
} from '@millrace/client'
import { firstValueFrom, lastValueFrom, mergeMap, take } from 'rxjs'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { addPartitions } from '../keys/add-partitions.ts'

let broker: Broker
let client: Client
let jobs: Topic<string>
let paid: Topic<string>
let mails: Topic<string>

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 2 }, paid: { partitions: 3 }, mails: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  paid = client.topic('paid', { value: text })
  mails = client.topic('mails', { value: text })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

async function recordsOf<T>(topic: Topic<T>) {
  const found = []
  for await (const { records } of topic.read({ from: 'earliest' }))
    for (const { partition, offset, key, value } of records)
      found.push({ topic: topic.name, partition, offset, key, value })
  return found
}

const valuesOf = async (topic: Topic<string>): Promise<string[]> => (await recordsOf(topic)).map(({ value }) => value)
const numbered = (count: number) => Array.from({ length: count }, (_, i) => ({ key: `k${i % 7}`, value: String(i) }))
const byKey = (records: readonly { key: string | null; value: string }[]) =>
  Object.groupBy(
    records.map(({ key, value }) => ({ key, value })),
    ({ key }) => key!,
  )
const QUICK_RETRIES = { group: 'g', backoffMinMs: 1, backoffMaxMs: 1 }

describe('ack({ append })', () => {
  test.for([[null], [7]])('as a callback it ignores %j, which has no results', async ([passed]) => {
    await jobs.append({ value: 'job' })
    const delivery = Promise.withResolvers<unknown>()
    await using _ = jobs.consume({ group: 'g' }).run((_record, job) => delivery.resolve(job.ack(passed as never)))
    await expect(delivery.promise).resolves.toBeUndefined()
  })

  test.for([true, false])(
    'results come once and in order for each key, despite failures (awaited: %s)',
    async isAwaited => {
      const missing = client.topic('missing', { value: text })
      await jobs.appendMany(numbered(140))
      await using worker = jobs.consume({ ...QUICK_RETRIES, concurrency: 8 }).run(({ key, value }, delivery) => {
        const fault = delivery.attempt === 1 ? Number(value) % 20 : undefined
        const append = [
          paid.record({ key, value }),
          mails.record({ key, value: fault === 3 ? (undefined as never) : value }),
        ]
        const answer = delivery.ack({ append: fault === 9 ? [...append, missing.record({ value })] : append })
        return isAwaited ? answer : undefined
      })
      await expect
        .poll(async () => (await valuesOf(mails)).length + (await valuesOf(paid)).length, { timeout: 20_000 })
        .toBe(280)
      await worker.stop()
      for (const topic of [paid, mails]) expect(byKey(await recordsOf(topic))).toEqual(byKey(numbered(140)))
    },
  )

  test('observables and workers of several topics have it too', async () => {
    await Promise.all([jobs.append({ value: 'job' }), paid.append({ value: 'payment' })])
    const pass = (delivery: GroupDelivery<string>) =>
      delivery.ack({ append: [mails.record({ value: delivery.record.value })] })
    await lastValueFrom(jobs.consume({ group: 'observable' }).pipe(take(1), mergeMap(pass)))
    const each = processEach<string, string>(({ value }, _signal, delivery) =>
      delivery.ack({ append: [mails.record({ value: `each ${value}` })] }),
    )
    await firstValueFrom(jobs.consume({ group: 'each' }).pipe(each))
    await using _ = client.consume([jobs, paid], { group: 'several' }).run((_, delivery) => pass(delivery))
    await expect.poll(async () => (await valuesOf(mails)).sort()).toEqual(['each job', 'job', 'job', 'payment'])
    const observed = await firstValueFrom(jobs.observe({ from: 'earliest' }))
    expect(() => Reflect.apply(observed.ack, observed, [{ append: [] }])).toThrow('needs a consumer group')
  })

  test('an attempt whose record was taken away appends nothing', async () => {
    await jobs.append({ value: 'a' })
    const failures: unknown[] = []
    let runs = 0
    await using _ = jobs.consume({ group: 'g', onFailure: error => failures.push(error) }).run(async (_, delivery) => {
      const run = ++runs
      if (run === 1) await client.groups.seek('jobs', 'g', 'earliest')
      await delivery.ack({ append: [mails.record({ value: `run ${run}` })] })
    })
    await expect.poll(() => valuesOf(mails)).toEqual(['run 2'])
    expect(failures).toMatchObject([{ code: 'RECORD_TAKEN_BACK' }])
  })

  test('a topic that was created again costs one attempt, and added partitions are used', async () => {
    await using eager = connect(broker, { topicAgeMaxMs: 1 })
    for (const [own, change, codes] of [
      [
        client,
        () => eager.topics.delete('mails').then(() => eager.topics.create('mails', { partitions: 2 })),
        ['TOPIC_REPLACED'],
      ],
      [eager, () => addPartitions(client, 'mails', 3), []],
    ] as const) {
      const last = own.topic('mails', { value: text, partitioner: (_, partitions) => partitions - 1 })
      const failures: unknown[] = []
      const options = { ...QUICK_RETRIES, onFailure: (error: unknown) => failures.push(error) }
      await using _ = own
        .topic('jobs', { value: text })
        .consume(options)
        .run(({ value }, delivery) => delivery.ack({ append: [last.record({ key: 'k', value })] }))
      await jobs.append({ value: `before ${codes}` })
      await expect.poll(() => valuesOf(mails)).toContain(`before ${codes}`)
      const { partitions } = await change()
      const usedPartitions = async (): Promise<number[]> => {
        await jobs.append({ key: 'k', value: 'after' })
        await using reader = connect(broker)
        return (await recordsOf(reader.topic('mails', { value: text }))).map(({ partition }) => partition)
      }
      await expect.poll(usedPartitions).toContain(partitions.length - 1)
      expect(failures).toMatchObject(codes.map(code => ({ code })))
    }
  })

  test('many jobs with large results get through', async () => {
    const large = client.topic('paid', { value: bytes })
    const append = [0, 1].map(partition => large.record({ partition, value: new Uint8Array(1_000_000) }))
    await jobs.appendMany(Array(8).fill({ value: 'a' }))
    await using _ = jobs.consume({ group: 'g', concurrency: 8 }).run((_, delivery) => delivery.ack({ append }))
    const stored = async () =>
      (await client.topics.describe('paid')).partitions.map(({ highWatermark }) => highWatermark)
    await expect.poll(stored, { timeout: 20_000 }).toEqual([8, 8, 0])
  })
})

describe('appendAll', () => {
  test('says where each record is, and all can be read then', async () => {
    await paid.append({ key: 'k1', value: 'earlier' })
    const records = numbered(9).map((input, i) => ({ ...input, topic: [paid, mails, paid][i % 3]! }))
    const places = await client.appendAll(records.map(({ topic, ...input }) => topic.record(input)))
    const stored = [...(await recordsOf(paid)), ...(await recordsOf(mails))]
    const expected = places.map(({ topic, partition, offset }, i) => ({ ...records[i], topic, partition, offset }))
    expect(stored).toHaveLength(10)
    expect(stored).toEqual(expect.arrayContaining(expected))
    expect(await client.appendAll([])).toEqual([])
  })

  test('calls that overlap are each stored once', async () => {
    const places = await Promise.all(
      numbered(300).map(input => client.appendAll([paid.record(input), mails.record(input)])),
    )
    const stored = await valuesOf(mails)
    expect(places.map(([, mail]) => stored[mail!.offset])).toEqual(numbered(300).map(({ value }) => value))
    expect([stored.length, (await valuesOf(paid)).length]).toEqual([300, 300])
  })

  test('a record has the bytes of the moment when it was made', async () => {
    const value = Uint8Array.of(1)
    const raw = client.topic('mails', { value: bytes, key: bytes })
    const record = raw.record({ key: value, value, headers: { h: value } })
    const many = raw.appendMany([{ key: value, value, headers: { h: value } }], { atomic: true })
    value[0] = 2
    await Promise.all([many, client.appendAll([record, paid.record({ value: 'a' })])])
    const found = []
    for await (const { records } of raw.read({ from: 'earliest' }))
      for (const { key, value, headers } of records) found.push(key![0], value[0], headers[0]!.value[0])
    expect(found).toEqual(Array(6).fill(1))
  })

  test('conditions in the partition of the first record decide for all', async () => {
    await client.topics.create('accounts', { partitions: 2, keys: true })
    const accounts = client.topic('accounts', { value: text })
    const book = (value: string, after: { partition: number; offset: number } | undefined) =>
      client.appendAll([accounts.record({ key: 'a', value, expect: { after } }), mails.record({ value })])
    const [opened] = await book('opened', undefined)
    await book('paid', opened)
    const unmet = { code: 'EXPECTATION_FAILED', outcome: 'not_stored' }
    for (const after of [opened, undefined]) await expect(book('late', after)).rejects.toMatchObject(unmet)
    const atOffset = (partitionOffset: number) =>
      client.appendAll([mails.record({ value: 'x' }), mails.record({ value: 'y', expect: { partitionOffset } })])
    await expect(atOffset(1)).rejects.toMatchObject(unmet)
    await atOffset(2)
    const misplaced = [paid.record({ value: 'late' }), mails.record({ value: 'late', expect: { partitionOffset: 4 } })]
    await expect(client.appendAll(misplaced)).rejects.toThrow('not in the partition of the first one')
    expect(await Promise.all([accounts, mails, paid].map(valuesOf))).toEqual([
      ['opened', 'paid'],
      ['opened', 'paid', 'x', 'y'],
      [],
    ])
  })

  test('an unknown topic stores nothing, and one that was created again is followed', async () => {
    const both = (value: string) => client.appendAll([paid.record({ value }), mails.record({ value })])
    await using admin = connect(broker)
    await both('first')
    await admin.topics.delete('mails')
    await admin.topics.create('mails')
    await both('second')
    expect(await valuesOf(mails)).toEqual(['second'])
    await admin.topics.delete('mails')
    await expect(both('third')).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC', outcome: 'not_stored' })
    expect((await valuesOf(paid)).sort()).toEqual(['first', 'second'])
  })

  test.for(['id', 'delayMs'])('a record takes no %s', name => {
    expect(() => paid.record({ value: 'a', [name]: 1 })).toThrow(`record() takes no ${name}: `)
  })
})

describe('appendMany with atomic', () => {
  const atomic = { atomic: true }

  test('in one partition it is one batch above batchBytesMax, in order with other appends, and may have ids', async () => {
    await using small = connect(broker, { batchBytesMax: 300 })
    const own = small.topic('mails', { value: text })
    const inputs = numbered(100).map(input => ({ ...input, id: input.value }))
    const [, places] = await Promise.all([
      own.append({ value: 'a' }),
      own.appendMany(inputs, atomic),
      own.append({ value: 'z' }),
    ])
    expect(places.map(({ offset }) => offset)).toEqual(inputs.map((_, i) => i + 1))
    const batches: number[] = []
    for await (const { records } of own.read({ from: 'earliest', batchBytesMax: 1 })) batches.push(records.length)
    expect(batches).toEqual([1, 100, 1])
    expect(await own.appendMany(inputs, atomic)).toEqual(places.map(place => ({ ...place, duplicate: true })))
  })

  test('over several partitions it stores all, or none where one is wrong', async () => {
    for (const wrong of [
      { value: 'x', partition: 3 },
      { value: undefined as never },
      { key: 'k', value: 'x', id: 'a' },
    ]) {
      const error = await paid.appendMany([...numbered(9), wrong], atomic).catch((error: unknown) => error)
      expect(error).toBeInstanceOf(AppendManyError)
      expect(error).toMatchObject({ outcome: 'not_stored', details: { notStored: 10 } })
    }
    const places = await paid.appendMany(numbered(9), atomic)
    expect(new Set(places.map(({ partition }) => partition)).size).toBeGreaterThan(1)
    expect(byKey(await recordsOf(paid))).toEqual(byKey(numbered(9)))
  })

  test('a caller that gives up before it is sent has stored nothing', async () => {
    const abort = new AbortController()
    const call = mails.appendMany(numbered(3), { ...atomic, signal: abort.signal })
    abort.abort()
    await expect(call).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
    await mails.append({ value: 'later' })
    expect(await valuesOf(mails)).toEqual(['later'])
  })
})
