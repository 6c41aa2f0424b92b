// @module-tag slow
/** Repeated records that end or are skipped, the longest wait of a debounce, and cancelling by a prefix. */

import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type ScheduledRecord, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { temporaryFolder } from '../../../packages/testkit/src/temporary-folder.ts'
import { addPartitions } from '../keys/add-partitions.ts'

const HOUR_MS = 3_600_000
const hourly = { id: 'report', value: 'report', everyMs: HOUR_MS }

let broker: Broker
let client: Client
let jobs: Topic<string>

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 2 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
})

afterEach(async () => {
  await client.close()
  await broker.close()
})

async function came(topic = jobs): Promise<readonly string[]> {
  const values: string[] = []
  for await (const { records } of topic.read({ from: 'earliest' })) values.push(...records.map(({ value }) => value!))
  return values
}

async function listed(topic = jobs): Promise<readonly ScheduledRecord[]> {
  const found: ScheduledRecord[] = []
  for await (const record of topic.schedules.list()) found.push(record)
  return found
}

async function http(method: string, path: string, body?: string): Promise<Record<string, unknown>> {
  const response = await fetch(`${broker.url}/v1/topics/jobs/${path}`, { method, ...(body !== undefined && { body }) })
  return (await response.json()) as Record<string, unknown>
}

describe('times', () => {
  test('counts on when the record is scheduled again, also after its last time', async () => {
    for (const timesLeft of [3, 1]) {
      await jobs.schedule({ ...hourly, times: 3 })
      expect(await listed()).toMatchObject([{ times: 3, timesLeft }])
      await broker.advanceTime(2 * HOUR_MS)
    }
    expect(await jobs.schedule({ ...hourly, times: 3 })).toEqual({ id: 'report', due: Number.POSITIVE_INFINITY })
    await broker.advanceTime(10 * HOUR_MS)
    expect(await came()).toHaveLength(3)
    expect(await listed()).toMatchObject([{ timesLeft: 0, due: Number.POSITIVE_INFINITY }])
    expect(await http('GET', 'schedules?order=due')).toMatchObject({ schedules: [{ timesLeft: 0, due: null }] })
  })

  test('may be raised and lowered, and starts again after a cancellation or with another repetition', async () => {
    const total = async (input: { readonly times: number; readonly everyMs?: number }, hours = 10): Promise<number> => {
      await jobs.schedule({ ...hourly, ...input })
      await broker.advanceTime(hours * HOUR_MS)
      return (await came()).length
    }
    expect(await total({ times: 1 })).toBe(1)
    expect(await total({ times: 5 }, 1.5)).toBe(2)
    expect(await total({ times: 2 })).toBe(2)
    await jobs.schedules.cancel({ id: 'report' })
    expect(await total({ times: 2 })).toBe(4)
    expect(await total({ times: 2, everyMs: 2 * HOUR_MS })).toBe(6)
  })

  test('is forgotten when `until` is over', async () => {
    await jobs.schedule({ id: 'named', value: 'named', cron: '0 * * * *', times: 1, until: Date.now() + 5 * HOUR_MS })
    await broker.advanceTime(4 * HOUR_MS)
    expect(await listed()).toMatchObject([{ id: 'named' }])
    await broker.advanceTime(2 * HOUR_MS)
    expect([await listed(), await came()]).toEqual([[], ['named']])
  })

  test('survives a restart of the broker', async () => {
    using folder = temporaryFolder('times')
    const once = { id: 'once', value: 'once', everyMs: 1_000, times: 1 }
    for (const isFirst of [true, false]) {
      await using own = await startBroker({ dataDir: folder.path, topics: { jobs: { partitions: 1 } } })
      await using program = connect(own)
      const topic = program.topic('jobs', { value: text })
      expect(Number.isFinite((await topic.schedule(once)).due)).toBe(isFirst)
      await expect.poll(() => came(topic), { timeout: 20_000 }).toEqual(['once'])
    }
  })
})

