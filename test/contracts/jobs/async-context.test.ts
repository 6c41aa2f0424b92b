// @module-tag slow
/** Each handler begins in the async context in which its worker was started, whatever other handlers have stored. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, processEach, type Topic, text } from '@millrace/client'
import { retry } from 'rxjs'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'

type Handler = (value: string, delivery: { ack(): unknown }) => unknown

const VALUES = Array.from({ length: 200 }, (_, i) => `${i}`)
const tenant = new AsyncLocalStorage<string>()
let broker: Broker
let client: Client
let jobs: Topic<string>

beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  await jobs.appendMany(VALUES.map(value => ({ value })))
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

const each = (handler: Handler) =>
  processEach<string, string>(({ value }, _, delivery) => handler(value, delivery), { concurrency: 4 })

describe.each<[string, (handler: Handler) => unknown]>([
  [
    'run',
    handler => jobs.consume({ group: 'g' }).run(({ value }, delivery) => handler(value, delivery), { concurrency: 4 }),
  ],
  [
    'a subscriber of a group',
    handler => jobs.consume({ group: 'g', window: 4 }).subscribe(delivery => handler(delivery.record.value, delivery)),
  ],
  ['processEach in a group', handler => jobs.consume({ group: 'g', window: 8 }).pipe(each(handler)).subscribe()],
  ['processEach of a read', handler => jobs.observe({ from: 'earliest' }).pipe(each(handler)).subscribe()],
])('%s', (_, start) => {
  test.each<[string, (value: string, rest: () => Promise<void>) => Promise<void>]>([
    ['run', (value, rest) => tenant.run(value, rest)],
    [
      'enterWith',
      (value, rest) => {
        tenant.enterWith(value)
        return rest()
      },
    ],
  ])('a store that a handler sets with %s stays with it, although it settles its record there', async (_, store) => {
    const seen: (string | undefined)[][] = []
    tenant.run('worker', start, (value, delivery) => {
      const before = tenant.getStore()
      return store(value, async () => {
        await Promise.resolve()
        await delivery.ack()
        seen[Number(value)] = [before, tenant.getStore()]
      })
    })
    await expect.poll(() => seen).toEqual(VALUES.map(value => ['worker', value]))
  })
})

test('a read that is retried does not inherit the store of the handler that failed', async () => {
  const seen: (string | undefined)[] = []
  const failsOnce = each(async value => {
    seen.push(tenant.getStore())
    tenant.enterWith(value)
    if (seen.length === 1) throw new Error('declined')
  })
  tenant.run('worker', () => jobs.observe({ from: 'earliest' }).pipe(failsOnce, retry(1)).subscribe())
  await expect.poll(() => seen.length).toBeGreaterThan(VALUES.length)
  expect(new Set(seen)).toEqual(new Set(['worker']))
})

test('synchronous handlers, onFailure and the log do not inherit the store of a handler that has settled', async () => {
  const seen: (string | undefined)[] = []
  const note = (): void => void seen.push(tenant.getStore())
  const logged = new Set<string | undefined>()
  const log = vi.spyOn(console, 'error').mockImplementation(() => logged.add(tenant.getStore()))
  onTestFinished(() => log.mockRestore())
  tenant.run('worker', () =>
    jobs.consume({ group: 'g', attemptsMax: 1 }).run(
      ({ offset, value }, delivery) => {
        if (offset % 4 === 3) throw new Error('declined')
        note()
        return offset % 4 === 0 ? tenant.run(value, () => Promise.resolve().then(() => delivery.ack())) : undefined
      },
      { onFailure: note, logFailures: true },
    ),
  )
  await expect.poll(() => seen).toEqual(VALUES.map(() => 'worker'))
  expect(logged).toEqual(new Set(['worker']))
})
