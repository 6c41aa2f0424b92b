/** Records for later and records with ids, through a broker in this process. */

import { type Broker, startBroker } from '@millrace/broker'
import {
  bytes,
  type Client,
  connect,
  type ReceivedRecord,
  type ScheduledRecord,
  type Topic,
  text,
} from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { temporaryFolder } from '../../../packages/testkit/src/temporary-folder.ts'
import { addPartitions } from '../keys/add-partitions.ts'

let broker: Broker
let client: Client

beforeAll(async () => {
  broker = await startBroker({
    topics: { jobs: { partitions: 3 }, ids: { partitions: 3 }, waiting: { partitions: 3 } },
  })
  client = connect(broker)
})

afterAll(async () => {
  await client.close()
  await broker.close()
})

async function firstOf(topic: Topic<string>, count: number): Promise<ReceivedRecord<string>[]> {
  const records: ReceivedRecord<string>[] = []
  for await (const batch of topic.read({ from: 'earliest', live: true })) {
    records.push(...batch.records)
    if (records.length >= count) break
  }
  return records
}

describe('schedule', () => {
  test('takes more different cron expressions at once than it puts into a batch', { tags: ['slow'] }, async () => {
    await client.topics.create('crons', { partitions: 1 })
    const crons = client.topic('crons', { value: text })
    const cronOf = (i: number): string => `${i % 60} ${Math.floor(i / 60)} 1 1 *`
    await Promise.all(
      Array.from({ length: 150 }, (_, i) => crons.schedule({ id: `${i}`, value: 'a', cron: cronOf(i) })),
    )
  })

  test.each([
    ['0 10 * * ?', /T10:00:00/],
    ['0 15 10 ? * FRI#3', /^Fri.*T10:15:00/],
    ['0 15 10 ? * FRIL *', /^Fri.*T10:15:00/],
    ['0 15 10 ? * 0', /^Sun.*T10:15:00/],
    ['0 15 10 * * 1', /^Mon.*T10:15:00/],
    ['0 15 10 L * ?', /-(28|29|30|31)T10:15:00/],
    ['@weekly', /^Sun.*T00:00:00/],
  ])('takes the expression %s', async (cron, expected) => {
    await client.topics.ensure('forms', { partitions: 1 })
    const due = new Date((await client.topic('forms', { value: text }).schedule({ id: cron, value: 'x', cron })).due)
    expect(due.toUTCString() + due.toISOString()).toMatch(expected)
  })

  test('a page of waiting records ends early where their keys are long', async () => {
    await client.topics.create('keys', { partitions: 1 })
    const keys = client.topic('keys', { value: text })
    for (let i = 0; i < 24; i++) await keys.schedule({ key: `${i}`.padEnd(60_000), value: 'a', delayMs: 3_600_000 })
    const page = async (query: string) =>
      (await (await fetch(`${broker.url}/v1/topics/keys/schedules${query}`)).json()) as {
        readonly schedules: readonly object[]
        readonly next?: string
      }
    const first = await page('')
    expect(first.schedules.length).toBeLessThan(24)
    expect((await page(`?after=${first.next}`)).schedules).toHaveLength(24 - first.schedules.length)
  })

  test('lists what is due next first, across partitions and pages', async () => {
    await client.topics.create('next', { partitions: 3 })
    const topic = client.topic('next', { value: text })
    const beginMs = Date.now() + 3_600_000
    // Some are due together, and one partition has most of the first ones.
    const minutes = Array.from({ length: 60 }, (_, i) => (i * 7) % 20)
    await Promise.all(
      minutes.map((minute, i) =>
        topic.schedule({ id: `${i}`, key: minute < 8 ? 'k' : `k-${i}`, value: '', at: beginMs + minute * 60_000 }),
      ),
    )
    const listed: { readonly id: string; readonly due: number }[] = []
    for (let query = ''; ; ) {
      const response = await fetch(`${broker.url}/v1/topics/next/schedules?order=due&max=7${query}`)
      const { schedules, next } = (await response.json()) as { schedules: typeof listed; next?: string }
      listed.push(...schedules)
      if (next === undefined) break
      query = `&after=${next}`
    }
    expect(listed.map(({ due }) => (due - beginMs) / 60_000)).toEqual(minutes.toSorted((a, b) => a - b))
    expect(new Set(listed.map(({ id }) => id)).size).toBe(60)
  })

  test('appends a record after its delay, which says when it was due', async () => {
    const jobs = client.topic('jobs', { value: text })
    const began = Date.now()
    const { id, due } = await jobs.schedule({ key: 'k', value: 'later', delayMs: 100 })
    expect(id).toMatch(/^[0-9a-f-]{36}$/)
    expect(due).toBeGreaterThanOrEqual(began + 100)
    const [record] = await firstOf(jobs, 1)
    expect(record).toMatchObject({ key: 'k', value: 'later', scheduledFor: due })
    expect(record!.timestamp).toBeGreaterThanOrEqual(due)
  })

  test('replaces, lists and cancels what waits', async () => {
    const waiting = client.topic('waiting', { value: text })
    const at = new Date(Date.now() + 3_600_000)
    await waiting.schedule({ id: 'reminder', key: 'c-1', value: 'old', at })
    await waiting.schedule({ id: 'reminder', key: 'c-1', value: 'new', delayMs: 7_200_000 })
    await waiting.schedule({ id: 'report', value: 'all', cron: '0 3 * * *', timeZone: 'Europe/Berlin' })
    await waiting.schedule({ id: 'tick', value: 'tick', everyMs: 30_000 })
    const listed: ScheduledRecord[] = []
    for await (const record of waiting.schedules.list()) listed.push(record)
    expect(listed.map(({ id }) => id).sort()).toEqual(['reminder', 'report', 'tick'])
    expect(listed.find(({ id }) => id === 'report')).toMatchObject({
      key: null,
      cron: '0 3 * * *',
      timeZone: 'Europe/Berlin',
    })
    expect(listed.find(({ id }) => id === 'reminder')?.due).toBeGreaterThan(at.getTime())
    expect(await waiting.schedules.cancel({ id: 'reminder', key: 'c-1' })).toBe(true)
    expect(await waiting.schedules.cancel({ id: 'reminder', key: 'c-1' })).toBe(false)
    expect(await waiting.schedules.cancel({ id: 'report', key: 'c-1' })).toBe(false)
    expect(await waiting.schedules.cancel({ id: 'report' })).toBe(true)
  })

  test('cancels under the key that was given, whatever its array is used for next', async () => {
    const waiting = client.topic('waiting', { value: text, key: bytes })
    const key = new Uint8Array([1, 2])
    await waiting.schedule({ id: 'binary', key, value: 'x', delayMs: 3_600_000 })
    const cancelled = waiting.schedules.cancel({ id: 'binary', key })
    key.fill(0)
    expect(await cancelled).toBe(true)
  })

  test.each([
    [{ value: 'x' }, 'schedule() takes one of delayMs, at, cron and everyMs, not nothing'],
    [{ value: 'x', delayMs: 5, at: 7 }, 'schedule() takes one of delayMs, at, cron and everyMs, not delayMs and at'],
    [{ value: 'x', cron: 'nonsense' }, 'cron "nonsense"'],
    [{ value: 'x', cron: '0 10 * * ? *' }, 'For a rule of EventBridge, leave out the year'],
    [{ value: 'x', cron: '0 18 ? * 2-6 *' }, 'For a rule of EventBridge, leave out the year'],
    [{ value: 'x', cron: 'cron(0 10 * * ? *)' }, "EventBridge's form"],
    [{ value: 'x', cron: '? 10 * * *' }, '? stands only for the day'],
    [{ value: 'x', cron: '0 15 10 ? * 2-6' }, 'write days of the week as SUN to SAT'],
    [{ value: 'x', cron: '0 15 10 ? * 6#3 *' }, 'write days of the week as SUN to SAT'],
    [{ value: 'x', cron: '0 15 10 ? * 6L' }, 'write days of the week as SUN to SAT'],
    [{ value: 'x', cron: '0 0 31 2 *' }, 'there is no such time'],
    [{ value: 'x', cron: '* * * * *', timeZone: 'Mars/Base' }, 'Mars/Base'],
    [{ value: 'x', everyMs: 10 }, 'everyMs: 10 is no whole number from 1000'],
    [{ value: 'x', id: '', delayMs: 5 }, 'id'],
    [{ value: 'x', at: Date.now() + 4e11 }, 'within 10 years'],
  ])('refuses %j and says why', async (input, why) => {
    const refusal = await client
      .topic('jobs', { value: text })
      .schedule({ id: 'x', ...input })
      .catch(error => error)
    expect(refusal).toBeInstanceOf(MillraceError)
    expect(refusal).toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not_stored' })
    expect((refusal as MillraceError).message).toContain(why)
  })

  test('fails only the invalid calls of a batch, each with its own reason', async () => {
    await client.topics.create('mixed', { partitions: 1 })
    const mixed = client.topic('mixed', { value: text })
    const calls = {
      daily: { cron: '0 9 * * *' },
      cron: { cron: 'nonsense' },
      zone: { cron: '0 9 * * *', timeZone: 'Mars/Base' },
      soon: { delayMs: 60_000 },
      far: { at: Date.now() + 4e11 },
      cronAgain: { cron: 'nonsense' },
      limited: { everyMs: 60_000, times: 2 },
    }
    const outcomes = await Promise.all(
      Object.entries(calls).map(([id, when]) => mixed.schedule({ id, value: id, ...when }).catch(error => error)),
    )
    const refusal = (why: string) => ({
      code: 'INVALID_ARGUMENT',
      outcome: 'not_stored',
      message: expect.stringContaining(why),
    })
    expect(outcomes).toMatchObject([
      { id: 'daily' },
      refusal('nonsense'),
      refusal('Mars/Base'),
      { id: 'soon' },
      refusal('within 10 years'),
      refusal('nonsense'),
      { id: 'limited' },
    ])
    const listed = await Array.fromAsync(mixed.schedules.list())
    expect(listed.map(({ id }) => id).sort()).toEqual(['daily', 'limited', 'soon'])
    expect(outcomes[3].due).toBe(listed.find(({ id }) => id === 'soon')!.due)
  })

  test('keeps the valid calls of several batches that have many invalid ones', async () => {
    await client.topics.create('many', { partitions: 1 })
    const many = client.topic('many', { value: text })
    const isValid = Array.from({ length: 1_200 }, (_, i) => i % 2 === 0)
    const value = 'x'.repeat(500)
    const calls = isValid.map((valid, i) => many.schedule({ value, at: Date.now() + (valid ? 1e6 : 4e11) + i }))
    expect((await Promise.allSettled(calls)).map(({ status }) => status === 'fulfilled')).toEqual(isValid)
    expect(await Array.fromAsync(many.schedules.list())).toHaveLength(600)
  })
})