describe('until', () => {
  test('includes a time that is equal to it, and may be over already', async () => {
    const { due } = await jobs.schedule(hourly)
    const input = { ...hourly, until: new Date(due + HOUR_MS) }
    await jobs.schedule(input)
    expect(await listed()).toMatchObject([{ due, until: due + HOUR_MS }])
    await broker.advanceTime(5 * HOUR_MS)
    expect((await jobs.schedule(input)).due).toBe(Number.POSITIVE_INFINITY)
    expect((await jobs.schedule({ id: 'cron', value: 'cron', cron: '* * * * *', until: 5 })).due).toBe(
      Number.POSITIVE_INFINITY,
    )
    await broker.advanceTime(5 * HOUR_MS)
    expect([await listed(), await came()]).toEqual([[], ['report', 'report']])
  })

  test('ends a record whose next time is after it', async () => {
    const { due } = await jobs.schedule(hourly)
    await jobs.schedule({ ...hourly, until: due - 1 })
    expect(await listed()).toEqual([])
  })
})

describe('overlap', () => {
  /** Takes the next record for the group, and settles it. */
  async function handle(as: 'ack' | 'park'): Promise<void> {
    const { records } = (await http('POST', 'groups/reports/take?waitMs=20s')) as { records: { receipt: string }[] }
    const settled = await http('POST', 'groups/reports/settle', JSON.stringify({ [as]: [records[0]!.receipt] }))
    expect(settled).toMatchObject({ settled: 1 })
  }

  test.each([
    ['where it waits', 2],
    ['in the new partition of its key', 7],
  ])('skips times until the last record is done or parked %s', async (_, partitions) => {
    const input = { ...hourly, key: 'c-1', times: 3, overlap: { group: 'reports' } }
    await jobs.schedule(input)
    const { partition: home } = await client.topic('jobs', { value: text }).append({ key: 'c-1', value: 'first' })
    await addPartitions(client, 'jobs', partitions)
    await handle('ack')
    await broker.advanceTime(3 * HOUR_MS)
    await jobs.schedule(input)
    await broker.advanceTime(HOUR_MS)
    expect(await listed()).toMatchObject([{ overlap: { group: 'reports' }, skipped: 3, timesLeft: 2 }])
    await handle('ack')
    await broker.advanceTime(2 * HOUR_MS)
    expect(await listed()).toMatchObject([{ skipped: 1, timesLeft: 1 }])
    await handle('park')
    await broker.advanceTime(HOUR_MS)
    const places: number[] = []
    await using reader = connect(broker)
    for await (const { records } of reader.topic('jobs', { value: text }).read({ from: 'earliest' }))
      for (const { value, partition } of records) if (value === 'report') places.push(partition)
    expect(places.map(place => place === home)).toEqual(Array(3).fill(partitions === 2))
  })

  test.each([2, 7])(
    'skips no time for an acknowledgement that is not committed yet (%i partitions)',
    async partitions => {
      await jobs.schedule({ ...hourly, key: 'c-1', everyMs: 1_000, times: 4, overlap: { group: 'reports' } })
      await addPartitions(client, 'jobs', partitions)
      const times: number[] = []
      await jobs.consume({ group: 'reports' }).run(({ scheduledFor }) => void times.push(scheduledFor!)).ready
      // The leader would keep the acknowledgement beyond the next time. A slow machine may miss a time, but not each of them.
      await expect.poll(() => times.length, { timeout: 20_000 }).toBe(4)
      expect(times.slice(1).map((time, at) => time - times[at]!)).toContain(1_000)
    },
  )

  test('waits for a group that does not exist yet', async () => {
    await jobs.schedule({ ...hourly, overlap: { group: 'reports' } })
    await broker.advanceTime(3 * HOUR_MS)
    expect(await came()).toHaveLength(1)
    await handle('ack')
    await broker.advanceTime(HOUR_MS)
    expect(await came()).toHaveLength(2)
  })
})

test('atLatest of the first call holds for those that replace the record, until it has come', async () => {
  const change = (value: string, atLatest?: number) =>
    jobs.schedule({ id: 'index', value, delayMs: 2 * HOUR_MS, atLatest })
  const latestDue = (await change('first', 3 * HOUR_MS)).due + HOUR_MS
  await broker.advanceTime(1.5 * HOUR_MS)
  expect([(await change('second', 3 * HOUR_MS)).due, (await change('third')).due]).toEqual([latestDue, latestDue])
  expect(await listed()).toMatchObject([{ due: latestDue, latestDue }])
  await broker.advanceTime(1.5 * HOUR_MS)
  expect(await came()).toEqual(['third'])
  expect((await change('next', 3 * HOUR_MS)).due).toBeGreaterThanOrEqual(latestDue + 2 * HOUR_MS)
})

