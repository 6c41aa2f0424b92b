/** What a test of a worker uses instead of waiting: `broker.idle()`, and `advanceTime()` for what comes again later. */

import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { addPartitions } from '../keys/add-partitions.ts'

const HOUR_MS = 3_600_000

let broker: Broker
let client: Client
let rows: Topic<string>
beforeEach(async () => {
  broker = await startBroker({ topics: { rows: { partitions: 3 }, checked: {}, mails: {} } })
  client = connect(broker)
  rows = client.topic('rows', { value: text })
})
afterEach(async () => {
  vi.useRealTimers()
  await client.close()
  await broker.close()
})

const idle = () => broker.idle('rows', 'import')
const whatIsOpen = () => broker.idle('rows', 'import', { timeoutMs: 0 })

test('resolves when a worker that has just begun has done all, also what its handlers append', async () => {
  await rows.appendMany(Array.from({ length: 50 }, () => ({ value: '' })))
  let handled = 0
  rows.consume({ group: 'import', concurrency: 4 }).run(async ({ value, partition }) => {
    if (value.length < 3) await rows.append({ value: `${value}x`, partition: (partition + 2) % 3 })
    handled++
  })
  await idle()
  expect(handled).toBe(200)
})

test('called for each step in turn, it waits for results and for the last record of a flow', async () => {
  const checked = client.topic('checked', { value: text })
  const mails = client.topic('mails', { value: text })
  const sent: string[] = []
  let stored = 0
  rows.consume({ group: 'import', concurrency: 8 }).run(({ value }, delivery) => {
    delivery.ack({ append: [checked.record({ value, partOf: { topic: 'mails', id: value } })] })
  })
  checked.consume({ group: 'store' }).run(() => void stored++)
  mails.consume({ group: 'send' }).run(({ value }) => void sent.push(value))
  for (const [at, id] of ['a', 'b', 'c'].entries()) {
    await mails.schedule({ id, value: id, after: { topic: 'checked', group: 'store', done: 20 } })
    await rows.appendMany(Array.from({ length: 20 }, () => ({ value: id })))
    await idle()
    await broker.idle('checked', 'store')
    expect(stored).toBe(20 * (at + 1))
    await broker.idle('mails', 'send')
    expect(sent.at(-1)).toBe(id)
  }
})

test('what is parked, scheduled or waits for an attempt is not due, nor is its key; advanceTime makes it so', async () => {
  const seen: string[] = []
  rows.consume({ group: 'import', backoffMinMs: HOUR_MS, backoffMaxMs: HOUR_MS }).run(({ value }, delivery) => {
    const isFirst = !seen.includes(value)
    seen.push(value)
    if (value === 'parked') delivery.park('odd')
    if (value === 'released' && isFirst) delivery.release({ delayMs: 3 * HOUR_MS })
    if (value === 'failed' && isFirst) throw new Error('busy')
  })
  await rows.appendMany(['failed', 'behind'].map(value => ({ key: 'a', value })))
  await rows.appendMany(['parked', 'released'].map(value => ({ value })))
  await rows.schedule({ value: 'later', delayMs: 5 * HOUR_MS })
  await idle()
  expect(seen.toSorted()).toEqual(['failed', 'parked', 'released'])
  const after = async (ms: number): Promise<string[]> => {
    const before = seen.length
    await broker.advanceTime(ms)
    await idle()
    return seen.slice(before)
  }
  expect(await after(HOUR_MS / 4)).toEqual([])
  expect(await after(HOUR_MS)).toEqual(['failed', 'behind'])
  expect(await after(2 * HOUR_MS)).toEqual(['released'])
  expect(await after(2 * HOUR_MS)).toEqual(['later'])
})

test('records behind one that waits are not due when the worker has gone', async () => {
  await rows.appendMany(['failed', 'behind'].map(value => ({ key: 'a', value })))
  const worker = rows.consume({ group: 'import' }).run((_, delivery) => delivery.nack({ delayMs: HOUR_MS }))
  await idle()
  await worker.stop()
  await idle()
  await broker.advanceTime(HOUR_MS)
  await expect(whatIsOpen()).rejects.toThrow('2 records are due, and no worker is connected')
})

