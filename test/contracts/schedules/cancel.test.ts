/** Cancels of records for later, at a broker in this process behind a wire that can hold calls back. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type Dial, type ScheduledRecord, type Topic, text } from '@millrace/client'
import { schedulePartitionOf } from '@millrace/record'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { nodeDial } from '../../../packages/client/src/transport/node-dial.ts'

const PARTITIONS = 8
const LATER = { value: 'x', delayMs: 3_600_000 }

let broker: Broker
let client: Client
let mails: Topic<string>
/** Which calls do not reach the broker until `thaw`. */
let isHeld: (method: string, request: Readonly<Record<string, unknown>>) => boolean
let thaw: PromiseWithResolvers<void>
let held: number

const dial: Dial = url => {
  const { transport, reset } = nodeDial(url)
  const unary: typeof transport.unary = async (method, signal, timeoutMs, header, input, values) => {
    if (isHeld(method.name, { ...input })) {
      held++
      await thaw.promise
    }
    return await transport.unary(method, signal, timeoutMs, header, input, values)
  }
  return { transport: { unary, stream: transport.stream.bind(transport) }, reset }
}

beforeAll(async () => {
  broker = await startBroker({ topics: { mails: { partitions: PARTITIONS } } })
})
afterAll(() => broker.close())
beforeEach(() => {
  isHeld = () => false
  thaw = Promise.withResolvers()
  held = 0
  // Appends are single calls then.
  client = connect({ urls: [broker.url], dial }, { routing: 'any', attemptTimeoutMs: 60_000, appendTimeoutMs: 60_000 })
  mails = client.topic('mails', { value: text })
})
afterEach(async () => {
  thaw.resolve()
  await client.close()
})

const partitionOf = (id: unknown): number => schedulePartitionOf(String(id), null, PARTITIONS)
const idsOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${prefix}-${i}`)

test('a partition that stands still holds up no cancel of another one', async () => {
  const ids = idsOf('still', 800)
  const healthy = ids.find(id => partitionOf(id) !== 0)!
  const stuck = ids.filter(id => partitionOf(id) === 0)
  await mails.schedule({ id: healthy, ...LATER })
  isHeld = (method, { id, partition }) =>
    method === 'CancelScheduled' ? partitionOf(id) === 0 : method === 'Append' && partition === 0
  const abort = new AbortController()
  const appended = mails.append({ partition: 0, value: 'under way' })
  const cancels = Promise.allSettled(stuck.map(id => mails.schedules.cancel({ id, signal: abort.signal })))
  await expect.poll(() => held).toBe(1 + 16)
  expect(await mails.schedules.cancel({ id: healthy })).toBe(true)
  abort.abort()
  thaw.resolve()
  await appended
  const outcomes = (await cancels).map(result => result.status === 'rejected' && result.reason.outcome)
  expect(outcomes.slice(16)).toEqual(stuck.slice(16).map(() => 'not_stored'))
  expect(await mails.schedules.cancel({ id: stuck[0]! })).toBe(false)
})

test('many cancels are sent a few at a time', { tags: ['slow'] }, async () => {
  const scheduled = await Promise.all(idsOf('many', 150).map(id => mails.schedule({ id, ...LATER })))
  isHeld = method => method === 'CancelScheduled'
  const cancels = Promise.all(scheduled.map(record => mails.schedules.cancel(record)))
  await expect.poll(() => held).toBe(64)
  await client.cluster()
  expect(held).toBe(64)
  thaw.resolve()
  expect(await cancels).not.toContain(false)
})

test('calls for one record count in their order, and flush waits for them', async () => {
  const record = { id: 'order', key: 'k' }
  const schedule = (): Promise<unknown> => mails.schedule({ ...record, ...LATER }).then(() => 'scheduled')
  const cancel = (): Promise<unknown> => mails.schedules.cancel(record)
  const answers: unknown[] = []
  for (const call of [schedule, cancel, cancel, schedule]) void call().then(answer => answers.push(answer))
  await client.flush()
  const waiting: ScheduledRecord[] = []
  for await (const listed of mails.schedules.list()) waiting.push(listed)
  expect(answers.map(String).sort()).toEqual(['false', 'scheduled', 'scheduled', 'true'])
  expect(await mails.schedules.cancel(waiting.find(({ id }) => id === 'order')!)).toBe(true)
})

test('a cancel waits for a record that was sent, although its caller has given up', async () => {
  isHeld = method => method === 'Append'
  const abort = new AbortController()
  const scheduled = mails.schedule({ id: 'given-up', ...LATER, signal: abort.signal })
  await expect.poll(() => held).toBe(1)
  abort.abort()
  await expect(scheduled).rejects.toMatchObject({ outcome: 'unknown' })
  const cancelled = mails.schedules.cancel({ id: 'given-up' })
  await mails.schedules.cancel({ id: 'another' })
  thaw.resolve()
  expect(await cancelled).toBe(true)
})

test('a signal ends the wait of a record behind its cancel', async () => {
  isHeld = method => method === 'CancelScheduled'
  const abort = new AbortController()
  const cancelled = mails.schedules.cancel({ id: 'behind' })
  const scheduled = mails.schedule({ id: 'behind', ...LATER, signal: abort.signal })
  abort.abort()
  await expect(scheduled).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
  thaw.resolve()
  await cancelled
  expect(await mails.schedules.cancel({ id: 'behind' })).toBe(false)
})
