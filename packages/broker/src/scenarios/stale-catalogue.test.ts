/** Node 3 hears nothing of the catalogue, and still takes part in its partitions. It must not act on what it knows. */
// @module-tag slow
import { FlowService, GroupService, LogService, TopicService } from '@millrace/proto'
import { FEATURE_LEVEL, keyHash, partitionOf } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { openPartitionRead } from '../core/read/partition-read.ts'
import { type MemoryNode, startMemoryNodes } from '../testing/memory-nodes.ts'

let nodes: readonly MemoryNode[]
let first: MemoryNode
let third: MemoryNode

beforeEach(async () => {
  const quickRetention = { retentionIntervalMs: 20, logStore: { segmentBytesMax: 1 } }
  nodes = await startMemoryNodes(3, { appendTimeoutMs: '1s' }, quickRetention)
  first = nodes[0]!
  third = nodes[2]!
  await expect
    .poll(() => nodes.every(({ topics }) => topics.featureLevel === FEATURE_LEVEL && topics.hasCaughtUp))
    .toBe(true)
  await first.topics.create({ name: 'orders', config: { partitions: 1 }, ifNotExists: false })
})
afterEach(() => Promise.all(nodes.map(node => node.close())))

/** @returns a function that ends the silence */
function silence(group: number): () => void {
  const { network } = first.cluster
  network.setFilter((from, to, message) => message.group !== group || (from !== 3 && to !== 3))
  return () => network.setFilter(undefined)
}

async function addPartition(): Promise<void> {
  await first.cluster.onLeader(leader => leader.alter('orders', { partitions: 2 }))
  await expect.poll(() => first.topics.leaderOf('orders', 1)).toBeGreaterThan(0)
}

const post = async ({ url }: MemoryNode, path: string, body = 'paid') =>
  (await (
    await fetch(`${url}/v1/topics/orders/${path}`, { method: 'POST', body: Buffer.from(body) })
  ).json()) as Record<string, unknown>

const MOVED_KEY = ['a', 'b', 'c', 'd', 'e', 'f'].find(key => partitionOf(keyHash(Buffer.from(key)), 2) === 1)!

test('a new leader stores no id until it knows where keys have moved; other records go on', async () => {
  const heal = silence(0)
  await addPartition()
  const payment = `records?key=${MOVED_KEY}&id=payment-1`
  await expect.poll(() => post(first, payment)).toMatchObject({ partition: 1, offset: 0 })
  await first.cluster.lead('orders', 0, 3)
  expect(await post(third, payment)).toMatchObject({ error: { code: 'LEADER_STARTING', outcome: 'not_stored' } })
  expect(await post(third, 'records')).toMatchObject({ partition: 0, offset: 0 })
  heal()
  await expect.poll(() => post(third, `${payment}&partition=0`)).toMatchObject({ offset: 0, duplicate: true })
  expect(third.topics.partition('orders', 0)!.core.highWatermark).toBe(1)
})

test.for([
  ['a new leader', 1],
  ['an established leader', 3],
] as const)(
  '%s takes no job of a flow until it knows whether the topic of the flow was replaced',
  async ([, leader]) => {
    const flow = { topic: 'reports', id: 'import' }
    const create = () =>
      first.context.call(TopicService.method.createTopic, { name: flow.topic, config: { partitions: 1 } })
    const appendJob = () => post(third, 'records?partOf=reports/import')
    const reported = () => first.context.call(FlowService.method.describeFlow, flow)
    const oneJob = { flow: { after: [{ counts: { appended: 1n } }] } }
    await create()
    await expect.poll(appendJob).toMatchObject({ offset: 0 })
    await expect.poll(reported).toMatchObject(oneJob)
    await first.cluster.lead('orders', 0, leader)
    await third.topics.waitCatalogue()
    const heal = silence(0)
    await first.cluster.lead('orders', 0, 3)
    await first.context.call(TopicService.method.deleteTopic, { name: flow.topic })
    const created = create()
    await expect.poll(() => first.topics.list().length).toBe(2)
    expect(await appendJob()).toMatchObject({ error: { code: 'LEADER_STARTING', outcome: 'not_stored' } })
    heal()
    await created
    await expect.poll(appendJob).toMatchObject({ offset: 1 })
    await expect.poll(reported).toMatchObject(oneJob)
  },
)

