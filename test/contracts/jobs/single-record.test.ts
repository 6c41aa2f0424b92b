// @module-tag slow
/** One record of a consumer group: where it is, ended, given back for later; and how many go out in a second. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'

let broker: Broker
let client: Client
let jobs: Topic<string>
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

const name = (offset: number) => ({ partition: 0, offset })
const find = (offset: number) => client.groups.find('jobs', 'g', name(offset))
const cancel = (offset: number) => client.groups.cancel('jobs', 'g', name(offset))

test('a record is found, and cancelled, wherever it is', async () => {
  await client.groups.ensure('jobs', 'g')
  await jobs.appendMany(['handled', 'parked', 'retried', 'done', 'waiting', 'last'].map(value => ({ value })))
  expect(await find(2)).toEqual({ state: 'ahead', before: 2 })
  const stopped = Promise.withResolvers<unknown>()
  const handled: string[] = []
  const { promise: begun, resolve: begin } = Promise.withResolvers<void>()
  const worker = jobs.consume({ group: 'g', name: 'w-1' }).run(
    async ({ value }, delivery) => {
      handled.push(value)
      if (value === 'parked') await delivery.park('odd')
      if (value === 'retried') await delivery.nack({ delayMs: 3_600_000, reason: 'busy' })
      if (value !== 'handled') return
      delivery.signal.addEventListener('abort', () =>
        stopped.resolve(Promise.resolve(delivery.ack()).catch(error => error.code)),
      )
      begin()
      await stopped.promise
    },
    { concurrency: 3 },
  )
  await begun
  await expect.poll(() => find(5)).toEqual({ state: 'done', outcome: 'done' })
  expect(await find(0)).toMatchObject({ state: 'handedOut', member: { name: 'w-1' }, since: expect.any(Number) })
  expect(await find(1)).toMatchObject({ state: 'parked', error: 'odd' })
  expect(await find(2)).toMatchObject({ state: 'waiting', error: 'busy', dueTime: expect.any(Number) })
  expect([await cancel(0), await cancel(1), await cancel(2), await cancel(3)]).toEqual([true, true, true, false])
  expect(await stopped.promise).toBe('RECORD_TAKEN_BACK')
  expect([await find(0), await find(1), await find(2)]).toEqual([
    { state: 'done', outcome: 'cancelled' },
    { state: 'done', outcome: 'cancelled' },
    { state: 'done', outcome: 'cancelled' },
  ])
  await worker.stop()
  await jobs.appendMany([{ value: 'ahead' }, { value: 'after' }])
  expect(await cancel(6)).toBe(true)
  const rest = jobs.consume({ group: 'g' }).run(({ value }) => handled.push(value))
  await expect.poll(() => handled.at(-1)).toBe('after')
  expect(handled).not.toContain('ahead')
  await rest.stop()
  await expect(find(8)).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' })
  await expect(cancel(99)).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' })
})

test('a record from before the start of a group is ahead again after a seek', async () => {
  await jobs.appendMany([{ value: 'first' }, { value: 'second' }])
  await client.groups.ensure('jobs', 'g', { start: 'latest' })
  expect(await find(1)).toEqual({ state: 'removed' })
  await client.groups.seek('jobs', 'g', 'earliest')
  expect(await find(1)).toEqual({ state: 'ahead', before: 1 })
})

test('a record that a handler gives back comes later, counts no attempt, and its key waits with it', async () => {
  await jobs.appendMany([
    { key: 'a', value: 'first' },
    { key: 'a', value: 'second' },
    { key: 'b', value: 'other' },
  ])
  const seen: unknown[][] = []
  const began = performance.now()
  const worker = jobs.consume({ group: 'g' }).run(({ value }, delivery) => {
    seen.push([value, delivery.attempt, performance.now() - began > 290])
    if (seen.filter(([known]) => known === value).length === 1 && value === 'first') delivery.release({ delayMs: 300 })
  })
  await expect.poll(() => seen.length).toBe(4)
  expect(seen[0]).toEqual(['first', 1, false])
  expect(seen.slice(2)).toEqual([
    ['first', 1, true],
    ['second', 1, true],
  ])
  await worker.stop()
})

test('a group hands out no more in a second than it may', async () => {
  await client.groups.ensure('jobs', 'g', { ratePerSecond: 20 })
  await jobs.appendMany(Array.from({ length: 100 }, (_, i) => ({ value: String(i) })))
  const times: number[] = []
  const worker = jobs.consume({ group: 'g' }).run(() => times.push(performance.now()), { concurrency: 50 })
  await expect.poll(() => times.length, { timeout: 5_000 }).toBeGreaterThanOrEqual(12)
  await client.groups.alter('jobs', 'g', { ratePerSecond: 0 })
  // Each record after the first two had to wait for its share of a second.
  expect(times[11]! - times[0]!).toBeGreaterThan(400)
  await expect.poll(() => times.length).toBe(100)
  await worker.stop()
})

test('a handler puts off its whole key in a group without order, also the records that were fetched ahead', async () => {
  await jobs.appendMany(
    Array.from({ length: 400 }, (_, i) => ({ key: i >= 200 && i % 2 ? 'busy' : 'free', value: '' })),
  )
  const seen = { busy: 0, free: 0 }
  jobs.consume({ group: 'g', order: 'none' }).run(({ key }, delivery) => {
    seen[key as keyof typeof seen]++
    if (key === 'busy') delivery.release({ delayMs: 3_600_000, key: true })
  })
  await broker.idle('jobs', 'g', { timeoutMs: 20_000 })
  expect(seen).toEqual({ busy: 1, free: 300 })
})
