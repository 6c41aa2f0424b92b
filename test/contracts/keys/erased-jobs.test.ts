// @module-tag slow
/** Erased jobs use none of a group's limits, and do not count as waiting. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, text } from '@millrace/client'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { ConsumerHost } from '../../../packages/topics/src/features/groups/leader/consumer-host.ts'

/** The bucket begins with one token, and gets no other during a test. */
const ONE_TOKEN = 0.001
const JOBS = 600

let broker: Broker
let client: Client
let topics = 0

beforeAll(async () => {
  broker = await startBroker()
  client = connect(broker)
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

async function campaign() {
  const name = `mails-${topics++}`
  await client.topics.create(name, { partitions: 1, keys: true })
  const topic = client.topic(name, { value: text })
  await topic.appendMany(Array.from({ length: JOBS }, () => ({ key: 'ann', value: 'campaign' })))
  return topic
}

describe.for([
  { order: 'key', ratePerSecond: ONE_TOKEN },
  { order: 'none', ratePerSecond: ONE_TOKEN },
  { order: 'partition', ratePerSecond: ONE_TOKEN },
  { order: 'key', keyRatePerSecond: ONE_TOKEN },
  { order: 'none', keyRatePerSecond: ONE_TOKEN, keyConcurrency: 1 },
] as const)('with %o', settings => {
  test.for([false, true])('a worker gets the tombstone behind queued jobs; purged: %s', async now => {
    using cancels = vi.spyOn(ConsumerHost.prototype, 'cancelUnsent')
    const topic = await campaign()
    await client.groups.ensure(topic.name, 'send', settings)
    await client.groups.pause(topic.name, 'send')
    const offsets: number[] = []
    const worker = topic.consume({ group: 'send', ...settings }).run(({ offset }) => void offsets.push(offset))
    await worker.ready
    await topic.erase('ann', { now })
    if (now) await expect.poll(() => topic.erasure('ann')).toMatchObject({ state: 'done' })
    await client.groups.resume(topic.name, 'send')
    await expect.poll(() => offsets).toEqual([JOBS])
    await worker.stop()
    expect(cancels.mock.calls.length).toBeLessThanOrEqual(1)
  })

  test('take gets the tombstone', async () => {
    const topic = await campaign()
    await topic.erase('ann')
    await client.groups.ensure(topic.name, 'send', settings)
    const url = `${broker.url}/v1/topics/${topic.name}/groups/send/take?waitMs=10s`
    expect(await (await fetch(url, { method: 'POST' })).json()).toMatchObject({ records: [{ offset: JOBS }] })
  })
})

test('find calls an erased job cancelled, before and after the purge', async () => {
  const topic = await campaign()
  const other = await topic.append({ key: 'bob', value: 'invoice' })
  await client.groups.ensure(topic.name, 'send')
  const find = (offset: number) => client.groups.find(topic.name, 'send', { partition: 0, offset })
  for (const now of [false, true]) {
    await topic.erase('ann', { now })
    if (now) await expect.poll(() => topic.erasure('ann')).toMatchObject({ state: 'done' })
    expect(await find(7)).toEqual({ state: 'done', outcome: 'cancelled' })
    expect(await find(other.offset)).toMatchObject({ state: 'ahead' })
  }
})