test('a leader that has caught up in its term stores ids while the catalogue is out of reach', async () => {
  await first.cluster.lead('orders', 0, 3)
  await third.topics.waitCatalogue()
  silence(0)
  expect(await post(third, 'records?id=payment-1')).toMatchObject({ offset: 0 })
})

test('a new leader hands out no records until it has caught up', async () => {
  await post(first, 'records')
  await first.context.call(GroupService.method.createGroup, { topic: 'orders', group: 'billing' })
  await third.topics.waitCatalogue()
  const heal = silence(0)
  await first.cluster.lead('orders', 0, 3)
  expect(await post(third, 'groups/billing/take?waitMs=300', '')).toMatchObject({ records: [] })
  const taken = post(third, 'groups/billing/take?waitMs=20000', '')
  heal()
  expect(await taken).toMatchObject({ records: [{ offset: 0 }] })
})

test('calls about all partitions do not leave out the new ones', async () => {
  await first.context.call(GroupService.method.createGroup, { topic: 'orders', group: 'billing' })
  await third.topics.waitCatalogue()
  const heal = silence(0)
  await addPartition()
  await expect.poll(() => post(first, 'records?partition=1', 'after')).toMatchObject({ offset: 0 })
  const url = `${third.url}/v1/topics/orders/records`
  const resumed = { headers: { accept: 'text/event-stream', 'last-event-id': '0:0,1:0' } }
  const calls = () =>
    Promise.allSettled([
      fetch(url).then(response => response.text()),
      fetch(url, resumed).then(response => response.text()),
      third.context.call(LogService.method.listOffsets, { topic: 'orders' }),
      third.context.call(GroupService.method.seekGroup, { topic: 'orders', group: 'billing', dryRun: true }),
    ])
  const refusedByHttp = { value: expect.stringContaining('NO_LEADER') }
  const refused = { reason: { code: 'NO_LEADER' } }
  expect(await calls()).toMatchObject([refusedByHttp, refusedByHttp, refused, refused])
  heal()
  await expect.poll(() => third.topics.partition('orders', 1)?.core.leaderNode).toBeGreaterThan(0)
  const [withRecord, both] = [{ value: expect.stringContaining('after') }, { value: { partitions: [{}, {}] } }]
  expect(await calls()).toMatchObject([withRecord, withRecord, both, both])
})

test('a request that only names a topic may be retried when the topic was deleted and created again', async () => {
  await third.topics.waitCatalogue()
  const heal = silence(0)
  await first.context.call(TopicService.method.deleteTopic, { name: 'orders' })
  const created = first.topics.create({ name: 'orders', config: { partitions: 1 }, ifNotExists: false })
  await expect.poll(() => third.topics.leaderOf('orders', 0)).toBe(0)
  const begun = vi.spyOn(third.context.writes, 'run')
  const answer = post(third, 'records')
  await expect.poll(() => begun.mock.calls.length, { interval: 5 }).toBe(1)
  heal()
  expect(await answer).toMatchObject({ error: { retryable: true, outcome: 'not_stored' } })
  await created
  await expect.poll(() => post(third, 'records')).toMatchObject({ offset: 0 })
})

test('a take creates a group whose deletion the node has not heard of', async () => {
  const group = { topic: 'orders', group: 'billing' }
  await first.context.call(GroupService.method.createGroup, group)
  await expect.poll(() => post(first, 'records')).toMatchObject({ partition: 0 })
  await third.topics.waitCatalogue()
  const heal = silence(0)
  await first.context.call(GroupService.method.deleteGroup, group)
  const taken = post(third, 'groups/billing/take?waitMs=20000', '')
  await vi.waitUntil(() => third.context.counters.forwardsFailed > 0, { timeout: 20_000 })
  heal()
  expect(await taken).toMatchObject({ records: [{ offset: 0 }] })
})