describe('an id', () => {
  test('stores a record once, beside others that are new', async () => {
    const ids = client.topic('ids', { value: text })
    const first = await ids.append({ id: 'payment-7', key: 'c', value: 'one' })
    expect(first.duplicate).toBeUndefined()
    expect(await ids.append({ id: 'payment-7', key: 'c', value: 'two' })).toEqual({ ...first, duplicate: true })
    expect(await ids.append({ id: 'payment-7', key: 'd', value: 'other key' })).not.toHaveProperty('duplicate')
    const [known, added, plain, twice] = await ids.appendMany([
      { id: 'payment-7', key: 'c', value: 'three' },
      { id: 'payment-8', key: 'c', value: 'four' },
      { key: 'c', value: 'five' },
      { id: 'payment-8', key: 'c', value: 'six' },
    ])
    expect(known).toEqual({ ...first, duplicate: true })
    expect(plain!.offset).toBe(added!.offset + 1)
    expect(twice).toEqual({ ...added, duplicate: true })
    const records: ReceivedRecord<string>[] = []
    for await (const batch of ids.read({ from: 'earliest' })) records.push(...batch.records)
    expect(records.map(({ value }) => value).sort()).toEqual(['five', 'four', 'one', 'other key'])
  })
})

test('an id is known after more partitions were added, to programs that know of them and to others', async () => {
  await client.topics.create('payments', { partitions: 1 })
  const before = client.topic('payments', { value: text })
  const record = (n: number) => ({ id: `payment-${n}`, key: `order-${n}`, value: 'paid' })
  const numbers = Array.from({ length: 12 }, (_, n) => n)
  const stored = await before.appendMany(numbers.slice(0, 6).map(record))
  await addPartitions(client, 'payments', 5)
  await using newer = connect(broker)
  const after = newer.topic('payments', { value: text })
  const all = await after.appendMany(numbers.map(record))
  expect(all.slice(0, 6)).toEqual(stored.map(place => ({ ...place, duplicate: true })))
  expect(new Set(all.map(({ partition }) => partition)).size).toBeGreaterThan(1)
  for (const { duplicate } of all.slice(6)) expect(duplicate).toBeUndefined()
  expect(await before.appendMany(numbers.map(record))).toEqual(all.map(place => ({ ...place, duplicate: true })))
})

