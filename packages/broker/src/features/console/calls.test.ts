// @module-tag slow
/** The calls of the console on three nodes: each knows what it leads, and the one that is asked adds it up. */
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { ClusterService, ConsoleService, type SearchRecordsRequest, type SearchRecordsResponse } from '@millrace/proto'
import { MillraceError } from '@millrace/record'
import * as timers from '@millrace/record/real-timers'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

let nodes: readonly MemoryNode[]
beforeEach(async () => {
  nodes = await startMemoryNodes(3)
  await nodes[0]!.topics.create({ name: 'orders', config: { partitions: 3 }, ifNotExists: false })
})
afterEach(async () => {
  await Promise.all(nodes.map(node => node.close()))
})

const consoleOf = (node: number) =>
  createClient(ConsoleService, createConnectTransport({ baseUrl: nodes[node]!.url, httpVersion: '2' }))

async function append(partition: number, value: string): Promise<void> {
  const url = `${nodes[0]!.url}/v1/topics/orders/records?partition=${partition}`
  const response = await fetch(url, { method: 'POST', body: value })
  expect(response.status).toBe(200)
}

/** As the page does. */
async function searchAll(node: number, request: Partial<Omit<SearchRecordsRequest, '$typeName'>>) {
  const answers: SearchRecordsResponse[] = []
  do
    answers.push(
      await consoleOf(node).searchRecords({ topic: 'orders', ranges: answers.at(-1)?.ranges ?? [], ...request }),
    )
  while (answers.at(-1)!.ranges.length > 0)
  const found = answers.flatMap(({ records }) => records.map(({ record }) => new TextDecoder().decode(record!.value)))
  const lookedAt = answers.reduce((sum, answer) => sum + Number(answer.lookedAt), 0)
  const indexing = [...new Set(answers.flatMap(({ partitionsIndexing }) => partitionsIndexing))]
  return { found, lookedAt, indexing, calls: answers.length }
}

test('topics and groups are the same on every node', async () => {
  for (let i = 0; i < 10; i++) await append(i % 3, 'x')
  for (const node of [0, 1, 2]) {
    const { topics, total } = await consoleOf(node).listTopicRows({})
    expect(total).toBe(1)
    expect(topics[0]).toMatchObject({ name: 'orders', records: 10n, appended: 10n, partitionsMissing: 0 })
  }
})

test('a group needs attention for an old record that nobody takes, and not for one that waits until tomorrow', async () => {
  const groups = `${nodes[0]!.url}/v1/topics/orders/groups`
  const post = async (path: string, body?: object) =>
    (await fetch(groups + path, { method: 'POST', body: JSON.stringify(body) ?? null })).json()
  for (const body of ['first', 'second'])
    await fetch(`${nodes[0]!.url}/v1/topics/orders/records?key=k`, { method: 'POST', body })
  await post('', { group: 'idle' })
  const { records } = (await post('/dunning/take?waitMs=5s')) as { records: { receipt: string }[] }
  await post('/dunning/settle', { nack: [{ receipt: records[0]!.receipt, delayMs: 86_400_000 }] })
  // Nor for the one behind it, which is known while the group has a member.
  const taken = post('/dunning/take?waitMs=30s')
  const dunning = () => consoleOf(0).listGroupRows({ page: { filter: 'dunning' } })
  await vi.waitUntil(async () => (await dunning()).groups[0]!.delayed === 2, { timeout: 10_000 })
  const clock = vi.spyOn(timers, 'wallMs').mockReturnValue(Date.now() + 60_000)
  const rows = await consoleOf(0)
    .listGroupRows({ needsAttention: true })
    .finally(() => clock.mockRestore())
  expect(rows.groups.map(({ group }) => group!.group)).toEqual(['idle'])
  await consoleOf(0).retryNow({ topic: 'orders', group: 'dunning' })
  await taken
})

test('a search looks at every record once, in all partitions, in as many calls as it takes', async () => {
  for (let i = 0; i < 30; i++) await append(i % 3, `{"n":${i}}`)
  // Each node looks through its own replicas, which may be a moment behind.
  const isThere = ({ topics }: MemoryNode): boolean =>
    [0, 1, 2].every(partition => topics.partition('orders', partition)?.core.highWatermark === 10)
  await vi.waitUntil(() => nodes.every(isThere), { interval: 5 })
  const all = await searchAll(1, { terms: ['n >= 10'], recordsMax: 4 })
  expect(all.found.toSorted()).toEqual(Array.from({ length: 20 }, (_, i) => `{"n":${i + 10}}`).toSorted())
  expect(all.lookedAt).toBe(30)
  expect(all.calls).toBeGreaterThan(1)
  expect((await searchAll(2, { terms: ['nobody'] })).lookedAt).toBe(30)
})

test('a search looks only at the records of its time range', async () => {
  const pause = () => new Promise(resolve => setTimeout(resolve, 3))
  for (const value of ['before', 'within', 'after']) await append(0, value).then(pause)
  const { records } = await consoleOf(0).getRecords({
    topic: 'orders',
    records: [{ offset: 1n }, { offset: 2n }],
  })
  const [since, until] = records.map(({ record }) => record!.timestamp)
  expect(await searchAll(0, { terms: [], since: since!, until: until! })).toMatchObject({
    found: ['within'],
    lookedAt: 1,
  })
})

