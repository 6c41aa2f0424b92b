/** What programs see of the SDK beside results: errors, headers, status. Against a broker in this process. */
import { inspect } from 'node:util'
import { type Broker, startBroker } from '@millrace/broker'
import {
  AppendManyError,
  type Client,
  connect,
  type GroupDelivery,
  json,
  processEach,
  type Topic,
  text,
  values,
} from '@millrace/client'
import { finalize, firstValueFrom, lastValueFrom, mergeMap, type Observable, take } from 'rxjs'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'

let broker: Broker
let client: Client
let none: Topic<string>
beforeAll(async () => {
  broker = await startBroker({ topics: { orders: { partitions: 1 } } })
  client = connect(broker)
  none = client.topic('none', { value: text })
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

test.each<[string, () => Promise<unknown>]>([
  ['append', () => none.append({ value: 'x' })],
  ['two at once', () => Promise.all([none.append({ value: 'x' }), none.append({ value: 'y' })])],
  ['appendMany', () => none.appendMany([{ value: 'x' }, { value: 'y' }])],
  ['read', () => none.read({ from: 'earliest' }).next()],
])('the error of %s names its caller, and is printed in a few lines', async (_, call) => {
  const chargeTheCustomer = async (): Promise<void> => {
    await call()
  }
  const error = await chargeTheCustomer().catch((reason: unknown) => reason)
  expect(error).toMatchObject({ code: 'UNKNOWN_TOPIC', stack: expect.stringContaining('chargeTheCustomer') })
  const printed = inspect(error)
  expect(printed).toMatch(/^MillraceError: there is no topic none; .*millrace topics create none.*\n/)
  expect(printed).toContain("{ code: 'UNKNOWN_TOPIC', outcome: 'not_stored', retryable: false")
  expect(printed.split('\n').length).toBeLessThan(12)
})

test.each<[string, (own: Client, topic: Topic<string>) => unknown]>([
  ['flush of a topic', (_, topic) => late(topic, () => topic.flush({ timeoutMs: 0 }))],
  ['flush of a client', (own, topic) => late(topic, () => own.flush({ timeoutMs: 0 }))],
  ['schedule', () => none.schedule({ value: 'x', delayMs: 1 })],
  ['cancel', () => none.schedules.cancel({ id: 'x' })],
  ['cancelAll', () => none.schedules.cancelAll({ prefix: 'x' })],
  ['a list of what waits', () => none.schedules.list().next()],
  ['describe', own => own.groups.describe('none', 'g')],
  ['find', own => own.groups.find('none', 'g', { partition: 0, offset: 0 })],
  ['a call of a closed client', own => own.close().then(() => own.topics.list())],
  ['an observable', () => lastValueFrom(none.observe())],
  ['an observable of a group', () => lastValueFrom(none.consume({ group: 'g' }))],
  ['a worker', () => none.consume({ group: 'g' }).run(() => {}).finished],
])('the late error of %s names its caller', async (_, call) => {
  await using own = connect(broker)
  const chargeTheCustomer = async (): Promise<void> => {
    await call(own, own.topic('orders', { value: text }))
  }
  await expect(chargeTheCustomer()).rejects.toMatchObject({ stack: expect.stringContaining('chargeTheCustomer') })
})

/** A flush without time, behind the first append of a client. */
function late(topic: Topic<string>, flush: () => Promise<void>): Promise<void> {
  void topic.schedule({ value: 'x', delayMs: 3_600_000 })
  return flush()
}

test('headers of a request are stored as they come', async () => {
  const orders = client.topic('orders', { value: text })
  const given = [{ id: '7' }, new Map([['id', '7']]), new Headers({ id: '7' }), [['id', '7']] as const]
  for (const headers of given) await orders.append({ value: 'x', headers })
  const ids: unknown[] = []
  for await (const { records } of orders.read({ from: 'earliest' }))
    for (const record of records) ids.push(record.header('id'))
  expect(ids).toEqual(['7', '7', '7', '7'])
})

test('a value that does not fit the schema of its reader cannot be decoded', async () => {
  const { offset } = await client.topic('orders', { value: json<unknown>() }).append({ value: 5 })
  const validate = (value: unknown) =>
    typeof value === 'string' ? { value } : { issues: [{ message: `${String(value)} is no text` }] }
  const strict = client.topic('orders', { value: json({ '~standard': { version: 1, vendor: 'test', validate } }) })
  const { value: batch } = await strict.read({ from: { partition: 0, offset } }).next()
  expect(() => [...batch!.records][0]!.value).toThrow(
    expect.objectContaining({ code: 'UNDECODABLE', message: expect.stringContaining('value: 5 is no text') }),
  )
})

test('a call with many records can be given up, and says what became of each', async () => {
  const orders = client.topic('orders', { value: text })
  const abort = new AbortController()
  const value = 'x'.repeat(1_000)
  const call = orders.appendMany(
    Array.from({ length: 3_000 }, () => ({ value })),
    { signal: abort.signal },
  )
  abort.abort()
  const error = (await call.catch((reason: unknown) => reason)) as AppendManyError
  expect(error).toBeInstanceOf(AppendManyError)
  expect(error).toMatchObject({ code: 'CANCELLED', results: { length: 3_000 } })
  await orders.flush()
  let stored = 0
  for await (const { records } of orders.read({ from: 'earliest' }))
    for (const record of records) if (record.value === value) stored++
  const { details } = error
  expect(details.notStored).toBeGreaterThan(0)
  expect(stored).toBe(3_000 - Number(details.notStored))
  const late = orders.appendMany([{ value }], { signal: abort.signal })
  await expect(late).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
})

test('the status is there without an observable', async () => {
  const other = connect(broker)
  expect(other.status).toEqual({ state: 'idle' })
  await other.topics.list()
  expect(other.status).toEqual({ state: 'connected' })
  await other.close()
  expect(other.status).toEqual({ state: 'closed' })
})

let topics = 0
async function newTopic(partitions: number, records: number): Promise<Topic<string>> {
  const { name } = await client.topics.create(`new-${topics++}`, { partitions })
  const topic = client.topic(name, { value: text })
  await topic.appendMany(Array.from({ length: records }, (_, i) => ({ key: `${i}`, value: 'old' })))
  return topic
}

test('a seek to a record moves its partition only', async () => {
  const { name } = await newTopic(2, 0)
  await client.groups.ensure(name, 'g')
  expect(await client.groups.seek(name, 'g', { partition: 1, offset: 0 })).toMatchObject([{ partition: 1 }])
})

describe('a reader', () => {
  test.for(['observe', 'consume'] as const)('by %s that is ready gets what is appended then', async kind => {
    const topic = await newTopic(3, 3)
    await using own = connect(broker)
    const read = own.topic(topic.name, { value: text })
    const source: Observable<{ readonly record: { readonly value: string } }> & { readonly ready: Promise<void> } =
      kind === 'observe' ? read.observe() : read.consume({ group: 'g', start: 'latest' })
    const seen: string[] = []
    const subscription = source.forEach(({ record }) => void seen.push(record.value))
    expect(source.ready).toBeInstanceOf(Promise)
    await source.ready
    await topic.appendMany([0, 1, 2].map(partition => ({ partition, value: 'new' })))
    await expect.poll(() => seen).toEqual(['new', 'new', 'new'])
    await own.close()
    await subscription
  })

  test.for([0, 1, 20])('has caught up when %i old records are handled, for each subscription', async count => {
    const source = (await newTopic(3, count)).observe({ from: 'earliest', window: { count: 4 } })
    for (let again = 0; again < 2; again++) {
      let handled = 0
      const handle = async (): Promise<void> => {
        await new Promise(setImmediate)
        handled++
      }
      const subscription = source.pipe(processEach(handle)).subscribe()
      await source.caughtUp
      expect(handled).toBe(count)
      subscription.unsubscribe()
    }
  })

  test('in a loop says the same', async () => {
    const read = (await newTopic(3, 5)).read({ from: 'earliest', live: true })
    let handled = 0
    const loop = (async () => {
      for await (const { records } of read) handled += await new Promise<number>(go => setImmediate(go, records.length))
    })()
    await Promise.all([read.ready, read.caughtUp])
    expect(handled).toBe(5)
    await read.return()
    await loop
  })

  test('that fails or ends has not caught up', async () => {
    const missing = none.observe()
    missing.subscribe({ error: () => {} })
    await expect(missing.ready).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
    const source = (await newTopic(1, 1)).observe({ from: 'earliest' })
    source.subscribe().unsubscribe()
    await expect(source.ready).rejects.toMatchObject({ code: 'CANCELLED' })
    const failLate = (): Promise<void> => source.ready.then(() => new Promise((_, fail) => setImmediate(fail)))
    source.pipe(processEach(failLate)).subscribe({ error: () => {} })
    await expect(source.caughtUp).rejects.toMatchObject({ code: 'CANCELLED' })
  })

  test.for([0, 2])('has not caught up where record %i of 3 fails after the end of the topic', async failing => {
    const source = (await newTopic(1, 3)).observe({ from: 'earliest', live: false })
    const end = Promise.withResolvers<void>()
    const handle = async ({ offset }: { readonly offset: number }): Promise<void> => {
      await end.promise
      if (offset === failing) throw new Error('failed')
    }
    source.pipe(finalize(end.resolve), processEach(handle)).subscribe({ error: () => {} })
    await expect(source.caughtUp).rejects.toMatchObject({ code: 'CANCELLED' })
  })
})

test.for(['nack', 'release'] as const)('the delay of %s counts beside an unknown option', async name => {
  const topic = await newTopic(1, 1)
  const options = { delayMs: 3_600_000, priority: 1 }
  const settle = async (delivery: GroupDelivery<string>): Promise<void> =>
    await expect(delivery[name](options)).rejects.toThrow('option priority')
  await firstValueFrom(topic.consume({ group: 'g' }).pipe(mergeMap(settle)))
  const { records } = await client.groups.openRecords(topic.name, 'g')
  expect(records[0]?.dueTime).toBeGreaterThan(Date.now() + 3_000_000)
})

describe('when the observable of a group ends', () => {
  const unsettled = async ({ name }: Topic<string>) =>
    (await client.groups.describe(name, 'g')).partitions[0]!.unsettled

  test.for(['unsubscribe', 'close'])('by %s, what was settled counts and what was not goes to others', async end => {
    const topic = await newTopic(1, 2)
    await using own = connect(broker)
    const deliveries: GroupDelivery<string>[] = []
    const source = own.topic(topic.name, { value: text }).consume({ group: 'g' })
    const subscription = source.subscribe(delivery => deliveries.push(delivery))
    await expect.poll(() => deliveries.length).toBe(2)
    const [first, second] = deliveries as [GroupDelivery<string>, GroupDelivery<string>]
    const stopped = new Promise(resolve => second.signal.addEventListener('abort', resolve))
    const sendTheParcel = async (): Promise<void> => {
      await stopped
      await second.ack()
    }
    const tooLate = sendTheParcel().catch((error: unknown) => error)
    const confirmed = first.ack()
    if (end === 'close') void own.close()
    else subscription.unsubscribe()
    await confirmed
    expect(await tooLate).toMatchObject({ code: 'RECORD_TAKEN_BACK', stack: expect.stringContaining('sendTheParcel') })
    const again = await firstValueFrom(topic.consume({ group: 'g' }))
    expect([again.record.offset, again.attempt, await unsettled(topic)]).toEqual([1, 1, 1])
  })

  test('by an operator, its last delivery may still be settled', async () => {
    const topic = await newTopic(1, 2)
    const source = topic.consume({ group: 'g', window: 1 })
    await (await firstValueFrom(source)).ack()
    await lastValueFrom(source.pipe(values() as never, take(1)))
    await expect.poll(() => unsettled(topic)).toBe(0)
  })
})

test('the advice for an unknown topic suits key calls and deletions', async () => {
  await expect(none.latest('ada')).rejects.toThrow(/millrace topics create none.*--keys/)
  await expect(client.topics.delete('none')).rejects.toMatchObject({
    code: 'UNKNOWN_TOPIC',
    message: 'there is no topic none; check the name with: millrace topics list',
    details: { topic: 'none' },
  })
})
