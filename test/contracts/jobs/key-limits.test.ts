// @module-tag slow
/** Limits for each key of a consumer group, through the SDK and over HTTP. */

import { setTimeout } from 'node:timers/promises'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { addPartitions } from '../keys/add-partitions.ts'

let broker: Broker
let client: Client
let jobs: Topic<string>
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 3 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

/** All in one partition, so that those that come later stand behind them. Without a key the value is `none`. */
function append(count: number, key?: string): Promise<unknown> {
  const record = { value: key ?? 'none', partition: 0, ...(key !== undefined && { key }) }
  return jobs.appendMany(Array.from({ length: count }, () => record))
}

async function http(method: string, path: string, body?: object): Promise<Record<string, unknown>> {
  const init = { method, ...(body !== undefined && { body: JSON.stringify(body) }) }
  const response = await fetch(`${broker.url}/v1/topics/jobs/groups${path}`, init)
  return (await response.json()) as Record<string, unknown>
}

async function take(): Promise<readonly { readonly value: string; readonly receipt: string }[]> {
  return (await http('POST', '/g/take?max=100')).records as []
}

test('all workers together have keyConcurrency records of a key, and other records go past it', async () => {
  await append(600, 'busy')
  await append(2, 'small')
  await append(5)
  const running: Record<string, number> = {}
  const gate = Promise.withResolvers<void>()
  let [most, done] = [0, 0]
  const handle = async ({ value }: { readonly value: string }): Promise<void> => {
    running[value] = (running[value] ?? 0) + 1
    most = Math.max(most, running.busy ?? 0)
    await gate.promise
    running[value]--
    done++
  }
  for (let i = 0; i < 3; i++)
    jobs.consume({ group: 'g', order: 'none', keyConcurrency: 3 }).run(handle, { concurrency: 8 })
  await expect.poll(() => running).toEqual({ busy: 3, small: 2, none: 5 })
  await client.groups.alter('jobs', 'g', { keyConcurrency: 10 })
  await expect.poll(() => running.busy).toBe(10)
  gate.resolve()
  await expect.poll(() => done, { timeout: 10_000 }).toBe(607)
  expect(most).toBe(10)
})

test('a limit that is set later counts the records that were handed out before', async () => {
  await http('POST', '', { group: 'g', order: 'none' })
  await append(2, 'busy')
  expect(await take()).toHaveLength(2)
  await http('PATCH', '/g', { keyConcurrency: 3 })
  await append(5, 'busy')
  expect(await take()).toHaveLength(1)
  await http('PATCH', '/g', { keyConcurrency: 0 })
  expect(await take()).toHaveLength(4)
})

test.each(['none', 'key'] as const)(
  'with the order %s each key has its own rate, until that is changed',
  async order => {
    await append(20, 'busy')
    await append(1, 'small')
    await append(3)
    const handled: string[] = []
    jobs.consume({ group: 'g', order, keyRatePerSecond: 0.001 }).run(({ value }) => handled.push(value))
    await expect.poll(() => handled.toSorted()).toEqual(['busy', 'none', 'none', 'none', 'small'])
    await expect(broker.idle('jobs', 'g', { timeoutMs: 0 })).rejects.toThrow(
      '19 records are due, at a rate of 0.001 a second for each key',
    )
    await client.groups.alter('jobs', 'g', { keyRatePerSecond: 100 })
    await expect.poll(() => handled.length, { timeout: 5_000 }).toBe(24)
  },
)

test.each(['keyRatePerSecond', 'ratePerSecond'])('%s holds for callers that come and go', async name => {
  await http('POST', '', { group: 'g', order: 'none', [name]: 0.001 })
  await append(2, 'busy')
  const records = await take()
  expect(records).toHaveLength(1)
  expect(await http('POST', '/g/settle', { ack: [records[0]!.receipt] })).toMatchObject({ settled: 1 })
  expect([await take(), await take()]).toEqual([[], []])
})

test('the limits stay when another setting is changed', async () => {
  const limits = { keyConcurrency: 2, keyRatePerSecond: 0.5 }
  await client.groups.ensure('jobs', 'g', { order: 'none', ...limits })
  await client.groups.pause('jobs', 'g')
  await http('PATCH', '/g', { attemptsMax: 2 })
  expect(await client.groups.describe('jobs', 'g')).toMatchObject({ ...limits, attemptsMax: 2, paused: true })
})

test.each([
  ['key', { keyConcurrency: 2 }, /^keyConcurrency: needs a group with the order none/],
  ['partition', { keyConcurrency: 1 }, /^keyConcurrency: needs a group with the order none/],
  ['partition', { keyRatePerSecond: 2 }, /^keyRatePerSecond: needs a group with the order key or none/],
  ['none', { keyConcurrency: 1.5 }, /^keyConcurrency: /],
  ['none', { keyRatePerSecond: -1 }, /^keyRatePerSecond: /],
] as const)('a group with the order %s refuses %j', async (order, limit, message) => {
  const error = { code: 'INVALID_ARGUMENT', message: expect.stringMatching(message) }
  await expect(client.groups.ensure('jobs', 'g', { order, ...limit })).rejects.toMatchObject(error)
  expect(await client.groups.ensure('jobs', 'g', { order })).toBe(true)
  await expect(client.groups.alter('jobs', 'g', limit)).rejects.toMatchObject(error)
  expect(await http('PATCH', '/g', limit)).toMatchObject({ error })
})

