/// <reference lib="esnext.array" />
/** A key stays in one partition, and a condition that cannot guard its key is refused. */

import { type Broker, startBroker } from '@millrace/broker'
import {
  type Client,
  connect,
  defaultPartitioner,
  MillraceError,
  type Partitioner,
  type Topic,
  text,
} from '@millrace/client'
import { beforeAll, expect, test, vi } from 'vitest'
import { KeyReads } from '../../../packages/topics/src/features/keys/key-reads.ts'
import { Admission } from '../../../packages/topics/src/partition/admission.ts'
import { CoreReplica } from '../../../packages/topics/src/partition/core-replica.ts'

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

test('scheduled records keep their order while their partition refuses an append', async () => {
  const own = await topicOf('ordered', shifted)
  const { appendRefusal } = CoreReplica.prototype
  const refused = Promise.withResolvers<void>()
  using spy = vi.spyOn(CoreReplica.prototype, 'appendRefusal').mockImplementation(function (this: CoreReplica) {
    if (this.partition !== OTHER) return appendRefusal.call(this)
    spy.mockRestore()
    refused.resolve()
    return new MillraceError('LEADER_STARTING', 'not yet')
  })
  await own.schedule({ key: 'k', value: 'first', delayMs: 0 })
  await refused.promise
  await own.schedule({ key: 'k', value: 'second', delayMs: 0 })
  await expect
    .poll(async () => (await recordsOf(own)).map(({ value }) => value), { timeout: 10_000 })
    .toEqual(['first', 'second'])
})

const REFUSED = { code: 'EXPECTATION_FAILED', outcome: 'not_stored' }

test('a condition fails for a key that only another partition has, and holds there', async () => {
  const [plain, own] = [await topicOf('elsewhere'), await topicOf('elsewhere', shifted)]
  await own.append({ key: 'k', value: 'a', expect: { keyOffset: 'none' } })
  await plain.append({ value: 'takes offset 0', partition: OWN })
  for (const keyOffset of [0, 'none'] as const) {
    const record = { key: 'k', value: 'b', expect: { keyOffset } }
    const [refused, other] = [
      plain.append(record),
      plain.append({ ...record, key: `new ${keyOffset}`, partition: OWN }),
    ]
    await expect(refused).rejects.toMatchObject({ ...REFUSED, details: { partition: OTHER, actual: 0 } })
    await other
    await expect(client.appendAll([plain.record(record), own.record({ key: 'k', value: 'c' })])).rejects.toMatchObject(
      REFUSED,
    )
    const url = `${broker.url}/v1/topics/elsewhere/records?key=k&expect=${keyOffset}`
    expect((await fetch(url, { method: 'POST', body: 'b' })).status).toBe(412)
  }
  expect(await own.append({ key: 'k', value: 'b', expect: { keyOffset: 0 } })).toMatchObject({ offset: 1 })
})

test('a condition fails beyond the end, and after the result of an append to a deleted topic', async () => {
  const topic = await topicOf('replaced')
  const old = await topic.append({ key: 'k', value: 'a' })
  await expect(topic.append({ key: 'k', value: 'b', expect: { keyOffset: 1 } })).rejects.toMatchObject(REFUSED)
  await client.topics.delete(topic.name)
  await broker.advanceTime(1)
  const current = await (await topicOf(topic.name)).append({ key: 'k', value: 'new' })
  expect(current.offset).toBe(old.offset)
  const late = { key: 'k', value: 'b', expect: { after: old } }
  await expect(topic.append(late)).rejects.toMatchObject(REFUSED)
  await expect(
    client.appendAll([topic.record(late), topic.record({ value: 'c', partition: OTHER })]),
  ).rejects.toMatchObject(REFUSED)
  await topic.append({ key: 'k', value: 'b', expect: { after: current } })
})

test('a condition that another partition keeps from being checked fails alone', { tags: ['slow'] }, async () => {
  await topicOf('unanswered')
  await using patient = connect(broker, { attemptTimeoutMs: 30_000 })
  const topic = patient.topic('unanswered', { value: text })
  const after = await topic.append({ key: 'k', value: 'a' })
  using _spy = vi.spyOn(KeyReads.prototype, 'latest').mockRejectedValue(new MillraceError('NO_LEADER', 'down'))
  const unchecked = () => topic.append({ key: 'new', partition: OWN, value: 'b', expect: { keyOffset: 'none' } })
  const calls = [unchecked(), topic.append({ key: 'k', value: 'c', expect: { after } })]
  for (let i = 0; i < 15; i++) calls.push(unchecked(), topic.append({ key: 'k', value: 'd' }))
  const reason = { outcome: 'not_stored', message: expect.stringContaining('cannot ask the other partitions') }
  expect(await Promise.allSettled(calls)).toMatchObject(
    calls.map((_, i) => (i % 2 === 0 ? { reason } : { value: { offset: (i + 1) / 2 } })),
  )
})

test('an HTTP append that times out says why the attempt before was refused', async () => {
  await using hasty = await startBroker({ settings: { appendTimeoutMs: 2_000 } })
  await using admin = connect(hasty)
  await admin.topics.create('late')
  await admin.topic('late', { value: text }).append({ value: 'a' })
  using _spy = vi
    .spyOn(Admission.prototype, 'admit')
    .mockImplementationOnce(({ done }) => done.failed(new MillraceError('LEADER_STARTING', 'a sibling is down')))
    .mockImplementationOnce(() => {})
  const response = await fetch(`${hasty.url}/v1/topics/late/records`, { method: 'POST', body: 'b' })
  const error = { code: 'APPEND_TIMEOUT', outcome: 'unknown', message: expect.stringContaining('a sibling is down') }
  expect(await response.json()).toMatchObject({ error })
})

test('the newest record of a key in two partitions is the one that was confirmed last', async () => {
  const topic = await topicOf('ties')
  for (let round = 0; round < 500; round++) {
    for (const partition of [0, 1]) await topic.append({ key: 'k', value: 'a', partition })
    expect(await topic.latest('k')).toMatchObject({ partition: 1, offset: round })
  }
})

test.for([2, 7])(
  'the last record of a flow follows the partitioner in a new topic with %i partitions',
  async partitions => {
    const topic = await topicOf(`again-${partitions}`, (_, count) => count - 1)
    await topic.append({ key: 'k', value: 'old' })
    await using other = connect(broker)
    await other.topics.delete(topic.name)
    await other.topics.create(topic.name, { partitions, keys: true })
    await topic.schedule({ id: 'flow', key: 'k', value: 'last', after: { group: 'none', done: 0 } })
    await expect.poll(async () => (await recordsOf(topic)).map(({ partition }) => partition)).toEqual([partitions - 1])
  },
)
