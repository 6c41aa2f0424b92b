/** ListStreams on three nodes, and the search of one partition behind it. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { type ListStreamsRequestSchema, type ListStreamsResponse, StreamService } from '@millrace/proto'
import { FEATURE_LEVEL, MillraceError } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import { creationsBelow } from './find-creations.ts'

let nodes: readonly MemoryNode[]
beforeEach(async () => {
  nodes = await startMemoryNodes(3)
  await vi.waitUntil(() => nodes.every(({ topics }) => topics.featureLevel === FEATURE_LEVEL), 10_000)
  await nodes[0]!.topics.create({ name: 'chats', config: { partitions: 3, keys: true }, ifNotExists: false })
  await nodes[0]!.topics.create({ name: 'one', config: { partitions: 1, keys: true }, ifNotExists: false })
})
afterEach(async () => {
  await Promise.all(nodes.map(node => node.close()))
})

const serviceOf = (node: number) =>
  createClient(StreamService, createConnectTransport({ baseUrl: nodes[node]!.url, httpVersion: '2' }))

/** Each in a later millisecond than the one before, so that their order is certain. @returns their times */
async function createInTurn(names: readonly string[], topic = 'chats'): Promise<number[]> {
  const service = serviceOf(0)
  const times: number[] = []
  for (const stream of names) {
    const beforeMs = Date.now()
    await vi.waitUntil(() => Date.now() > beforeMs + 1, { interval: 1 })
    times.push(Date.now())
    await service.createStream({ topic, stream, body: Buffer.from('hello') })
  }
  return times
}

/** Each page from another node. */
async function listAll(request: MessageInitShape<typeof ListStreamsRequestSchema> = {}) {
  const pages: ListStreamsResponse[] = []
  do {
    const cursor = pages.at(-1)?.cursor ?? new Uint8Array()
    pages.push(await serviceOf(pages.length % 3).listStreams({ topic: 'chats', ...request, cursor }))
  } while (pages.at(-1)!.cursor.length > 0)
  return { pages, names: pages.flatMap(({ streams }) => streams.map(({ name }) => name)) }
}

const numbered = (count: number) => Array.from({ length: count }, (_, i) => `chat/${i}`)

test('lists the newest first across partitions and pages, by prefix and by time', { tags: ['slow'] }, async () => {
  const names = numbered(30)
  const times = await createInTurn(names)
  for (const size of [1, 7, 0]) {
    const listed = await listAll({ size })
    expect(listed.names).toEqual(names.toReversed())
    expect(Math.max(...listed.pages.map(({ streams }) => streams.length))).toBe(size || 30)
    expect(listed.pages.some(({ isIncomplete }) => isIncomplete)).toBe(false)
  }
  expect((await listAll({ prefix: 'chat/2' })).names).toEqual(names.filter(name => name[5] === '2').toReversed())
  expect((await listAll({ since: BigInt(times[27]! - 1) })).names).toEqual(['chat/29', 'chat/28', 'chat/27'])
})

test('keeps the order where one partition needs more calls than the others', async () => {
  const names = numbered(9)
  await createInTurn(names)
  const body = new Uint8Array(1_000_000).map(() => Math.random() * 256)
  const append = { topic: 'chats', stream: 'chat/8', contentType: 'application/octet-stream', body }
  for (let i = 0; i < 5; i++) await serviceOf(0).appendToStream(append)
  const listed = await listAll()
  expect(listed.names).toEqual(names.toReversed())
  expect(listed.pages[0]).toMatchObject({ streams: [], left: expect.toSatisfy(left => left > 0n) })
})

