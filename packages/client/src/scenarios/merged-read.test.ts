// @module-tag slow
// Browsers open six connections to a host, and a read of many partitions takes one of them.
import { afterEach, beforeEach, expect, test } from 'vitest'
import { connect as connectNode } from '../index.ts'
import type { TopicRead } from '../reader/topic-read.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { nodeDial } from '../transport/node-dial.ts'
import { type Client, type ClientStatus, connect, MillraceError, type Topic, text } from '../web.ts'

type Values = Record<number, string[]>

const PARTITIONS = 8

let cluster: FakeCluster
let client: Client
let topic: Topic<string>

beforeEach(async () => {
  cluster = await FakeCluster.start({ wide: PARTITIONS })
  // The client of browsers, over connections that a test can break.
  client = connect({ urls: cluster.urls, dial: nodeDial }, { topicAgeMaxMs: 50, closeTimeoutMs: 50 })
  topic = client.topic('wide', { value: text })
})
afterEach(async () => {
  await client.close()
  await cluster[Symbol.asyncDispose]()
})

const partitions = Array.from({ length: PARTITIONS }, (_, i) => i)

async function fill(...values: string[]): Promise<void> {
  for (const value of values) for (const partition of partitions) await topic.append({ value, partition })
}

/** Reads `count` records, or to the end: values of each partition, in order. The read can go on. */
async function collect(read: TopicRead<string, string>, count = Number.POSITIVE_INFINITY): Promise<Values> {
  const seen: Values = {}
  for (let left = count; left > 0; ) {
    const { value: batch, done } = await read.next()
    if (done) break
    seen[batch.partition] = [...(seen[batch.partition] ?? []), ...batch.records.map(record => record.value)]
    left -= batch.records.length
  }
  return seen
}

const each = (...values: string[]): Values => Object.fromEntries(partitions.map(partition => [partition, values]))

test('all partitions come through one stream, and appends beside it', async () => {
  await fill('a')
  const read = topic.read({ from: 'earliest', live: true })
  expect(await collect(read, 8)).toEqual(each('a'))
  expect(cluster.mergedReads).toBe(1)
  expect(cluster.singleReads).toBe(0)
  await fill('b')
  expect(await collect(read, 8)).toEqual(each('b'))
  await read.return()
  await expect.poll(() => cluster.partition('wide', 7).readers).toBe(0)
})

test('ends where it should', async () => {
  await fill('a', 'b')
  expect(await collect(topic.read({ from: 'earliest' }))).toEqual(each('a', 'b'))
  expect(await collect(topic.read({ from: { last: 3 } }))).toEqual({ 5: ['b'], 6: ['b'], 7: ['b'] })
})

test('a broker without such streams is read partition by partition', async () => {
  cluster.isFirstRelease = true
  await fill('a')
  expect(await collect(topic.read({ from: 'earliest' }))).toEqual(each('a'))
  expect(cluster.singleReads).toBe(PARTITIONS)
})

test('partitions that are added come in', async () => {
  await fill('a')
  const seen = collect(topic.read({ from: 'earliest', live: true }), 9)
  await expect.poll(() => cluster.partition('wide', 7).readers).toBe(1)
  cluster.addTopic('wide', PARTITIONS + 1)
  await expect.poll(() => topic.append({ value: 'new', partition: 8 }).catch(() => null)).toMatchObject({ offset: 0 })
  expect(await seen).toEqual({ ...each('a'), 8: ['new'] })
})

test('after a lost connection all go on behind their last records', async () => {
  await fill('a')
  const read = topic.read({ from: 'earliest', live: true })
  expect(await collect(read, 8)).toEqual(each('a'))
  for (const node of cluster.nodes) for (const session of node.sessions) session.destroy()
  await fill('b', 'c')
  expect(await collect(read, 16)).toEqual(each('b', 'c'))
  await read.return()
})

test('a partition without a leader does not stop the others, and comes later', async () => {
  await fill('a')
  const partition = cluster.partition('wide', 3)
  partition.refusal = new MillraceError('NO_LEADER', 'there is an election')
  const states: ClientStatus['state'][] = []
  client.status$.subscribe(({ state }) => states.push(state))
  const read = topic.read({ from: 'earliest', live: true })
  const { 3: missing, ...others } = each('a')
  expect(await collect(read, 7)).toEqual(others)
  const next = collect(read, 1)
  await expect.poll(() => states.at(-1)).toBe('reconnecting')
  partition.refusal = undefined
  expect(await next).toEqual({ 3: missing })
  expect(states.at(-1)).toBe('connected')
  await read.return()
})

test('an error that trying again does not help ends the read', async () => {
  cluster.partition('wide', 3).refusal = new MillraceError('PARTITION_HALTED', 'damage')
  await expect(collect(topic.read({ from: 'earliest', live: true }))).rejects.toMatchObject({
    code: 'PARTITION_HALTED',
  })
})

test('in Node: where all nodes have one address, and for many partitions', async () => {
  await fill('a')
  cluster.addTopic('wide', 20)
  for (const [routing, merged] of [
    ['leader', 0],
    ['any', 1],
  ] as const) {
    await using node = connectNode(cluster.urls, { routing })
    cluster.mergedReads = 0
    expect(await collect(node.topic('wide', { value: text }).read({ from: 'earliest' }))).toEqual(each('a'))
    expect(cluster.mergedReads).toBe(merged)
  }
})
