// @module-tag slow
/** A parked job blocks its key until an operator ends that, and a seek ends no job that it was not meant to skip. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, describe, expect, type MockInstance, test, vi } from 'vitest'
import { growJobs } from '../keys/add-partitions.ts'
import { callGroup } from './group-http.ts'

const DAY_MS = 86_400_000

let broker: Broker
let client: Client
let jobs: Topic<string>
/** The values at which handlers fail. */
let failing: Set<string>
let done: string[]
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 }, failed: {} } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  failing = new Set(['ann 1'])
  done = []
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

const append = (...values: string[]) => jobs.appendMany(values.map(value => ({ key: value.split(' ')[0]!, value })))
const http = (method: string, path: string, body?: object) => callGroup(broker, method, path, body)
const idle = () => broker.idle('jobs', 'g')
const stateAt = async (offset: number) => (await client.groups.find('jobs', 'g', { partition: 0, offset })).state

async function work(options: object = {}) {
  const worker = jobs
    .consume({ group: 'g', attemptsMax: 1, logFailures: false, ...options })
    .run(({ value }, delivery) => {
      if (value.endsWith('later')) return delivery.release({ delayMs: 30 * DAY_MS })
      if (failing.has(value)) throw new Error('the database is away')
      return void done.push(value)
    })
  await worker.ready
  return worker
}

async function grow() {
  client = await growJobs(broker, client, 4)
  jobs = client.topic('jobs', { value: text })
}

test('a key waits behind its parked job, which every view shows, until a retry', async () => {
  await work()
  const [, second] = await append('ann 1', 'ann 2', 'bob 1', 'ann 3')
  await idle()
  expect(done).toEqual(['bob 1'])
  expect((await client.groups.describe('jobs', 'g')).partitions[0]).toMatchObject({ parked: 1, parkedKeys: 1 })
  expect(await http('GET', 'keys')).toMatchObject({
    keys: [{ key: 'ann', reason: 'retry', parked: true, records: 2, offset: 0 }],
  })
  expect(await client.groups.find('jobs', 'g', second!)).toMatchObject({ state: 'ahead', behindParked: 0 })
  await expect(client.groups.wait('jobs', 'g', second!, { timeoutMs: 1_000 })).rejects.toThrow(/behind the parked job/)
  failing.clear()
  expect(await client.groups.retry('jobs', 'g')).toBe(1)
  await idle()
  expect(done).toEqual(['bob 1', 'ann 1', 'ann 2', 'ann 3'])
})

test.for<[string, () => Promise<unknown>]>([
  ['a drop', () => client.groups.drop('jobs', 'g')],
  ['a cancel', () => client.groups.cancel('jobs', 'g', { partition: 0, offset: 0 })],
  ['passParked', () => client.groups.alter('jobs', 'g', { passParked: true })],
])('%s lets a partition go on', async ([, free]) => {
  await work({ order: 'partition' })
  await append('ann 1', 'bob 1')
  await idle()
  expect(done).toEqual([])
  await free()
  await expect.poll(() => done).toEqual(['bob 1'])
})

test('a key goes on if its dead letter drops the job, and not otherwise', async () => {
  await work({ deadLetters: { topic: 'failed' } })
  await append('ann 1', 'ann 2')
  await idle()
  expect(done).toEqual([])
  await client.groups.alter('jobs', 'g', { deadLetters: { topic: 'failed', drop: true } })
  failing.add('bob 1')
  await append('bob 1', 'bob 2')
  await idle()
  expect(done).toEqual(['bob 2'])
})

test('with passParked, a retry says that later jobs may have run', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  await work({ passParked: true })
  await append('ann 1', 'ann 2')
  await idle()
  failing.clear()
  await client.groups.retry('jobs', 'g')
  await idle()
  expect(done).toEqual(['ann 2', 'ann 1'])
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/later jobs pass 1 retried record/), 'MillraceWarning')
})

test('a job waits in an added partition for the parked one of its key', async () => {
  const keys = ['a', 'b', 'c', 'd']
  failing = new Set(keys.map(key => `${key} 1`))
  await work()
  await append(...failing)
  await idle()
  await grow()
  await work()
  const placed = await append(...keys.map(key => `${key} 2`))
  expect(placed.some(({ partition }) => partition > 0)).toBe(true)
  await idle()
  expect(done).toEqual([])
  failing.clear()
  await client.groups.retry('jobs', 'g')
  await expect.poll(() => done).toHaveLength(8)
  for (const key of keys) expect(done.filter(value => value.startsWith(key))).toEqual([`${key} 1`, `${key} 2`])
})