describe('after partitions were added twice', () => {
  const KEYS = ['ann', 'bob', 'cy', 'di', 'ed', 'flo']

  /** Appends `count` records of each key with 3, 5 and 8 partitions. */
  async function appendWhileGrowing(count: number): Promise<void> {
    for (const partitions of [3, 5, 8]) {
      if (partitions > 3) await addPartitions(client, 'jobs', partitions)
      await using producer = connect(broker)
      const records = KEYS.flatMap(key => Array.from({ length: count }, () => ({ key, value: key })))
      await producer.topic('jobs', { value: text }).appendMany(records)
    }
  }

  test.each([1, 3])('keyConcurrency %i holds for a key in all its partitions together', async keyConcurrency => {
    await appendWhileGrowing(4)
    const running = new Map(KEYS.map(key => [key, 0]))
    const gate = Promise.withResolvers<void>()
    let [most, done] = [0, 0]
    const handle = async ({ value }: { readonly value: string }): Promise<void> => {
      running.set(value, running.get(value)! + 1)
      most = Math.max(most, ...running.values())
      await gate.promise
      await setTimeout(5)
      running.set(value, running.get(value)! - 1)
      done++
    }
    await using own = connect(broker)
    const worker = own.topic('jobs', { value: text }).consume({ group: 'g', order: 'none', keyConcurrency })
    worker.run(handle, { concurrency: 64 })
    await expect.poll(() => Math.min(...running.values())).toBeGreaterThanOrEqual(keyConcurrency)
    gate.resolve()
    await expect.poll(() => done, { timeout: 10_000 }).toBe(72)
    expect(most).toBe(keyConcurrency)
  })

  test.each([{ keyConcurrency: 1 }, { keyRatePerSecond: 100 }])(
    'a postponed key waits everywhere with %j',
    async limit => {
      await using own = connect(broker)
      await own.topic('jobs', { value: text }).appendMany(KEYS.map(key => ({ key, value: 'postponed' })))
      const handled: string[] = []
      let postponed = 0
      const work = (client: Client) =>
        client
          .topic('jobs', { value: text })
          .consume({ group: 'g', order: 'none', ...limit })
          .run(async ({ value }, delivery) => {
            if (value !== 'postponed') return void handled.push(value)
            await delivery.release({ delayMs: 600_000, key: true })
            postponed++
          })
      work(own)
      await expect.poll(() => postponed).toBe(KEYS.length)
      await appendWhileGrowing(1)
      // These keys have moved too, and so pass the same queries between partitions.
      const others = Array.from({ length: 32 }, (_, i) => ({ key: `other ${i}`, value: 'other' }))
      await using producer = connect(broker)
      await producer.topic('jobs', { value: text }).appendMany(others)
      work(producer)
      await expect.poll(() => handled.length, { timeout: 10_000 }).toBeGreaterThanOrEqual(others.length)
      expect(new Set(handled)).toEqual(new Set(['other']))
    },
  )

  test.each([{ order: 'none', keyConcurrency: 1 }, { order: 'key' }])(
    'callers that do not wait get each record, one of a key at a time, with %j',
    async settings => {
      await http('POST', '', { group: 'g', ...settings })
      await appendWhileGrowing(1)
      let done = 0
      const batches: string[][] = []
      const takeAndAck = async (): Promise<number> => {
        const records = await take()
        batches.push(records.map(({ value }) => value))
        if (records.length > 0) await http('POST', '/g/settle', { ack: records.map(({ receipt }) => receipt) })
        done += records.length
        return done
      }
      await expect.poll(takeAndAck, { timeout: 10_000 }).toBe(18)
      if (settings.order === 'none') for (const keys of batches) expect(keys).toEqual([...new Set(keys)])
    },
  )

  test.each(['none', 'key'] as const)('a key gets one burst of keyRatePerSecond with the order %s', async order => {
    await appendWhileGrowing(1)
    const handled: string[] = []
    await using own = connect(broker)
    const topic = own.topic('jobs', { value: text })
    topic.consume({ group: 'g', order, keyRatePerSecond: 0.001 }).run(({ value }) => void handled.push(value))
    await expect.poll(() => new Set(handled).size).toBe(KEYS.length)
    // The same partitions serve a group without a rate meanwhile, which needs as many turns.
    let others = 0
    topic.consume({ group: 'unlimited' }).run(() => void others++)
    await expect.poll(() => others, { timeout: 10_000 }).toBe(18)
    expect(handled.toSorted()).toEqual(KEYS)
    await client.groups.alter('jobs', 'g', { keyRatePerSecond: 0 })
    await expect.poll(() => handled.length, { timeout: 10_000 }).toBe(18)
  })
})
