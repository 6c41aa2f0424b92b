/** What a handler says about its progress, and who sees it for how long. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type FoundRecord, type GroupDelivery, type Topic, text } from '@millrace/client'
import { firstValueFrom, ReplaySubject, skip } from 'rxjs'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'

const JOB = { partition: 0, offset: 0 }

let broker: Broker
let client: Client
let jobs: Topic<string>
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: text })
  await client.groups.ensure('jobs', 'g')
  await jobs.append({ value: 'export' })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

/** Joins the group. @returns what waits for the delivery with a number, from 0 */
function deliveries(): (at: number) => Promise<GroupDelivery<string>> {
  const all = new ReplaySubject<GroupDelivery<string>>()
  const subscription = jobs.consume({ group: 'g' }).subscribe(all)
  onTestFinished(() => subscription.unsubscribe())
  return at => firstValueFrom(all.pipe(skip(at)))
}

const reportIn = (found: FoundRecord) => ('report' in found ? found.report : undefined)
const reportOf = async (offset = 0) => reportIn(await client.groups.find('jobs', 'g', { partition: 0, offset }))

test('the last of many reports shows wherever the record does', async () => {
  const delivery = await deliveries()(0)
  const progress = { percent: 0, note: '' }
  for (let row = 1; row <= 100_000; row++)
    delivery.report(Object.assign(progress, { percent: row / 8_000, note: `row ${row}` }))
  progress.note = 'changed later'
  const report = { percent: 12.5, note: 'row 100000', time: expect.any(Number) }
  await expect.poll(() => reportOf()).toEqual(report)
  expect((await client.groups.openRecords('jobs', 'g')).records).toMatchObject([{ report }])
  expect((await client.groups.describe('jobs', 'g')).partitions).toMatchObject([{ handedOutRecords: [{ report }] }])
  const response = await fetch(`${broker.url}/v1/topics/jobs/groups/g/record?partition=0&offset=0`)
  expect(await response.json()).toMatchObject({ state: 'handedOut', report })
  delivery.report({ note: `${'x'.repeat(199)}😀 and more` })
  await expect.poll(() => reportOf()).toMatchObject({ percent: undefined, note: `${'x'.repeat(199)}\uFFFD` })
})

test('a report is never shown for another attempt', async () => {
  const delivery = deliveries()
  const first = await delivery(0)
  first.report({ percent: 90 })
  await expect.poll(() => reportOf()).toMatchObject({ percent: 90 })
  await first.nack({ delayMs: 0 })
  await delivery(1)
  first.report({ percent: 95 })
  // Reports arrive in order: when that of another record is there, the late one would be too.
  await jobs.append({ value: 'other' })
  ;(await delivery(2)).report({ percent: 1 })
  await expect.poll(() => reportOf(1)).toMatchObject({ percent: 1 })
  expect(await client.groups.find('jobs', 'g', JOB)).toMatchObject({ state: 'handedOut', attempts: 1 })
  expect(await reportOf()).toBeUndefined()
})

test('a wrong report is left out with one warning, and the job goes on', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  onTestFinished(() => warn.mockRestore())
  const delivery = await deliveries()(0)
  delivery.report({ percent: 0 })
  for (const wrong of [{ percent: 101 }, { percent: Number.NaN }, { note: 7 }, { progress: 5 }, 50])
    delivery.report(wrong as never)
  expect(warn.mock.calls.map(([warning]) => String(warning).split('ignored: ')[1])).toEqual([
    'percent must be a number from 0 to 100',
    'note must be text',
    'option progress of report() does not exist; there are percent, note',
    'the options of report() are an object, not 50',
  ])
  await expect.poll(() => reportOf()).toMatchObject({ percent: 0, note: '' })
  await delivery.ack()
})

test('a caller without a stream reports with its receipt, as long as that counts', async () => {
  const post = async (route: string, body: object = {}) => {
    const url = `${broker.url}/v1/topics/jobs/groups/g/${route}`
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) })
    return (await response.json()) as { records: [{ receipt: string }] }
  }
  const [{ receipt }] = (await post('take')).records
  await broker.advanceTime(40_000)
  const report = [{ receipt, percent: 40, note: 'x'.repeat(10_000) }]
  expect(await post('settle', { report })).toEqual({ settled: 1, lost: [] })
  // The lease of 60 s has begun again.
  await broker.advanceTime(40_000)
  expect((await post('take')).records).toEqual([])
  expect(await reportOf()).toMatchObject({ percent: 40, note: 'x'.repeat(200) })
  for (const [wrong, why] of [
    [{ percent: 101 }, 'report.0.percent: must be a number from 0 to 100'],
    [{ notes: 'x' }, 'did you mean note?'],
  ] as const)
    expect(JSON.stringify(await post('settle', { report: [{ receipt, ...wrong }] }))).toContain(why)
  await post('settle', { nack: [{ receipt, delayMs: 0 }] })
  expect((await post('take?waitMs=10000')).records).toHaveLength(1)
  expect(await post('settle', { report })).toEqual({ settled: 0, lost: [receipt] })
  expect(await reportOf()).toBeUndefined()
})

test('a caller follows a record through its attempts, to its end', async () => {
  const states = client.groups.follow('jobs', 'g', JOB)
  const next = async () => (await states.next()).value
  expect(await next()).toEqual({ state: 'ahead', before: 0 })
  const delivery = deliveries()
  const first = await delivery(0)
  expect(await next()).toMatchObject({ state: 'handedOut' })
  const reported = next()
  first.report({ percent: 50, note: 'half' })
  expect(await reported).toMatchObject({ report: { percent: 50, note: 'half' } })
  await first.nack({ delayMs: 3_600_000, reason: 'busy' })
  expect(await next()).toMatchObject({ state: 'waiting', error: 'busy' })
  await fetch(`${broker.url}/v1/topics/jobs/groups/g/retry-now`, { method: 'POST', body: '{}' })
  await (await delivery(1)).park('no use')
  expect(await next()).toMatchObject({ state: 'parked', error: 'no use' })
  expect(await states.next()).toMatchObject({ done: true })
})

test('following ends with its signal', async () => {
  const abort = new AbortController()
  const states = client.groups.follow('jobs', 'g', JOB, { signal: abort.signal })
  await states.next()
  const waiting = states.next()
  abort.abort()
  await expect(waiting).rejects.toMatchObject({ code: 'CANCELLED' })
})
