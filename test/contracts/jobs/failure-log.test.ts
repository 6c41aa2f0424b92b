/** A handler's failure shows without any set-up, and a handler knows its last attempt. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, processEach, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, type MockInstance, test, vi } from 'vitest'

let broker: Broker
let client: Client
let jobs: Topic<string>
let logged: MockInstance
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  logged = vi.spyOn(console, 'error').mockImplementation(() => undefined)
})
afterEach(async () => {
  await client.close()
  await broker.close()
  logged.mockRestore()
})

const BUG = new TypeError('x is not a function')
const ONCE = { group: 'g', attemptsMax: 1 }
function fail(): never {
  throw BUG
}

async function append(count: number): Promise<void> {
  await jobs.appendMany(Array.from({ length: count }, () => ({ value: 'secret' })))
  await broker.idle('jobs', 'g')
}

test('without onFailure, the first ten errors are logged, and the record keeps the message', async () => {
  jobs.consume(ONCE).run(fail)
  await append(30)
  const parked = 'is parked until a retry or drop (millrace groups keys jobs g lists what waits behind it)'
  expect(logged.mock.calls[0]).toEqual([
    `millrace: group g: attempt 1 of jobs/0 offset 0 has failed, and ${parked}:`,
    BUG,
  ])
  expect(logged.mock.calls.slice(10)).toEqual([[expect.stringContaining('further failures are not logged')]])
  expect(await client.groups.find('jobs', 'g', { partition: 0, offset: 0 })).toMatchObject({ error: BUG.message })
})

test.each<[string, () => unknown, number]>([
  ['onFailure', () => jobs.consume(ONCE).run(fail, { onFailure: () => undefined }), 0],
  ['logFailures: false', () => jobs.consume({ ...ONCE, logFailures: false }).run(fail), 0],
  [
    'onFailure and logFailures',
    () => jobs.consume(ONCE).run(fail, { onFailure: () => undefined, logFailures: true }),
    1,
  ],
  ['a nack', () => jobs.consume(ONCE).run((_, delivery) => delivery.nack()), 0],
  ['processEach', () => jobs.consume(ONCE).pipe(processEach(fail)).subscribe(), 1],
  [
    'a silent processEach',
    () =>
      jobs
        .consume({ ...ONCE, logFailures: false })
        .pipe(processEach(fail))
        .subscribe(),
    0,
  ],
])('the log of a worker with %s', async (_, start, lines) => {
  start()
  await append(1)
  expect(logged).toHaveBeenCalledTimes(lines)
})

test('an error that cannot be logged stops nothing', async () => {
  logged.mockImplementation(fail)
  const onFailure = vi.fn()
  jobs.consume(ONCE).run(fail, { onFailure, logFailures: true })
  await append(2)
  expect(onFailure).toHaveBeenCalledTimes(2)
})

test('the last attempt is the one whose failure parks the record, whatever the number of deaths', async () => {
  await client.groups.ensure('jobs', 'g', { attemptsMax: 5, backoffMinMs: 1 })
  await jobs.appendMany([{ value: 'a' }, { value: 'b' }])
  await fetch(`${broker.url}/v1/topics/jobs/groups/g/take?waitMs=5000&leaseMs=1000`, { method: 'POST' })
  await client.groups.alter('jobs', 'g', { attemptsMax: 2 })
  const seen: string[] = []
  jobs.consume({ group: 'g' }).run(({ value }, delivery) => {
    seen.push(`${value} ${delivery.attempt} ${delivery.isLastAttempt}`)
    delivery.nack()
  })
  await expect
    .poll(async () => (await client.groups.describe('jobs', 'g')).partitions[0]!.parked, { timeout: 4_000 })
    .toBe(2)
  expect(seen.sort()).toEqual(['a 2 false', 'a 3 true', 'b 1 false', 'b 2 true'])
})