test.for(['before', 'after'])(
  'a key passes a job that its flow counts as failed, scheduled %s the parking',
  async when => {
    const partOf = { topic: 'failed', id: 'import' }
    const after = { topic: 'jobs', group: 'g', jobs: 3 }
    const schedule = () =>
      client.topic('failed', { value: text }).schedule({ id: 'import', value: 'done', after, onParked: 'count' })
    await work()
    if (when === 'before') await schedule()
    await jobs.appendMany(['ann 1', 'ann 2', 'ann 3'].map(value => ({ key: 'ann', value, partOf })))
    await idle()
    if (when === 'after') {
      expect(done).toEqual([])
      await schedule()
    }
    await expect.poll(() => client.flows.get(partOf)).toMatchObject({ state: 'finished' })
    expect([done, await stateAt(0)]).toEqual([['ann 2', 'ann 3'], 'parked'])
  },
)

test('a job that only its flow keeps from being dropped blocks its key', async () => {
  const partOf = { topic: 'failed', id: 'import' }
  await work({ deadLetters: { topic: 'failed', drop: true } })
  await jobs.appendMany(['ann 1', 'ann 2'].map(value => ({ key: 'ann', value, partOf })))
  await idle()
  expect(done).toEqual([])
  failing.clear()
  await client.groups.retry('jobs', 'g')
  await idle()
  expect(done).toEqual(['ann 1', 'ann 2'])
})

