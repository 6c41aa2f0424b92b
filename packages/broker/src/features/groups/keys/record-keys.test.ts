/** Node 2 asks node 1, which leads a partition with twenty running jobs and needs 200 ms to read each key. */
import { ConsumerOrder, GroupService, TopicService } from '@millrace/proto'
import { FEATURE_LEVEL } from '@millrace/record'
import { performance } from '@millrace/record/real-timers'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../../testing/memory-nodes.ts'

const GROUP = { topic: 'jobs', group: 'billing' }
const JOBS = 20
/** How long node 2 waits for the answer of node 1. */
const WAIT_MS = 1_000
let nodes: readonly MemoryNode[]
let readingMs: number

beforeEach(async () => {
  nodes = await startMemoryNodes(3)
  const { context, cluster, topics, url } = nodes[0]!
  await expect.poll(() => nodes.every(node => node.topics.featureLevel === FEATURE_LEVEL)).toBe(true)
  await context.call(TopicService.method.createTopic, { name: 'jobs', config: { partitions: 1 } })
  await cluster.lead('jobs', 0, 1)
  await context.call(GroupService.method.createGroup, GROUP)
  for (let i = 0; i < JOBS; i++) await fetch(`${url}/v1/topics/jobs/records?key=k${i}`, { method: 'POST', body: 'v' })
  const taken = await fetch(`${url}/v1/topics/jobs/groups/billing/take?waitMs=20000&max=${JOBS}`, { method: 'POST' })
  expect(await taken.json()).toMatchObject({ records: { length: JOBS } })

  readingMs = 0
  const startMs = performance.now()
  vi.spyOn(performance, 'now').mockImplementation(() => startMs + readingMs)
  vi.spyOn(topics.partition('jobs', 0)!.groups, 'readKeys').mockImplementation(async function* (offsets) {
    const beganMs = readingMs
    for (const [i, offset] of offsets.entries()) {
      // Concurrent reads share their time.
      await Promise.resolve()
      readingMs = Math.max(readingMs, beganMs + 200 * (i + 1))
      yield [offset, Uint8Array.of(offset)]
    }
  })
})
afterEach(async () => {
  vi.restoreAllMocks()
  await Promise.all(nodes.map(node => node.close()))
})

const keyCount = (records: readonly { key?: Uint8Array | undefined }[]) => records.filter(({ key }) => key).length

test('a page has all records in time, and the keys that could be read', async () => {
  const { records } = await nodes[1]!.context.call(GroupService.method.listOpenRecords, GROUP)
  expect(readingMs).toBeLessThan(WAIT_MS)
  expect([records.length, keyCount(records)]).toEqual([JOBS, 12])
})

test('the time for keys includes the wait for a majority', async () => {
  vi.spyOn(nodes[0]!.topics.partition('jobs', 0)!.core, 'readBarrier').mockImplementation(async () => {
    readingMs += 600
  })
  const { records } = await nodes[1]!.context.call(GroupService.method.listOpenRecords, GROUP)
  expect(readingMs).toBeLessThan(WAIT_MS)
  expect([records.length, keyCount(records)]).toEqual([JOBS, 0])
})

test('a filter by key reads four keys at a time', async () => {
  const group = { topic: 'jobs', group: 'unordered' }
  await nodes[0]!.context.call(GroupService.method.createGroup, { ...group, options: { order: ConsumerOrder.NONE } })
  await fetch(`${nodes[0]!.url}/v1/topics/jobs/groups/unordered/take?waitMs=20000&max=${JOBS}`, { method: 'POST' })
  const { records } = await nodes[1]!.context.call(GroupService.method.listOpenRecords, {
    ...group,
    key: Uint8Array.of(7),
  })
  expect(records.map(({ record }) => record!.offset)).toEqual([7n])
  expect(readingMs).toBe((JOBS / 4) * 200)
})

test('a description has all counts in time, and the keys that could be read', async () => {
  const [view] = (await nodes[1]!.context.call(GroupService.method.describeGroup, GROUP)).partitions
  expect(readingMs).toBeLessThan(WAIT_MS)
  expect([view!.handedOut, keyCount(view!.handedOutRecords)]).toEqual([JOBS, 12])
})

test('the node that was asked has the time to read more keys', async () => {
  const { records } = await nodes[0]!.context.call(GroupService.method.listOpenRecords, GROUP)
  expect(keyCount(records)).toBe(JOBS)
})