test('the receipt of an added partition is settled once the node has caught up, and not refused', async () => {
  await first.context.call(GroupService.method.createGroup, { topic: 'orders', group: 'billing' })
  await third.topics.waitCatalogue()
  const heal = silence(0)
  await addPartition()
  await expect.poll(() => post(first, 'records?partition=1')).toMatchObject({ offset: 0 })
  const { records } = await post(first, 'groups/billing/take?waitMs=20000', '')
  const { receipt } = (records as { receipt: string }[])[0]!
  const ack = [{ receipt, append: [{ topic: 'orders', partition: 0, value: 'result' }] }]
  const settle = () => post(third, 'groups/billing/settle', JSON.stringify({ ack }))
  expect(await settle()).toMatchObject({ error: { code: 'NO_LEADER' } })
  heal()
  await expect.poll(settle).toMatchObject({ settled: 1 })
  await expect.poll(() => first.topics.partition('orders', 0)!.core.highWatermark).toBe(1)
})

test.each(['before', 'after'])(
  'a node that leads from %s a limit was raised removes nothing by the old one',
  async when => {
    const limitTo = (retentionBytes: number) =>
      first.cluster.onLeader(leader => leader.alter('orders', { retentionBytes }))
    const replica = first.cluster.replica(3, 'orders', 0)!
    await limitTo(1)
    if (when === 'before') await first.cluster.lead('orders', 0, 3)
    await third.topics.waitCatalogue()
    const heal = silence(0)
    await limitTo(0)
    await first.cluster.lead('orders', 0, 3)
    for (let offset = 0; offset < 3; offset++) expect(await post(third, 'records')).toMatchObject({ offset })
    // Each pass of retention makes this call.
    const passes = vi.spyOn(replica.handle.log, 'limitSegmentAge').mock.calls
    await expect.poll(() => passes.length).toBeGreaterThan(2)
    heal()
    await third.topics.waitCatalogue()
    // A log start that was proposed would be committed before this record.
    expect(await post(third, 'records')).toMatchObject({ offset: 3 })
    expect(replica.core.logStartOffset).toBe(0)
    await limitTo(1)
    await expect.poll(() => replica.core.logStartOffset).toBeGreaterThan(0)
  },
)

test('a trim does not remove the records of a consumer group that the leader has not heard of', async () => {
  await first.cluster.lead('orders', 0, 3)
  await post(third, 'records')
  await third.topics.waitCatalogue()
  const heal = silence(0)
  await first.context.call(GroupService.method.createGroup, { topic: 'orders', group: 'billing' })
  const trim = () => third.context.call(TopicService.method.trimPartition, { topic: 'orders', beforeOffset: 1n })
  await expect(trim()).rejects.toMatchObject({ code: 'NO_LEADER', retryable: true })
  heal()
  await expect.poll(() => trim().catch(error => error)).toMatchObject({ code: 'GROUP_BEHIND' })
  expect(third.topics.partition('orders', 0)!.core.logStartOffset).toBe(0)
})

test('a replica that is behind does not call the position of a reader out of range', async () => {
  const replica = third.topics.partition('orders', 0)!
  const heal = silence(replica.core.group)
  await post(first, 'records')
  const open = (offset: number) => {
    const limits = { batchBytesMax: 1_000, idleMs: 1_000, signal: AbortSignal.abort() }
    return openPartitionRead(third.context, replica, {
      ...limits,
      from: { type: 'offset', offset },
      live: true,
      anyReplica: true,
    })
  }
  await expect(open(1)).rejects.toMatchObject({ code: 'NO_LEADER', retryable: true })
  heal()
  await expect.poll(() => open(1)).toMatchObject({ startOffset: 1 })
  await expect(open(2)).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' })
})

test('a leader that no majority confirms does not call an offset out of range', async () => {
  await first.cluster.lead('orders', 0, 3)
  const trim = () => third.context.call(TopicService.method.trimPartition, { topic: 'orders', beforeOffset: 1n })
  await expect(trim()).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' })
  vi.spyOn(third.topics.partition('orders', 0)!.core, 'readBarrier').mockRejectedValue(new Error('deposed'))
  await expect(trim()).rejects.toMatchObject({ code: 'NO_LEADER', retryable: true })
})