describe('a seek', () => {
  let warn: MockInstance<typeof process.emitWarning>
  beforeEach(() => {
    warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
    return () => warn.mockRestore()
  })

  test.for([
    ['with newer records', ['cy 1']],
    ['in a quiet partition', []],
  ] as const)('back by two hours ends no older job %s, also when it is repeated', async ([, newer]) => {
    const worker = await work()
    await append('ann 1', 'bob later', 'dan 1', 'ann 2', 'bob 2')
    await idle()
    await broker.advanceTime(DAY_MS)
    const { timestamp } = await client.topic('failed', { value: text }).append({ value: 'the time' })
    await append(...newer)
    await idle()
    await worker.stop()
    const { dueTime } = (await client.groups.openRecords('jobs', 'g', { state: 'waiting' })).records[0]!
    for (const hours of [2, 1.9])
      expect(await client.groups.seek('jobs', 'g', { time: timestamp - hours * 3_600_000 })).toMatchObject([
        { to: 5, kept: 4 },
      ])
    expect(await client.groups.seek('jobs', 'g', { offset: 5 })).toMatchObject([{ kept: 4 }])
    expect(await Promise.all([0, 1, 2, 3, 4].map(stateAt))).toEqual(['parked', 'waiting', 'done', 'ahead', 'ahead'])
    expect((await client.groups.openRecords('jobs', 'g', { state: 'waiting' })).records).toMatchObject([{ dueTime }])
    failing.clear()
    await work()
    await client.groups.retry('jobs', 'g')
    await idle()
    expect(done.toSorted()).toEqual(['ann 1', 'ann 2', ...newer, ...newer, 'dan 1'])
  })

  test('back to an offset keeps the same records when it is repeated', async () => {
    const worker = await work({ keyRatePerSecond: 0.001 })
    await append('bob 1', 'bob 2', 'cy 1', 'dan 1')
    await expect.poll(() => done.toSorted()).toEqual(['bob 1', 'cy 1', 'dan 1'])
    await worker.stop()
    const seek = () => client.groups.seek('jobs', 'g', { offset: 2 })
    for (const sought of [await seek(), await seek()])
      expect(sought).toEqual([{ partition: 0, from: 1, to: 2, kept: 1 }])
    expect(await client.groups.seek('jobs', 'g', { offset: 3 })).toEqual([{ partition: 0, from: 1, to: 3, kept: 2 }])
    expect(await client.groups.seek('jobs', 'g', { offset: 3 }, { skip: true })).toMatchObject([{ skipped: 2 }])
  })

  test('that corrects one to the start cancels no job that was parked', async () => {
    const worker = await work()
    await append('bob 1', 'ann 1', 'ann 2', 'cy 1')
    await idle()
    await worker.stop()
    await client.groups.seek('jobs', 'g', 'earliest')
    expect(await client.groups.seek('jobs', 'g', { offset: 3 })).toEqual([{ partition: 0, from: 0, to: 3, kept: 3 }])
  })

  test('to an offset ends a replay in which every job was done before', async () => {
    const worker = await work()
    await append('bob 1', 'bob 2', 'bob 3')
    await idle()
    await worker.stop()
    await client.groups.seek('jobs', 'g', { offset: 1 })
    expect(await client.groups.seek('jobs', 'g', { offset: 3 })).toMatchObject([{ skipped: 2 }])
  })

  test('to a time keeps the jobs of a partition that no worker has seen', async () => {
    await (await work()).stop()
    await grow()
    const job = await jobs.append({ partition: 1, value: 'bob 1' })
    await client.groups.seek('jobs', 'g', { time: Date.now() + DAY_MS })
    expect(await client.groups.find('jobs', 'g', job)).toMatchObject({ state: 'ahead' })
  })

  test('to a time cancels a backlog only with skip', async () => {
    const worker = await work()
    await append('bob 1')
    await idle()
    await worker.stop()
    await append('bob 2', 'cy 1')
    const to = { time: Date.now() + DAY_MS }
    expect(await client.groups.seek('jobs', 'g', to)).toEqual([{ partition: 0, from: 1, to: 3, kept: 2 }])
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('keeps 2 unfinished records'), 'MillraceWarning')
    expect(await stateAt(1)).toBe('ahead')
    expect(await client.groups.seek('jobs', 'g', to, { skip: true })).toEqual([
      { partition: 0, from: 1, to: 3, skipped: 2 },
    ])
    expect(await client.groups.find('jobs', 'g', { partition: 0, offset: 1 })).toMatchObject({ outcome: 'cancelled' })
  })

  test.for([{ order: 'key' }, { order: 'none', keyConcurrency: 1 }] as const)(
    'keeps a key locked until the handler that it has interrupted ends, with %j',
    async options => {
      const gate = Promise.withResolvers<void>()
      const started: string[] = []
      const worker = jobs.consume({ group: 'g', ...options }).run(
        async ({ value }) => {
          if (started.push(value) === 1) await gate.promise
          done.push(value)
        },
        { concurrency: 4 },
      )
      await worker.ready
      await append('ann 1', 'ann 2')
      await expect.poll(() => started).toEqual(['ann 1'])
      await client.groups.seek('jobs', 'g', 'earliest')
      await append('bob 1')
      await expect.poll(() => done).toContain('bob 1')
      gate.resolve()
      await idle()
      expect(done).toEqual(['bob 1', 'ann 1', 'ann 1', 'ann 2'])
    },
  )

  test.for(['latest', { offset: 4 }] as const)('to %j skips a backlog, but no parked job', async to => {
    const worker = await work()
    await append('ann 1', 'bob later')
    await idle()
    await worker.stop()
    await append('ann 2', 'cy 1')
    expect(await http('POST', 'seek', { to: 4, dryRun: true })).toMatchObject({ partitions: [{ kept: 1, skipped: 3 }] })
    await client.groups.seek('jobs', 'g', to)
    expect(await Promise.all([0, 1, 2, 3].map(stateAt))).toEqual(['parked', 'done', 'done', 'done'])
    await work()
    await append('ann 3', 'bob 3')
    await idle()
    expect(done).toEqual(['bob 3'])
  })
})

test.for(['an operator', 'a handler'])('the pause of %s holds in added partitions without order', async by => {
  const keys = ['a', 'b', 'c', 'd']
  await client.groups.ensure('jobs', 'g', { order: 'none', attemptsMax: 1 })
  await jobs
    .consume({ group: 'g' })
    .run(({ value }, delivery) => (failing.delete(value) ? delivery.pauseKey() : void done.push(value))).ready
  if (by === 'an operator') for (const key of keys) await client.groups.pause('jobs', 'g', { key })
  else failing = new Set(keys.map(key => `${key} 1`))
  await append(...keys.map(key => `${key} 1`))
  await idle()
  await grow()
  await work()
  await append(...[...keys, 'free'].map(key => `${key} 2`))
  await expect.poll(() => done).toContain('free 2')
  await idle()
  expect(done).toEqual(['free 2'])
  for (const key of keys) await client.groups.resume('jobs', 'g', { key })
  await expect.poll(() => done).toHaveLength(9)
  expect(await client.groups.pausedKeys('jobs', 'g')).toEqual([])
})
