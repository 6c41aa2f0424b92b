// @module-tag slow
/** A pause or a parked job stops its key in every partition that has records of it since partitions were added. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type GroupDelivery, text } from '@millrace/client'
import { keyHash, partitionOf } from '@millrace/record'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { ConsumerHost } from '../../../packages/topics/src/features/groups/leader/consumer-host.ts'
import { callGroup } from '../jobs/group-http.ts'
import { growJobs } from './add-partitions.ts'

/** A key that moves from partition 0 to partition 1. */
const KEY = ['a', 'b', 'c', 'd'].find(key => partitionOf(keyHash(Buffer.from(key)), 2) === 1)!

let broker: Broker
let client: Client
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  client = connect(broker)
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

const jobs = () => client.topic('jobs', { value: text })
const append = (value: string) => jobs().append({ key: KEY, value })
const pausedKeys = async () => (await client.groups.describe('jobs', 'g')).partitions.map(one => one.pausedKeys)
const http = (method: string, path: string, body?: object) => callGroup(broker, method, path, body)
const idle = () => broker.idle('jobs', 'g')

/** @returns the values of the records that the handler has left unsettled, and so are done */
async function work(handle: (delivery: GroupDelivery<string>) => unknown): Promise<string[]> {
  const done: string[] = []
  const worker = jobs()
    .consume({ group: 'g', logFailures: false })
    .run(async ({ value }, delivery) => {
      await handle(delivery)
      if (!delivery.settled) done.push(value)
    })
  await worker.ready
  return done
}

describe('without order', () => {
  beforeEach(async () => {
    await client.groups.ensure('jobs', 'g', { order: 'none' })
    await append('old')
    client = await growJobs(broker, client, 2)
    expect(await append('new')).toMatchObject({ partition: 1 })
  })

  describe.each([
    { pausing: 'old', other: 'new' },
    { pausing: 'new', other: 'old' },
  ])('a pause in the $pausing partition holds in the $other one', ({ pausing, other }) => {
    /** Takes both records, so that the group is open in both partitions before the pause. */
    async function takeBoth(): Promise<Record<string, string>> {
      const receipts: Record<string, string> = {}
      while (Object.keys(receipts).length < 2)
        for (const { partition, receipt } of (await http('POST', 'take?waitMs=5000')).records)
          receipts[partition === 0 ? 'old' : 'new'] = receipt
      return receipts
    }

    test('from a handler', async () => {
      const receipts = await takeBoth()
      let isDisabled = true
      const done = await work(delivery => isDisabled && delivery.record.value === pausing && delivery.pauseKey())
      await http('POST', 'settle', { release: [{ receipt: receipts[pausing], delayMs: 0 }] })
      await expect.poll(pausedKeys).toEqual([1, 1])
      await http('POST', 'settle', { release: [{ receipt: receipts[other], delayMs: 0 }] })
      await idle()
      expect(done).toEqual([])
      isDisabled = false
      await client.groups.resume('jobs', 'g', { key: KEY })
      await idle()
      expect([done.toSorted(), await pausedKeys()]).toEqual([
        ['new', 'old'],
        [0, 0],
      ])
    })

    test('but does not undo a resume that it crosses', async () => {
      const receipts = await takeBoth()
      const resumed = Promise.withResolvers<void>()
      const { adoptPause } = ConsumerHost.prototype
      using calls = vi.spyOn(ConsumerHost.prototype, 'adoptPause')
      calls.mockImplementation(async function (this: ConsumerHost, ...args) {
        await resumed.promise
        return await adoptPause.apply(this, args)
      })
      const settled = http('POST', 'settle', { pauseKey: [receipts[pausing]] })
      await expect.poll(() => calls).toHaveBeenCalled()
      await client.groups.resume('jobs', 'g', { key: KEY })
      resumed.resolve()
      await Promise.allSettled(calls.mock.results.map(({ value }) => value))
      await settled
      expect(await pausedKeys()).toEqual([0, 0])
    })

    test('and a resume runs the pausing job once', async () => {
      const receipts = await takeBoth()
      let runs = 0
      await http('POST', 'settle', { pauseKey: [receipts[pausing]], ack: [receipts[other]] })
      await work(delivery => ++runs && delivery.pauseKey())
      await client.groups.resume('jobs', 'g', { key: KEY })
      await expect.poll(() => runs).toBeGreaterThan(0)
      await idle()
      expect(runs).toBe(1)
    })

    test('from a caller of take', async () => {
      const receipts = await takeBoth()
      expect(await http('POST', 'settle', { pauseKey: [receipts[pausing]] })).toMatchObject({ settled: 1 })
      expect(await http('POST', 'settle', { release: [{ receipt: receipts[other], delayMs: 0 }] })).toMatchObject({
        settled: 1,
      })
      const done = await work(() => undefined)
      await idle()
      expect(done).toEqual([])
    })
  })
})

describe('with the order key, a job in an added partition', () => {
  async function behind(stop: (delivery: GroupDelivery<string>) => unknown) {
    await client.groups.ensure('jobs', 'g')
    await append('old')
    client = await growJobs(broker, client, 2)
    let isStopping = true
    const done = await work(delivery => isStopping && stop(delivery))
    const job = await append('new')
    await idle()
    expect([job.partition, done]).toEqual([1, []])
    isStopping = false
    const find = () => client.groups.find('jobs', 'g', job)
    return { done, find, wait: (timeoutMs: number) => client.groups.wait('jobs', 'g', job, { timeoutMs }) }
  }

  test('names the parked job for which it waits', async () => {
    const { done, find, wait } = await behind(delivery => delivery.park('no'))
    expect(await find()).toEqual({ state: 'ahead', before: 0, behindParked: 0, parkedPartition: 0 })
    expect(await http('GET', 'record?partition=1&offset=0')).toMatchObject({ behindParked: 0, parkedPartition: 0 })
    await expect(wait(1_000)).rejects.toThrow(/behind the parked job at offset 0 of partition 0, until groups.retry/)
    await client.groups.retry('jobs', 'g')
    await wait(10_000)
    expect(done).toEqual(['old', 'new'])
  })

  test('says that its key is paused', async () => {
    const { done, find, wait } = await behind(delivery => delivery.pauseKey())
    expect(await find()).toEqual({ state: 'ahead', before: 0, paused: true })
    await expect(wait(1_000)).rejects.toThrow(/its key is paused/)
    await client.groups.resume('jobs', 'g', { key: KEY })
    await wait(10_000)
    expect(done).toEqual(['old', 'new'])
  })
})
