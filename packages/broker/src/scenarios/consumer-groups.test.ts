// @module-tag slow
/** Consumer groups in a cluster of three: over HTTP, through any node, and over changes of leaders. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type DurableCluster, durableCluster } from '../testing/durable-cluster.ts'

const NODES = [1, 2, 3]
let cluster: DurableCluster
let urls: string[]

beforeEach(async () => {
  cluster = await durableCluster(3)
  await Promise.all(NODES.map(node => cluster.start(node)))
  urls = cluster.nodes.map(node => node!.url)
  await expect.poll(async () => (await call(0, '', { name: 'jobs', partitions: 3, ifNotExists: true })).ok).toBe(true)
})
afterEach(() => cluster.close())

async function call(node: number, path: string, body?: object | string, method = 'POST') {
  const init = { method, ...(body !== undefined && { body: typeof body === 'string' ? body : JSON.stringify(body) }) }
  const response = await fetch(`${urls[node]}/v1/topics${path}`, init)
  return Object.assign((await response.json()) as Answer, { ok: response.ok, status: response.status })
}

interface Answer {
  readonly records: readonly { readonly receipt: string; readonly value: string; readonly attempt: number }[]
  readonly partitions: readonly {
    readonly unsettled: number
    readonly handedOut: number
    readonly parked: number
    readonly members: readonly object[]
  }[]
  readonly lost: readonly string[]
  readonly error: { readonly code: string; readonly message: string }
}

interface OpenPage {
  readonly records: readonly { readonly partition: number; readonly offset: number; readonly state: string }[]
  readonly next?: string
}

async function append(...values: readonly string[]): Promise<void> {
  for (const [i, value] of values.entries())
    expect((await call(0, `/jobs/records?partition=${i % 3}`, value)).ok).toBe(true)
}

const describeGroup = (node: number) => call(node, '/jobs/groups/billing', undefined, 'GET')

async function unsettled(node: number): Promise<number> {
  const { partitions } = await describeGroup(node)
  return partitions.reduce((sum, partition) => sum + partition.unsettled, 0)
}

const take = (node: number, query = '') => call(node, `/jobs/groups/billing/take?${query}`)

test('records are taken and settled through any node', async () => {
  await append('a', 'b', 'c')
  const values: string[] = []
  for (const node of [0, 1, 2]) {
    const { records } = await take(node, 'waitMs=5000')
    expect(records).toHaveLength(1)
    values.push(records[0]!.value)
    const settled = await call((node + 1) % 3, '/jobs/groups/billing/settle', { ack: [records[0]!.receipt] })
    expect(settled).toMatchObject({ settled: 1, lost: [] })
    const again = await call(node, '/jobs/groups/billing/settle', { ack: [records[0]!.receipt] })
    expect(again).toMatchObject({ settled: 1, lost: [] })
  }
  expect(values.toSorted()).toEqual(['a', 'b', 'c'])
  expect((await take(0, 'waitMs=100')).records).toEqual([])
  for (const node of [0, 1, 2]) expect(await unsettled(node)).toBe(0)
})

test('a waiting call gets a record that is appended later, and only as many as it asked for', async () => {
  const waiting = take(0, 'waitMs=20000&max=1')
  const members = async () => (await describeGroup(1)).partitions.flatMap(partition => partition.members)
  await expect.poll(members).not.toEqual([])
  await append('a', 'b', 'c')
  expect((await waiting).records).toHaveLength(1)
  const rest = [...(await take(1, 'max=10&waitMs=2000')).records, ...(await take(1, 'max=10&waitMs=2000')).records]
  expect(rest).toHaveLength(2)
})

test('a record is there again after its lease, unless that is extended', async () => {
  await append('a')
  const { records } = await take(0, 'leaseMs=1000')
  const { receipt } = records[0]!
  for (let i = 0; i < 4; i++) {
    await new Promise(resolve => setTimeout(resolve, 500))
    expect(await call(1, '/jobs/groups/billing/settle', { extend: [receipt] })).toMatchObject({ lost: [] })
  }
  expect((await take(2)).records).toEqual([])
  const again = await take(2, 'waitMs=10000')
  expect(again.records).toMatchObject([{ value: 'a', attempt: 2 }])
  expect(await call(1, '/jobs/groups/billing/settle', { ack: [receipt] })).toMatchObject({ lost: [receipt] })
})

test('a record that is parked because its member was lost is listed with a death and no failed attempt', async () => {
  await append('a')
  await call(0, '/jobs/groups', { group: 'billing', deathsMax: 1 })
  expect((await take(0, 'waitMs=5000&leaseMs=1000')).records).toHaveLength(1)
  const parked = async () => (await call(1, '/jobs/groups/billing/records?state=parked', undefined, 'GET')).records
  await expect.poll(parked, { timeout: 10_000 }).toMatchObject([{ attempts: 0, deaths: 1 }])
})

test('failed records say why, and can be parked and released', async () => {
  await append('a')
  const { records } = await take(0)
  const park = [{ receipt: records[0]!.receipt, reason: 'no such customer' }]
  await call(0, '/jobs/groups/billing/settle', { park })
  expect(await call(1, '/jobs/groups/billing', undefined, 'GET')).toMatchObject({
    group: 'billing',
    name: 'billing',
    order: 'key',
    partitions: [{ parked: 1, failed: [{ offset: 0, error: 'no such customer' }] }, {}, {}],
  })
  expect(await call(2, '/jobs/groups/billing/retry', {})).toMatchObject({ released: 1 })
  expect((await take(1, 'waitMs=2000')).records).toMatchObject([{ value: 'a' }])
})

test('older names of members and routes still count', async () => {
  await append('a')
  const created = await call(0, '/jobs/groups', { name: 'billing' })
  expect(created).toMatchObject({ created: true, group: 'billing', name: 'billing', deathsMax: 3 })
  expect(await call(1, '/jobs/groups', { group: 'billing' })).toMatchObject({ created: false })
  expect(await call(1, '/jobs/groups', {})).toMatchObject({
    error: { message: 'group: is missing in the request body' },
  })
  const park = (await take(0, 'waitMs=5000')).records.map(({ receipt }) => receipt)
  await call(0, '/jobs/groups/billing/settle', { park })
  expect(await call(2, '/jobs/groups/billing/release', { drop: true })).toMatchObject({ released: 1 })
  expect(await unsettled(0)).toBe(0)
})

test('records that wait, that are parked and that somebody has are listed in pages, from all nodes', async () => {
  await append(...Array.from({ length: 12 }, (_, i) => `${i}`))
  const taken: Answer['records'][number][] = []
  const takeAll = async (): Promise<number> => {
    taken.push(...(await take(0, 'max=12&waitMs=1000&leaseMs=600000&name=worker+7')).records)
    return taken.length
  }
  await expect.poll(takeAll, { timeout: 10_000 }).toBe(12)
  const receipts = (from: number, to: number, more: object) =>
    taken.slice(from, to).map(({ receipt }, i) => ({ receipt, reason: `no customer ${i}`, ...more }))
  const settled = { nack: receipts(0, 3, { delayMs: 600_000 }), park: receipts(3, 10, {}) }
  await call(1, '/jobs/groups/billing/settle', settled)
  const list = async (query: string) => {
    const pages: OpenPage[] = []
    let next: string | undefined = ''
    while (next !== undefined) {
      const after = next === '' ? '' : `&after=${next}`
      pages.push((await call(2, `/jobs/groups/billing/records?${query}${after}`, undefined, 'GET')) as never)
      next = pages.at(-1)!.next
    }
    return pages
  }
  const all = await list('max=5')
  const places = all.flatMap(({ records }) => records.map(({ partition, offset }) => `${partition}/${offset}`))
  expect(all.map(({ records }) => records.length)).toEqual([5, 5, 2])
  expect(places).toEqual([0, 1, 2].flatMap(partition => [0, 1, 2, 3].map(offset => `${partition}/${offset}`)))
  expect(all[0]).toMatchObject({ reasons: [{ reason: 'no customer #', records: 10 }], nodesMissing: [] })
  const [parked] = await list('state=parked&reason=no+customer+5')
  expect(parked!.records.map(({ state }) => state)).toEqual(Array.from({ length: 7 }, () => 'parked'))
  const [held] = await list('state=handedOut')
  expect(held!.records).toMatchObject([1, 2].map(() => ({ member: { name: 'worker 7', address: '127.0.0.1' } })))
  const { partitions } = await call(1, '/jobs/groups/billing', undefined, 'GET')
  const lengths = (name: string): number =>
    partitions.reduce((sum, partition) => sum + (partition as never as Record<string, object[]>)[name]!.length, 0)
  expect(['waitingRecords', 'parkedRecords', 'handedOutRecords', 'failed'].map(lengths)).toEqual([3, 7, 2, 10])
  await Promise.all([cluster.stop(2), cluster.stop(3)])
  const get = (path: string): Promise<unknown> => call(0, `/jobs/groups/billing${path}`, undefined, 'GET')
  await expect.poll(() => get('/records?partial=true'), { timeout: 20_000 }).toMatchObject({ nodesMissing: [2, 3] })
  const noLeader = { status: 503, error: { code: 'NO_LEADER' } }
  expect(await get('/records')).toMatchObject(noLeader)
  // The stopped nodes may have left all partitions to node 1, which describes them until it steps down.
  await expect.poll(() => get(''), { timeout: 20_000 }).toMatchObject(noLeader)
  expect(await get('?partial=true')).toMatchObject({
    partitions: expect.arrayContaining([expect.objectContaining({ leaderNode: 0 })]),
  })
})

test('what a member holds stays its own over a restart of all nodes', async () => {
  await append('a', 'b', 'c')
  const held = [...(await take(0, 'waitMs=5000')).records, ...(await take(0, 'waitMs=5000')).records]
  for (const node of NODES) {
    await cluster.stop(node)
    await cluster.start(node)
    await expect.poll(() => unsettled(node - 1), { timeout: 20_000 }).toBe(3)
  }
  const receipts = held.map(({ receipt }) => receipt)
  const settle = () => call(1, '/jobs/groups/billing/settle', { ack: receipts })
  await expect.poll(settle, { timeout: 20_000 }).toMatchObject({ settled: 2, lost: [] })
  expect((await take(2, 'max=10&waitMs=5000')).records).toHaveLength(1)
})

test('metrics count as ready only what a worker could get now', async () => {
  for (const key of ['later', 'later', 'held']) await call(0, `/jobs/records?partition=0&key=${key}`, 'job')
  const sums = async (): Promise<readonly number[]> => {
    const pages = await Promise.all(cluster.nodes.map(async node => (await fetch(`${node!.adminUrl}/metrics`)).text()))
    return ['ready_records', 'handed_out_records', 'failed_attempts_total', 'paused'].map(name =>
      [...pages.join('').matchAll(new RegExp(`^millrace_group_${name}\\S+ (\\S+)$`, 'gm'))].reduce(
        (sum, [, value]) => sum + Number(value),
        0,
      ),
    )
  }
  const [first] = (await take(0, 'max=1&waitMs=5000')).records
  expect(await sums()).toEqual([2, 1, 0, 0])
  await call(0, '/jobs/groups/billing/settle', { nack: [{ receipt: first!.receipt, delayMs: 3_600_000 }] })
  await take(0, 'max=1&waitMs=5000')
  expect(await sums()).toEqual([0, 1, 1, 0])
  await call(0, '/jobs/groups/billing', { paused: true }, 'PATCH')
  await expect.poll(async () => (await sums())[3]).toBeGreaterThan(0)
})

test('records that a group has not done are removed only by force', async () => {
  await append('a')
  await take(0)
  const trim = (query = '') => call(1, `/jobs/records?partition=0&before=1${query}`, undefined, 'DELETE')
  expect(await trim()).toMatchObject({
    status: 409,
    error: { code: 'GROUP_BEHIND', message: expect.stringContaining('billing (1 record)') },
  })
  expect(await trim('&force=true')).toMatchObject({ status: 200, logStartOffset: 1 })
  expect(await trim()).toMatchObject({ status: 200 })
})

test('metrics show how far a group is, and how large its topic', async () => {
  const values = async (name: string): Promise<readonly number[]> => {
    const pages = await Promise.all(cluster.nodes.map(async node => (await fetch(`${node!.adminUrl}/metrics`)).text()))
    return Array.from(pages.join('\n').matchAll(new RegExp(`^millrace_${name} (\\S+)$`, 'gm')), ([, count]) =>
      Number(count),
    )
  }
  const sum = async (name: string): Promise<number> => (await values(name)).reduce((a, b) => a + b)
  const billing = '\\{topic="jobs",group="billing"\\}'
  await append('a', 'b', 'c')
  const { records } = await take(0, 'waitMs=5000')
  expect(await sum(`group_unsettled_records${billing}`)).toBe(3)
  expect(await sum(`group_done_records_total${billing}`)).toBe(0)
  expect(await sum('topic_appended_records_total\\{topic="jobs"\\}')).toBe(3)
  expect(Math.min(...(await values('topic_bytes\\{topic="jobs"\\}')))).toBeGreaterThan(0)
  expect(Math.max(...(await values(`group_oldest_seconds${billing}`)))).toBeGreaterThan(0)
  for (const rest = [...records]; rest.length > 0; rest.push(...(await take(0, 'max=10&waitMs=500')).records))
    await call(0, '/jobs/groups/billing/settle', { ack: rest.splice(0).map(({ receipt }) => receipt) })
  expect(await sum(`group_done_records_total${billing}`)).toBe(3)
  expect(Math.max(...(await values(`group_oldest_seconds${billing}`)))).toBe(0)
})

test('wrong requests name what is wrong', async () => {
  expect((await call(0, '/jobs/groups/nope', undefined, 'GET')).error.code).toBe('UNKNOWN_GROUP')
  expect((await call(0, '/nope/groups/a/take')).error.code).toBe('UNKNOWN_TOPIC')
  expect((await take(0, 'max=5000')).error.message).toContain('max: 5000 is no whole number from 1 to 1000')
  expect((await take(0, 'wait=1')).error.message).toContain('did you mean waitMs?')
  await take(0)
  const settle = (body: object) => call(0, '/jobs/groups/billing/settle', body)
  expect((await settle({ acks: [] })).error.message).toContain('did you mean ack?')
  expect((await settle({ ack: ['x'] })).error.message).toContain('receipt: "x" is not valid')
  expect((await call(0, '/jobs/groups/billing/seek', { to: 'soon' })).error.message).toContain('to: "soon" is none of')
  expect((await call(0, '/jobs/groups', { name: 'g', order: 'fifo' })).error.message).toContain('order: must be key')
})