describe('cancelAll', () => {
  test('cancels in several portions and partitions, also what was not awaited, and nothing else', async () => {
    const many = Array.from({ length: 5_000 }, (_, i) =>
      jobs.schedule({ id: `${i % 100 === 0 ? 'kept' : 'import'}/${i}`, key: `${i}`, value: 'x', delayMs: HOUR_MS }),
    )
    many.push(jobs.schedule({ ...hourly, id: 'import/tick' }), jobs.schedule({ ...hourly, id: 'an import/', times: 1 }))
    expect(await jobs.schedules.cancelAll({ prefix: 'import/' })).toBe(4_951)
    expect(await jobs.schedules.cancelAll({ prefix: 'import/' })).toBe(0)
    await Promise.all(many)
    await broker.advanceTime(2 * HOUR_MS)
    expect(await came()).toHaveLength(51)
  })

  test('refuses an empty prefix', async () => {
    await expect(jobs.schedules.cancelAll({ prefix: '' })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(JSON.stringify(await http('DELETE', 'schedules'))).toContain('prefix')
  })
})

test('HTTP takes the rules, lists them, and cancels by a prefix', async () => {
  await http('POST', 'records?id=a1&everyMs=1h&times=4&until=2999-01-01&overlap=reports', 'x')
  const { records } = await http('POST', 'records?id=a2&delayMs=5h&atLatest=2h', 'x')
  const [{ due }] = records as [{ due: number }]
  expect(await http('POST', 'records?id=a3&everyMs=1h&until=5', 'x')).toEqual({ records: [{ id: 'a3', due: null }] })
  expect((await http('GET', 'schedules?order=due')).schedules).toMatchObject([
    { id: 'a1', times: 4, timesLeft: 4, until: Date.UTC(2999, 0), overlap: { group: 'reports' }, skipped: 0 },
    { id: 'a2', due, latestDue: due },
  ])
  for (const query of [
    'times=2',
    'delayMs=5&times=2',
    'id=b&everyMs=1h&atLatest=1h',
    'id=b&everyMs=1h&times=0',
    'id=b&everyMs=1h&overlap=',
  ])
    expect(JSON.stringify(await http('POST', `records?${query}`, 'x')), query).toContain('INVALID_')
  expect(await http('DELETE', 'schedules?prefix=a')).toEqual({ cancelled: 2 })
})

test.each([
  [{ delayMs: 5, times: 2 }, 'require cron or everyMs'],
  [{ everyMs: HOUR_MS, atLatest: 5 }, 'atLatest: requires delayMs or at'],
  [{ delayMs: 5, atLatest: Date.now() }, 'is no number from 0 to'],
  [{ everyMs: HOUR_MS, times: 0 }, 'times: 0 is no whole number from 1'],
  [{ everyMs: HOUR_MS, until: new Date('soon') }, 'until: NaN'],
  [{ everyMs: HOUR_MS, overlap: 'reports' as never }, "as in { group: 'reports' }"],
])('schedule refuses %j and says why', async (input, why) => {
  await expect(jobs.schedule({ id: 'x', value: 'x', ...input })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining(why),
  })
})

test('a recurring record without an id is refused, so that no start adds a schedule', async () => {
  const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('needs a fixed id') }
  await expect(jobs.schedule({ key: 'ann', value: 'x', cron: '0 9 * * *' })).rejects.toMatchObject(refusal)
  await expect(jobs.schedule({ id: undefined, value: 'x', everyMs: HOUR_MS, times: 2 })).rejects.toMatchObject(refusal)
  for (const query of ['cron=@daily', 'everyMs=1h&key=ann', 'everyMs=1h&times=2'])
    expect(JSON.stringify(await http('POST', `records?${query}`, 'x')), query).toContain('needs a fixed id')
  expect(await listed()).toEqual([])
})