test('records are not due that wait behind an attempt in the earlier partition of their key', async () => {
  const ofKeys = (value: string) => Array.from('abcdefgh', key => ({ key, value }))
  await rows.appendMany(ofKeys('failed'))
  await addPartitions(client, 'rows', 7)
  await using later = connect(broker)
  await later.topic('rows', { value: text }).appendMany(ofKeys('behind'))
  const done: string[] = []
  rows.consume({ group: 'import' }).run(({ value }, delivery) => {
    if (value === 'failed' && delivery.attempt === 1) delivery.nack({ delayMs: HOUR_MS })
    else done.push(value)
  })
  await idle()
  expect(done).toEqual([])
  await broker.advanceTime(HOUR_MS)
  await idle()
  expect(done).toHaveLength(16)
})

test('advanceTime takes nothing from a worker that is connected, and ends a lease', async () => {
  await rows.append({ value: 'x' })
  const take = async () => {
    const response = await fetch(`${broker.url}/v1/topics/rows/groups/other/take?waitMs=10000`, { method: 'POST' })
    return await response.json()
  }
  const end = Promise.withResolvers<void>()
  const signals: AbortSignal[] = []
  rows.consume({ group: 'import' }).run((_, { signal }) => {
    signals.push(signal)
    return end.promise
  })
  await expect.poll(() => signals.length).toBe(1)
  expect(await take()).toMatchObject({ records: [{ value: 'x' }] })
  await broker.advanceTime(HOUR_MS)
  expect(await take()).toMatchObject({ records: [{ value: 'x' }] })
  end.resolve()
  await idle()
  expect(signals.map(({ aborted }) => aborted)).toEqual([false])
})

test.each([{ ratePerSecond: 0.001 }, { keyRatePerSecond: 0.001 }, { keyRatePerSecond: 0.001, order: 'none' }] as const)(
  'what waits for the limit %j is due, and advanceTime lets it through',
  async limit => {
    await rows.appendMany(['a', 'b'].map(value => ({ key: 'k', value })))
    const seen: string[] = []
    rows.consume({ group: 'import', ...limit }).run(({ value }) => void seen.push(value))
    await expect.poll(() => seen).toEqual(['a'])
    await expect(whatIsOpen()).rejects.toThrow('1 record is due, at a rate of 0.001 a second')
    await broker.advanceTime(HOUR_MS)
    await idle()
    expect(seen).toEqual(['a', 'b'])
  },
)

test('after its time it says what is open', async () => {
  await expect(whatIsOpen()).rejects.toThrow('group import of rows is not idle after 0 ms: the group does not exist')
  await rows.appendMany(['a', 'b', 'c'].map(value => ({ value, partition: 1 })))
  const begun = Promise.withResolvers<void>()
  const end = Promise.withResolvers<void>()
  rows.consume({ group: 'import' }).run(() => {
    begun.resolve()
    return end.promise
  })
  await begun.promise
  await client.groups.pause('rows', 'import')
  const error = await broker.idle('rows', 'import', { timeoutMs: 30 }).catch((reason: unknown) => reason)
  end.resolve()
  expect(error).toMatchObject({
    code: 'CANCELLED',
    message:
      'group import of rows is not idle after 30 ms: workers have not settled offset 0 of partition 1; 2 records are due, and the group is paused. If it needs longer, raise timeoutMs',
  })
})

test('wrong names and options are refused, and closing the broker ends the wait', async () => {
  await expect(broker.idle('typo', 'import')).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
  await expect(broker.idle('rows', undefined as never)).rejects.toThrow('the names of a topic and of a group')
  await expect(broker.idle('rows', 'import', { timeoutMs: -1 })).rejects.toThrow('timeoutMs: -1')
  await expect(broker.idle('rows', 'import', { timeout: 1 } as never)).rejects.toThrow('option timeout of idle()')
  const waiting = expect(broker.idle('rows', 'import', { timeoutMs: Infinity })).rejects.toMatchObject({
    code: 'SHUTTING_DOWN',
  })
  await broker.close()
  await waiting
})

test('works under fake timers', async () => {
  vi.useFakeTimers()
  await rows.append({ value: 'x' })
  const seen: string[] = []
  rows.consume({ group: 'import' }).run(({ value }) => void seen.push(value))
  await idle()
  expect(seen).toEqual(['x'])
})
