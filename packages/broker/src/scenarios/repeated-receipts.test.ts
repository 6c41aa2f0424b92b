/** A receipt that comes twice, in one call or in two. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseReceipt } from '../features/groups/receipts.ts'
import { type Broker, startBroker } from '../node/start-broker.ts'

let broker: Broker

beforeAll(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 }, mails: { partitions: 2 } } })
})
afterAll(() => broker.close())

async function post(path: string, body?: unknown): Promise<unknown> {
  const response = await fetch(`${broker.url}/v1/topics/jobs/${path}`, { method: 'POST', body: JSON.stringify(body) })
  return response.json()
}

async function newReceipt(): Promise<string> {
  await post('records', 'job')
  return ((await post('groups/g/take?waitMs=20s')) as { records: [{ receipt: string }] }).records[0].receipt
}

const settle = (body: object): Promise<unknown> => post('groups/g/settle', body)
const withResult = (receipt: string, value: string) => ({
  receipt,
  append: [
    { topic: 'mails', value },
    { topic: 'mails', key: 'ada', value: 'copy' },
  ],
})

test('a receipt with results takes no second outcome in the same call', async () => {
  const receipt = await newReceipt()
  const first = withResult(receipt, 'a')
  for (const body of [
    { ack: [first, withResult(receipt, 'b')] },
    { ack: [first, withResult(`0${receipt}`, 'b')] },
    { ack: [receipt, first] },
    { ack: [first], nack: [receipt] },
  ])
    expect(await settle(body)).toMatchObject({ error: { code: 'INVALID_ARGUMENT', outcome: 'not_stored' } })
  expect(await settle({ extend: [receipt] })).toEqual({ settled: 1, lost: [] })
  expect(await settle({ ack: [first], report: [{ receipt, percent: 100 }] })).toMatchObject({ settled: 1 })
})

test('a later call is settled with the same results, and lost with other ones', async () => {
  const receipt = await newReceipt()
  const ack = (value: string) => settle({ ack: [withResult(receipt, value)] })
  const settled = { settled: 1, lost: [] }
  expect([await ack('a'), await ack('a'), await ack('b'), await ack('a')]).toEqual([
    settled,
    settled,
    { settled: 0, lost: [receipt] },
    settled,
  ])
})

test('without results the first outcome counts, and results after it are lost', async () => {
  const receipt = await newReceipt()
  expect(await settle({ ack: [receipt], park: [receipt] })).toEqual({ settled: 1, lost: [receipt] })
  expect(await settle({ ack: [withResult(receipt, 'a')] })).toEqual({ settled: 0, lost: [receipt] })
})

test('a repeated acknowledgement is settled', async () => {
  const receipt = await newReceipt()
  for (let call = 0; call < 2; call++) expect(await settle({ ack: [receipt] })).toEqual({ settled: 1, lost: [] })
  expect(await settle({ nack: [receipt] })).toEqual({ settled: 0, lost: [receipt] })
})

test('an acknowledgement from before a seek back settles nothing, and is lost even after the job is done', async () => {
  const late = await newReceipt()
  const lost = { settled: 0, lost: [late] }
  await post('groups/g/seek', { to: parseReceipt(late).offset })
  expect(await settle({ ack: [late] })).toEqual(lost)
  const { records } = (await post('groups/g/take?waitMs=20s')) as { records: [{ receipt: string; offset: number }] }
  expect(records).toMatchObject([{ offset: parseReceipt(late).offset }])
  expect(await settle({ ack: [late] })).toEqual(lost)
  expect(await settle({ extend: [records[0].receipt] })).toEqual({ settled: 1, lost: [] })
  expect(await settle({ ack: [records[0].receipt] })).toEqual({ settled: 1, lost: [] })
  expect(await settle({ ack: [late] })).toEqual(lost)
})

test('the acknowledgement of a revoked receipt is lost, even if another caller has done the job', async () => {
  const revoked = await newReceipt()
  expect(await post('groups/g/take-back', {})).toEqual({ taken: 1 })
  const { records } = (await post('groups/g/take?waitMs=20s')) as { records: [{ receipt: string }] }
  expect(await settle({ ack: [records[0].receipt] })).toEqual({ settled: 1, lost: [] })
  expect(await settle({ ack: [revoked] })).toEqual({ settled: 0, lost: [revoked] })
})