test('what waits, and which ids are known, survives a restart of the broker', { tags: ['slow'] }, async () => {
  using folder = temporaryFolder('later')
  const options = { dataDir: folder.path, topics: { jobs: { partitions: 1 } } }
  const first = await startBroker(options)
  const before = connect(first)
  const { due } = await before
    .topic('jobs', { value: text })
    .schedule({ id: 'a', key: 'k', value: 'later', delayMs: 1_500 })
  const stored = await before.topic('jobs', { value: text }).append({ id: 'b', value: 'once' })
  await before.close()
  await first.close()
  await using second = await startBroker(options)
  await using after = connect(second)
  const jobs = after.topic('jobs', { value: text })
  expect(await jobs.append({ id: 'b', value: 'twice' })).toEqual({ ...stored, duplicate: true })
  const records = await firstOf(jobs, 2)
  expect(records.map(({ value, scheduledFor }) => [value, scheduledFor])).toEqual([
    ['once', undefined],
    ['later', due],
  ])
})

test('the clock of a broker in memory can be put forward, and repeated records come as often as they would have', async () => {
  await using own = await startBroker({ topics: { reports: { partitions: 2 } } })
  await using reader = connect(own)
  const reports = reader.topic('reports', { value: text })
  await reports.schedule({ id: 'nightly', value: 'report', cron: '0 3 * * *', timeZone: 'Europe/Berlin' })
  await reports.schedule({ key: 'c-1', value: 'reminder', delayMs: 50 * 3_600_000 })
  const { due } = await reports.schedule({ key: 'c-2', value: 'too far', delayMs: 80 * 3_600_000 })
  await own.advanceTime(72 * 3_600_000)
  const records: ReceivedRecord<string>[] = []
  for await (const batch of reports.read({ from: 'earliest' })) records.push(...batch.records)
  expect(records.map(({ value }) => value).sort()).toEqual(['reminder', 'report', 'report', 'report'])
  for (const { scheduledFor, timestamp } of records) expect(timestamp - scheduledFor!).toBeLessThan(5_000)
  expect(new Set(records.map(({ scheduledFor }) => scheduledFor)).size).toBe(4)
  expect((await reports.schedules.list().next()).value?.due).toBeLessThanOrEqual(due)
})