test('lists a stream once and as it is now, and none that was deleted', async () => {
  const service = serviceOf(1)
  await createInTurn(['again', 'deleted', 'source', 'closed'])
  await service.createStream({ topic: 'chats', stream: 'fork', fork: { source: 'source' } })
  for (const stream of ['again', 'deleted', 'source']) await service.deleteStream({ topic: 'chats', stream })
  await service.appendToStream({ topic: 'chats', stream: 'closed', closes: true })
  await fetch(`${nodes[0]!.url}/v1/topics/chats/records?key=plain`, { method: 'POST', body: 'no stream' })
  await createInTurn(['again'])
  const { pages } = await listAll()
  const states = pages.flatMap(({ streams }) => streams.map(({ name, isClosed }) => `${name} ${isClosed}`))
  expect(states.toSorted()).toEqual(['again false', 'closed true', 'fork false'])
})

test('says when retention has removed creations', async () => {
  const times = await createInTurn(['old', 'kept', 'new'], 'one')
  await fetch(`${nodes[0]!.url}/v1/topics/one/records?partition=0&before=1`, { method: 'DELETE' })
  expect(await listAll({ topic: 'one' })).toMatchObject({ names: ['new', 'kept'], pages: [{ isIncomplete: true }] })
  const recent = await listAll({ topic: 'one', since: BigInt(times[2]! - 1) })
  expect(recent).toMatchObject({ names: ['new'], pages: [{ isIncomplete: false }] })
})

test('refuses a cursor that is none, or one of another topic', async () => {
  await createInTurn(['a', 'b'])
  const service = serviceOf(0)
  for (const cursor of [[0xff], [8, 1]])
    await expect(service.listStreams({ topic: 'chats', cursor: Uint8Array.from(cursor) })).rejects.toThrow('cursor:')
  const { cursor } = await service.listStreams({ topic: 'chats', size: 1 })
  await expect(service.listStreams({ topic: 'one', cursor })).rejects.toThrow('created again')
  await expect(service.listStreams({ topic: 'chats', size: 1_001 })).rejects.toThrow('size')
})

test('reads little in one call, and gets through records of very different sizes', async () => {
  const service = serviceOf(0)
  const names = numbered(120)
  for (const [i, stream] of names.entries()) {
    const body = new Uint8Array(i % 40 < 5 ? 20_000 : 1).map(() => Math.random() * 256)
    await service.createStream({ topic: 'one', stream, body })
  }
  const partition = nodes.map(({ topics }) => topics.partition('one', 0)).find(replica => replica?.core.leading)!
  const read = vi.spyOn(partition.core, 'read')
  const found: string[] = []
  for (let end = partition.core.highWatermark; end > 0; ) {
    read.mockClear()
    const page = await creationsBelow(partition, end, { prefix: '', creationsMax: 1_000, bytesMax: 4_096 })
    expect(read.mock.calls.length).toBeLessThanOrEqual(10)
    expect(Number(page.end)).toBeLessThan(end)
    expect(page.creations.length).toBeLessThan(60)
    found.push(...page.creations.map(({ name }) => name))
    end = Number(page.end)
  }
  expect(found).toEqual(names.toReversed())
})

test('passes over a damaged range only when it is given up', async () => {
  await createInTurn(['a', 'b', 'c', 'd'], 'one')
  const partition = nodes.map(({ topics }) => topics.partition('one', 0)).find(replica => replica?.core.leading)!
  const read = partition.core.read.bind(partition.core)
  const damage = new MillraceError('RANGE_DAMAGED', 'damaged', { details: { firstOffset: 2, nextOffset: 4 } })
  vi.spyOn(partition.core, 'read').mockImplementation(offset =>
    offset === 2 || offset === 3 ? Promise.reject(damage) : read(offset, 1),
  )
  const search = () =>
    creationsBelow(partition, partition.core.highWatermark, { prefix: '', creationsMax: 10, bytesMax: 100_000 })
  await expect(search()).rejects.toBe(damage)
  vi.spyOn(partition.losses, 'isGivenUp').mockResolvedValue(true)
  expect((await search()).creations.map(({ name }) => name)).toEqual(['d', 'c', 'a'])
})
