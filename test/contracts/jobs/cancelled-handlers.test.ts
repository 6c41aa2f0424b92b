// @module-tag slow
/** After a cancel or an erasure, the next record of the key waits until the running handler has returned. */

import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { addPartitions } from '../keys/add-partitions.ts'

let broker: Broker
let client: Client
let jobs: Topic<string>
let gate: PromiseWithResolvers<void>
let events: string[]

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1, keys: true }, reports: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  gate = Promise.withResolvers()
  events = []
})
afterEach(async () => {
  gate.resolve()
  await client.close()
  await broker.close()
})

const FIRST = { partition: 0, offset: 0 }

/** Starts two workers, and resolves when one has begun the record `slow`, which ignores its signal. */
async function startWorkers(settings: { order?: 'none'; keyConcurrency?: number } = {}): Promise<void> {
  for (let i = 0; i < 2; i++)
    jobs.consume({ group: 'g', ...settings }).run(
      async (record, { signal }) => {
        const name = record.isTombstone ? 'tombstone' : record.value
        events.push(name)
        if (name !== 'slow') return
        signal.addEventListener('abort', () => events.push('signal'))
        await gate.promise
        events.push('returned')
      },
      { concurrency: 4 },
    )
  await expect.poll(() => events).toEqual(['slow'])
}

/** Expects that `next` starts only after the slow handler, although a later record of another key has passed it. */
async function expectToWait(next: string): Promise<void> {
  await expect.poll(() => events).toContain('signal')
  await jobs.append({ key: 'another key', value: 'other' })
  await expect.poll(() => events).toContain('other')
  gate.resolve()
  await expect.poll(() => events).toEqual(['slow', 'signal', 'other', 'returned', next])
}

test.each([{}, { order: 'none', keyConcurrency: 1 } as const])('a tombstone waits with %j', async settings => {
  await jobs.appendMany(['slow', 'unstarted'].map(value => ({ key: 'k', value })))
  await startWorkers(settings)
  await jobs.erase('k')
  await expectToWait('tombstone')
})

test('a record that the worker already holds waits after groups.cancel', async () => {
  await jobs.appendMany(['slow', 'next'].map(value => ({ key: 'k', value })))
  await startWorkers()
  await client.groups.cancel('jobs', 'g', FIRST)
  expect(await client.groups.find('jobs', 'g', FIRST)).toMatchObject({ outcome: 'cancelled' })
  await expectToWait('next')
})

test('a record waits after the jobs of a flow were cancelled', async () => {
  const reports = client.topic('reports', { value: text })
  const partOf = await reports.schedule({ id: 'flow', value: 'last', after: { group: 'g', jobs: 1 } })
  await jobs.append({ key: 'k', value: 'slow', partOf })
  await startWorkers()
  await client.flows.cancel(partOf, { jobs: true })
  await jobs.append({ key: 'k', value: 'next' })
  await expectToWait('next')
})

test('a record waits in the partition to which its key has moved', async () => {
  const keys = ['ann', 'bob', 'cy', 'di']
  await client.topics.ensure('wide', { partitions: 4 })
  const placed = await client.topic('wide', { value: text }).appendMany(keys.map(key => ({ key, value: '' })))
  const key = keys[placed.findIndex(({ partition }) => partition > 0)]!
  await client.topics.ensure('growing', { partitions: 1 })
  await client.topic('growing', { value: text }).append({ key, value: 'slow' })
  await addPartitions(client, 'growing', 4)
  await client.close()
  client = connect(broker)
  jobs = client.topic('growing', { value: text })
  await startWorkers()
  await client.groups.cancel('growing', 'g', FIRST)
  expect((await jobs.append({ key, value: 'next' })).partition).toBeGreaterThan(0)
  await expectToWait('next')
})

test('takeBack frees the key while the handler still runs', async () => {
  await jobs.appendMany(['slow', 'next'].map(value => ({ key: 'k', value })))
  await startWorkers()
  await client.groups.cancel('jobs', 'g', FIRST)
  await client.groups.takeBack('jobs', 'g', { partition: 0, offsets: [0] })
  await expect.poll(() => events).toEqual(['slow', 'signal', 'next'])
})

test('a caller of take keeps the key until it settles the cancelled record', async () => {
  const post = async (path: string, body?: object): Promise<{ records: { receipt: string }[]; lost: string[] }> => {
    const init = { method: 'POST', ...(body !== undefined && { body: JSON.stringify(body) }) }
    return (await (await fetch(`${broker.url}/v1/topics/jobs/groups/g/${path}`, init)).json()) as never
  }
  await jobs.appendMany(['slow', 'next'].map(value => ({ key: 'k', value })))
  const { receipt } = (await post('take')).records[0]!
  await client.groups.cancel('jobs', 'g', FIRST)
  expect((await post('take')).records).toEqual([])
  await post('settle', { ack: [receipt] })
  expect((await post('take')).records).toMatchObject([{ value: 'next' }])
})
