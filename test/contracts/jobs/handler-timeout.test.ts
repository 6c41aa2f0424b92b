/** The time limit of the handlers of a worker. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type GroupDelivery, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'

const TIMEOUT = { name: 'TimeoutError', message: 'the handler took longer than its time limit of 50 ms' }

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

const partition = async () => (await client.groups.describe('jobs', 'g')).partitions[0]!

/** What handlers wait for that ignore their signal; they end with the test. */
function gate(): PromiseWithResolvers<void> {
  const end = Promise.withResolvers<void>()
  onTestFinished(() => end.resolve())
  return end
}

test('a handler that takes too long has failed once, and its result does not count', { tags: ['slow'] }, async () => {
  await jobs.append({ key: 'k', value: 'slow' })
  await jobs.append({ key: 'k', value: 'next' })
  const { promise: end, resolve } = gate()
  const seen: string[] = []
  const failures: unknown[] = []
  const answers: unknown[] = []
  await using _worker = jobs.consume({ group: 'g', backoffMinMs: 1, backoffMaxMs: 1, timeoutMs: 50 }).run(
    async ({ value }, delivery) => {
      seen.push(`${value} ${delivery.attempt}`)
      if (delivery.attempt > 1 || value === 'next') return
      // A listener of the signal comes too late to make something else of the record.
      delivery.signal.addEventListener('abort', () => delivery.release())
      await end
      answers.push(delivery.signal.reason, await delivery.ack().then(undefined, error => error))
      throw new Error('that of the handler')
    },
    { onFailure: error => failures.push(error) },
  )
  await expect.poll(() => failures).toHaveLength(1)
  resolve()
  await expect.poll(() => seen).toEqual(['slow 1', 'slow 2', 'next 1'])
  await expect
    .poll(() => answers)
    .toEqual([expect.objectContaining(TIMEOUT), expect.objectContaining({ code: 'RECORD_TAKEN_BACK' })])
  await expect.poll(async () => (await partition()).members[0]?.overdueHandlers).toBe(0)
  expect(failures).toEqual([expect.objectContaining(TIMEOUT)])
  await expect.poll(partition).toMatchObject({ unsettled: 0 })
})

test('the last attempt parks the record with the limit as its reason, and onFailure can wait for that', async () => {
  await jobs.append({ value: 'slow' })
  const { promise: end } = gate()
  const parked = Promise.withResolvers<boolean>()
  const onFailure = async (_: unknown, delivery: GroupDelivery<string>): Promise<void> => {
    await delivery.nack()
    parked.resolve(delivery.parked)
  }
  await using _worker = jobs.consume({ group: 'g', attemptsMax: 1 }).run(() => end, { timeoutMs: 50, onFailure })
  expect(await parked.promise).toBe(true)
  expect(await partition()).toMatchObject({ parkedRecords: [{ attempts: 1, error: TIMEOUT.message }] })
})

test('as many handlers as concurrency may go on beside the others, then the worker waits', async () => {
  await jobs.appendMany(Array.from({ length: 9 }, (_, n) => ({ value: String(n) })))
  const handlers: PromiseWithResolvers<void>[] = []
  const options = { concurrency: 2, timeoutMs: 50 }
  const worker = jobs.consume({ group: 'g', attemptsMax: 1, name: 'stuck' }).run(() => {
    handlers.push(gate())
    return handlers.at(-1)!.promise
  }, options)
  await expect.poll(partition).toMatchObject({ parked: 4, members: [{ name: 'stuck', overdueHandlers: 4 }] })
  expect(handlers).toHaveLength(4)
  const answer = await fetch(`${broker.url}/v1/topics/jobs/groups/g`)
  expect(await answer.json()).toMatchObject({ partitions: [{ members: [{ name: 'stuck', overdueHandlers: 4 }] }] })
  // What it cannot begin is free for others.
  const others: string[] = []
  const other = jobs.consume({ group: 'g' }).run(({ value }) => others.push(value))
  await expect.poll(() => others).toHaveLength(5)
  await other.stop()
  await jobs.append({ value: 'more' })
  handlers[0]!.resolve()
  await expect.poll(() => handlers.length).toBe(5)
  // It does not wait for handlers that may never end.
  await expect.poll(partition).toMatchObject({ parked: 5, unsettled: 5 })
  await worker.stop()
})

test('a handler that ends in time has no failure, however long the limit is', async () => {
  await jobs.appendMany([{ value: 'a' }, { value: 'b' }])
  for (const timeoutMs of [40 * 86_400_000, Number.POSITIVE_INFINITY]) {
    const group = `g${timeoutMs}`
    const seen: string[] = []
    const onFailure = (error: unknown): void => expect.unreachable(String(error))
    const worker = jobs.consume({ group }).run(
      async ({ value }) => {
        await new Promise(resolve => setImmediate(resolve))
        seen.push(value)
      },
      { timeoutMs, onFailure },
    )
    await expect.poll(() => seen).toEqual(['a', 'b'])
    await worker.stop()
  }
})

test.each([0, -1, Number.NaN])('a limit of %d ms is refused', timeoutMs => {
  const run = () => jobs.consume({ group: 'g' }).run(() => undefined, { timeoutMs })
  expect(run).toThrow(`timeoutMs: ${timeoutMs} is no number above 0`)
})