test('a live search begins now, and counts what it does not show', async () => {
  await append(0, 'before')
  const live = { topic: 'orders', live: true, recordsMax: 3 }
  const first = await consoleOf(0).searchRecords(live)
  expect([first.records.length, first.ranges.length]).toEqual([0, 3])
  for (let i = 0; i < 10; i++) await append(0, `n-${i}`)
  const next = await consoleOf(0).searchRecords({ ...live, ranges: first.ranges })
  const values = next.records.map(({ record }) => new TextDecoder().decode(record!.value))
  expect(values).toEqual(['n-0', 'n-1', 'n-2'])
  expect([next.lookedAt, next.leftOut]).toEqual([10n, 7n])
})

test('a search for a key asks the index, and reads all records where it is missing or being built', async () => {
  const key = new TextEncoder().encode('k')
  const fill = async (topic: string, first: number, end: number): Promise<void> => {
    for (let n = first; n < end; n++) {
      const url = `${nodes[0]!.url}/v1/topics/${topic}/records?partition=${n % 2}&key=${n % 3 === 0 ? 'k' : 'other'}`
      await fetch(url, { method: 'POST', body: `{"n":${n}}` })
    }
    const count = (partition: number): number => nodes[0]!.topics.partition(topic, partition)!.core.highWatermark
    await vi.waitUntil(() => count(0) + count(1) === end, { interval: 5 })
  }
  await nodes[0]!.topics.create({ name: 'keyed', config: { partitions: 2, keys: true }, ifNotExists: false })
  await Promise.all([fill('orders', 0, 18), fill('keyed', 0, 18)])
  const search = async (request: object) => {
    const { found, ...rest } = await searchAll(0, { topic: 'keyed', key, terms: [], ...request })
    return { numbers: found.map(value => JSON.parse(value).n).sort((a, b) => a - b), ...rest }
  }
  const whole = { numbers: [0, 3, 6, 9, 12, 15], lookedAt: 18, indexing: [] }
  expect(await search({ topic: 'orders' })).toMatchObject(whole)

  const partitions = [0, 1].map(partition => nodes[0]!.topics.partition('keyed', partition)!)
  const scans = partitions.map(partition => vi.spyOn(partition.core, 'read'))
  expect(await search({})).toMatchObject(whole)
  // Reads of one byte only ask for the time of a record.
  expect(scans.flatMap(({ mock }) => mock.calls).filter(([, bytesMax]) => bytesMax === 1_048_576)).toEqual([])
  const paged = await search({ recordsMax: 2 })
  expect(paged).toMatchObject(whole)
  expect(paged.calls).toBeGreaterThan(2)
  expect(await search({ terms: ['n > 5'], partition: 1 })).toMatchObject({ numbers: [9, 15], lookedAt: 9 })
  expect(await search({ until: 1n })).toMatchObject({ numbers: [] })

  const live = { topic: 'keyed', key, live: true, recordsMax: 1 }
  const { ranges } = await consoleOf(0).searchRecords(live)
  await fill('keyed', 18, 22)
  const news = { records: [{ partition: 0 }], lookedAt: 4n, leftOut: 1n }
  expect(await consoleOf(0).searchRecords({ ...live, ranges })).toMatchObject({ ...news, partitionsIndexing: [] })

  vi.spyOn(partitions[1]!.keys, 'read').mockRejectedValue(new MillraceError('REPLICA_BEHIND', 'it is being built'))
  expect(await search({})).toMatchObject({ numbers: [...whole.numbers, 18, 21], lookedAt: 22, indexing: [1] })
  expect(await consoleOf(0).searchRecords({ ...live, ranges })).toMatchObject({ ...news, partitionsIndexing: [1] })
})

test('a long value comes from shortly before the match on', async () => {
  await append(0, `${'ä'.repeat(50_000)} here ${'ö'.repeat(50_000)}`)
  const { records } = await consoleOf(0).searchRecords({ topic: 'orders', terms: ['HERE'], valueBytesMax: 1_000 })
  const { record, valueBytes, valueFrom } = records[0]!
  expect(valueBytes).toBe(200_006)
  const shown = new TextDecoder('utf-8', { fatal: true }).decode(record!.value)
  expect(shown).toMatch(/^ä{40,60} here ö+$/)
  expect(valueFrom).toBeGreaterThan(99_000)
})

test('what cannot be asked is refused by name', async () => {
  await expect(consoleOf(0).searchRecords({ topic: 'mails' })).rejects.toThrow(/topic mails/)
  await expect(consoleOf(0).readHistory({ series: ['disk/1'] })).rejects.toThrow('series "disk/1"')
  await expect(consoleOf(0).listTopicRows({ page: { order: 'price' } })).rejects.toThrow('is none of name')
})

test('a node that is admitted but has never joined is not listed', async () => {
  const cluster = createClient(ClusterService, createConnectTransport({ baseUrl: nodes[0]!.url, httpVersion: '2' }))
  await cluster.admitNode({ node: 4 })
  await expect.poll(async () => (await cluster.describeMembers({})).nodes.map(({ node }) => node)).toContain(4)
  expect((await consoleOf(0).describeNodes({})).nodes.map(({ node }) => node)).toEqual([1, 2, 3])
})

test('a node that is gone is named, and the others answer', async () => {
  await append(0, 'x')
  await nodes[2]!.close()
  await expect
    .poll(async () => (await consoleOf(0).describeNodes({})).nodes.map(({ answers }) => answers), { timeout: 20_000 })
    .toEqual([true, true, false])
})
