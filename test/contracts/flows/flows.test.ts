/** Last records that wait for their jobs, against a broker in memory. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, type ListFlowsOptions, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, expect, test } from 'vitest'

const FLOW = { topic: 'reports', id: 'import-7' }
const SOON = { timeout: 20_000 }

let broker: Broker
let client: Client
let rows: Topic<string>
let reports: Topic<string>

beforeEach(async () => {
  broker = await startBroker({ topics: { rows: { partitions: 3 }, reports: { partitions: 2 } } })
  client = connect(broker)
  rows = client.topic('rows', { value: text })
  reports = client.topic('reports', { value: text })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

async function lastRecords(): Promise<string[]> {
  const found: string[] = []
  for await (const { records } of reports.read({ from: 'earliest' })) for (const { value } of records) found.push(value)
  return found.sort()
}

const jobs = (count: number) =>
  Array.from({ length: count }, (_, i) => ({ key: `k${i}`, value: String(i), partOf: FLOW }))
const schedule = (done: number, id = FLOW.id) => reports.schedule({ id, value: id, after: { group: 'import', done } })

test('a parked job holds up the last record, and the flow says where it is', async () => {
  expect(await client.flows.get(FLOW)).toBeUndefined()
  expect(await schedule(20)).toMatchObject({
    ...FLOW,
    state: 'waiting',
    startTime: expect.any(Number),
    endTime: undefined,
  })
  const places = await rows.appendMany([...jobs(20), { value: 'of no flow' }])
  await using _ = rows
    .consume({ group: 'import' })
    .run(({ value }, delivery) => (value === '5' ? delivery.park('no') : undefined))
  const progress = { topic: undefined, group: 'import', needed: 20, appended: 20, ended: 19, done: 19, parked: 1 }
  const open = [{ topic: 'rows', partition: places[5]!.partition, parked: 1 }]
  await expect
    .poll(() => client.flows.get(FLOW), SOON)
    .toMatchObject({ state: 'waiting', after: [{ ...progress, open }] })
  expect(await lastRecords()).toEqual([])
  await client.groups.drop('rows', 'import')
  await expect.poll(lastRecords, SOON).toEqual([FLOW.id])
  const over = {
    state: 'finished',
    endTime: expect.any(Number),
    after: [{ ended: 20, done: 19, dropped: 1, parked: 0 }],
  }
  expect(await client.flows.get(FLOW)).toMatchObject(over)
  expect(await schedule(0)).toMatchObject(over)
})

test('the last record may be scheduled after its jobs, which come by every kind of append', async () => {
  const [one, two, three, ...rest] = jobs(8)
  await rows.append(one!)
  await client.appendAll([rows.record({ ...two!, partition: 0 }), rows.record({ ...three!, partition: 1 })])
  await rows.appendMany(rest, { atomic: true, partition: 2 })
  await using _ = rows.consume({ group: 'import' }).run(() => {})
  await expect
    .poll(() => client.flows.get(FLOW), SOON)
    .toMatchObject({ state: 'unscheduled', after: [{ needed: 0, done: 8 }] })
  await schedule(8)
  await expect.poll(lastRecords, SOON).toEqual([FLOW.id])
})

test('onParked of a condition overrides the default, and only jobs raises what is needed', async () => {
  await rows.appendMany(jobs(3))
  for (const group of ['left', 'right']) await client.groups.ensure('rows', group)
  const after = [
    { group: 'left', jobs: 2 },
    { group: 'right', done: 2, onParked: 'wait' },
  ] as const
  await reports.schedule({ id: FLOW.id, value: 'last', after, onParked: 'count' })
  await expect
    .poll(async () => (await client.flows.get(FLOW))?.after, SOON)
    .toMatchObject([
      { kind: 'jobs', onParked: 'count', appended: 3, needed: 3 },
      { kind: 'done', onParked: 'wait', appended: 3, needed: 2 },
    ])
})

test('a join waits for each group, and its last record may be the job of another flow', async () => {
  const outer = await reports.schedule({
    id: 'outer',
    value: 'outer',
    after: { topic: 'reports', group: 'mail', done: 1 },
  })
  const after = ['left', 'right'].map(group => ({ topic: 'rows', group, done: 2 }))
  await reports.schedule({ id: FLOW.id, value: 'inner', after, partOf: outer })
  await rows.appendMany(jobs(2))
  await using _mail = reports.consume({ group: 'mail' }).run(() => {})
  await using _left = rows.consume({ group: 'left' }).run(() => {})
  await expect
    .poll(() => client.flows.get(FLOW), SOON)
    .toMatchObject({ state: 'waiting', after: [{ ended: 2 }, { ended: 0 }] })
  await using _right = rows.consume({ group: 'right' }).run(() => {})
  await expect.poll(lastRecords, SOON).toEqual(['inner', 'outer'])
})

test('finish brings the last record, cancel never does, and may take the jobs along', async () => {
  await client.groups.ensure('rows', 'import')
  await rows.appendMany(jobs(6))
  const [flow, other] = [await schedule(6), await schedule(1, 'other')]
  expect(await client.flows.cancel(flow, { jobs: true })).toMatchObject({ state: 'cancelled', hasEndedNow: true })
  expect(await client.flows.finish(flow)).toMatchObject({ state: 'cancelled', hasEndedNow: false })
  expect(await client.flows.finish(other)).toMatchObject({ state: 'finished', hasEndedNow: true })
  expect(await client.flows.cancel({ ...FLOW, id: 'unknown' })).toBeUndefined()
  const unsettled = async () =>
    (await client.groups.describe('rows', 'import')).partitions.map(({ unsettled }) => unsettled)
  await expect.poll(unsettled, SOON).toEqual([0, 0, 0])
  await expect.poll(lastRecords, SOON).toEqual(['other'])
})

test('advanceTime keeps the jobs of a flow that is not scheduled yet, and frees its id a day after its end', async () => {
  await rows.appendMany(jobs(2))
  await using _ = rows.consume({ group: 'import' }).run(() => {})
  await broker.idle('rows', 'import')
  await broker.advanceTime(3_600_000)
  expect((await client.flows.list('reports').next()).value).toMatchObject({ state: 'unscheduled' })
  await schedule(2)
  await broker.idle('rows', 'import')
  expect(await lastRecords()).toEqual([FLOW.id])
  await broker.advanceTime(86_400_000)
  await schedule(2)
  await rows.appendMany(jobs(1))
  await broker.idle('rows', 'import')
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'waiting', after: [{ appended: 1, done: 1 }] })
})

test('a list has all pages in the order of the ids, by prefix and state', { tags: ['slow'] }, async () => {
  const ids = Array.from({ length: 520 }, (_, i) => `a-${1_000 + i}`)
  // A call's timeout includes its wait behind the others, so only a few run at a time.
  for (let at = 0; at < ids.length; at += 20) await Promise.all(ids.slice(at, at + 20).map(id => schedule(1, id)))
  await schedule(1, 'b')
  await client.flows.cancel({ ...FLOW, id: ids[3]! })
  const list = async (options: ListFlowsOptions) => {
    const found: string[] = []
    for await (const { id } of client.flows.list('reports', options)) found.push(id)
    return found
  }
  expect(await list({ prefix: 'a-' })).toEqual(ids)
  expect(await list({ state: ['cancelled', 'finished'] })).toEqual([ids[3]])
  expect(await list({ state: [] })).toEqual([])
})

const scheduleWith = (members: object) => reports.schedule({ id: 'a', value: 'a', ...members } as never)

test.for<[string, () => Promise<unknown>]>([
  [
    'id: schedule() with after needs one',
    () => reports.schedule({ value: 'a', after: { group: 'g', done: 1 } } as never),
  ],
  [
    'option delayMs of schedule() with after',
    () => reports.schedule({ id: 'a', value: 'a', delayMs: 1, after: [] } as never),
  ],
  ['1 to 16 conditions, not 0', () => reports.schedule({ id: 'a', value: 'a', after: [] })],
  ['after.done', () => schedule(-1)],
  ['after.jobs', () => scheduleWith({ after: { group: 'g', jobs: 1.5 } })],
  ['either jobs or done', () => scheduleWith({ after: { group: 'g' } })],
  ['needs either jobs or done', () => scheduleWith({ after: { group: 'g', jobs: 1, done: 1 } })],
  ['onParked: fail is none of', () => scheduleWith({ after: { group: 'g', jobs: 1, onParked: 'fail' } })],
  ['onParked: true is none of', () => scheduleWith({ after: { group: 'g', jobs: 1 }, onParked: true })],
  ['option onParked', () => scheduleWith({ delayMs: 1, onParked: 'count' })],
  ['scheduled by time', () => rows.schedule({ value: 'a', delayMs: 1, partOf: FLOW } as never)],
  ['partOf: needs { topic, id }', () => rows.append({ value: 'a', partOf: 'import-7' as never })],
  ['named by { topic, id }', () => client.flows.get('import-7' as never)],
  ['state: done is none of', () => client.flows.list('reports', { state: 'done' as never }).next()],
])('refused: %s', async ([message, call]) => {
  await expect(call()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) })
})
