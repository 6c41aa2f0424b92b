import { FEATURE_LEVEL } from '@millrace/record'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { HeldBytes } from '../../access/held-bytes.ts'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import type { NewStream, StreamFollower, StreamPage } from './streams.ts'

const JSON_TYPE = 'application/json'
const texts = (page: StreamPage | undefined) => page!.chunks.map(({ data }) => Buffer.from(data).toString())

/** The calls of one node for one stream. */
async function on(node: MemoryNode, name: string, topic = 'chats') {
  const { streams } = node.context.features
  const ref = await streams.find(topic, name)
  const all = async (from = '-1'): Promise<string[]> => {
    const page = await streams.read(ref, from, 4)
    return page.isUpToDate ? texts(page) : [...texts(page), ...(await all(page.offset))]
  }
  return {
    all,
    create: (request: NewStream = {}) => streams.create(ref, { contentType: JSON_TYPE, ...request }),
    append: (body: string, more = {}) =>
      streams.append(ref, { contentType: JSON_TYPE, body: Buffer.from(body), ...more }),
    delete: () => streams.delete(ref),
    describe: () => streams.describe(ref),
    follow: (from = '-1', idleMs = 60_000) =>
      streams.follow(ref, from, { held: new HeldBytes(1e8).of('test'), idleMs }),
  }
}

async function untilClosed(follower: StreamFollower): Promise<string[]> {
  const seen: string[] = []
  for (let page = await follower.next(); page !== undefined; page = await follower.next()) seen.push(...texts(page))
  follower.close()
  return seen
}

let nodes: readonly MemoryNode[]

beforeAll(async () => {
  nodes = await startMemoryNodes(4)
  await vi.waitFor(() => expect(nodes[0]!.topics.featureLevel).toBe(FEATURE_LEVEL), 10_000)
  await nodes[0]!.topics.create({ name: 'chats', config: { partitions: 1, keys: true }, ifNotExists: false })
  await nodes[0]!.topics.create({ name: 'wide', config: { partitions: 4, keys: true }, ifNotExists: false })
})
afterAll(async () => {
  for (const node of nodes) await node.close()
})

describe.each([
  ['the leader', 0],
  ['a follower', 1],
  ['a node without a replica', 3],
])('on %s', (_, at) => {
  test('a stream is created, written, read and closed', async () => {
    const chat = await on(nodes[at]!, `basic/${at}`)
    expect((await chat.create({ body: Buffer.from('[1, 2]') })).isCreated).toBe(true)
    expect((await chat.create()).isCreated).toBe(false)
    const { offset } = await chat.append('{"n": 9007199254740993}')
    await chat.append('4', { closes: true })
    expect(await chat.all()).toEqual(['1', '2', '{"n": 9007199254740993}', '4'])
    expect(await chat.all(offset)).toEqual(['4'])
    await expect(chat.append('5')).rejects.toMatchObject({ code: 'STREAM_CLOSED' })
  })

  test('live readers get everything once and in order, also one that is slow', async () => {
    const writer = await on(nodes[2]!, `live/${at}`)
    await writer.create()
    const chat = await on(nodes[at]!, `live/${at}`)
    const quick = untilClosed(chat.follow())
    const slow = chat.follow()
    await slow.next()
    const sent = Array.from({ length: 60 }, (_, i) => JSON.stringify(`${i}`.padEnd(i % 7 === 0 ? 30_000 : 9)))
    for (const body of sent) await writer.append(body)
    await writer.append('', { closes: true })
    expect(await quick).toEqual(sent)
    expect(await untilClosed(slow)).toEqual(sent)
  })

  test('a live reader fails when its stream is deleted, also if the name is taken again', async () => {
    const chat = await on(nodes[at]!, `deleted/${at}`)
    await chat.create()
    const follower = chat.follow()
    await follower.next()
    await chat.delete()
    await chat.create({ body: Buffer.from('1') })
    await expect(follower.next()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
    follower.close()
    expect(nodes[at]!.context.counters.readStreams).toBe(0)
  })
})

test('a quiet reader gets empty pages, and keeps a stream with a time to live alive', { tags: ['slow'] }, async () => {
  const chat = await on(nodes[1]!, 'quiet')
  await chat.create({ ttlSeconds: 2 })
  const follower = chat.follow('now', 750)
  for (let i = 0; i < 4; i++) expect(texts(await follower.next())).toEqual([])
  follower.close()
  await chat.describe()
})

test('a reader that takes no pages keeps a stream with a time to live alive, too', {
  tags: ['slow'],
  timeout: 15_000,
}, async () => {
  const chat = await on(nodes[1]!, 'stalled')
  const { info } = await chat.create({ ttlSeconds: 2 })
  const follower = chat.follow()
  await follower.next()
  await chat.append(JSON.stringify('more than is kept for a busy reader'.repeat(200)))
  await vi.waitFor(() => expect(Date.now()).toBeGreaterThan(info.createTimeMs + 3_000), 10_000)
  expect(texts(await follower.next())).toHaveLength(1)
  follower.close()
})

test('forks inherit across partitions, and their source stays taken until the last one is gone', async () => {
  const [a, b, c] = await Promise.all(['a', 'd', 'f'].map((name, i) => on(nodes[i]!, name, 'wide')))
  const { info } = await a!.create({ body: Buffer.from('[1,2]') })
  const late = await a!.append('[3,4,5]')
  await b!.create({ fork: { source: 'a', offset: info.offset, subOffset: 2 }, body: Buffer.from('"b"') })
  await c!.create({ fork: { source: 'd' } })
  await c!.append('"c"')
  await a!.delete()
  await b!.delete()
  expect(await c!.all()).toEqual(['1', '2', '3', '4', '"b"', '"c"'])
  expect(await c!.all(info.offset)).toEqual(['3', '4', '"b"', '"c"'])
  await expect(c!.all(late.offset)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  await expect(a!.describe()).rejects.toMatchObject({ code: 'STREAM_GONE' })
  await expect(a!.create()).rejects.toMatchObject({ code: 'STREAM_CONFLICT' })
  expect((await c!.create({ fork: { source: 'd' } })).isCreated).toBe(false)
  await c!.delete()
  await expect(a!.describe()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
  expect((await b!.create()).isCreated).toBe(true)
})

test('a deleted source forgets more dead forks than one step tells of', async () => {
  const source = await on(nodes[1]!, 'many', 'wide')
  await source.create()
  const forks = await Promise.all(Array.from({ length: 70 }, (_, i) => on(nodes[1]!, `many/${i}`, 'wide')))
  await forks[0]!.create({ fork: { source: 'many' } })
  await Promise.all(forks.slice(1).map(fork => fork.create({ fork: { source: 'many' } }).then(fork.delete)))
  await source.delete()
  await expect(source.describe()).rejects.toMatchObject({ code: 'STREAM_GONE' })
  await forks[0]!.delete()
  await expect(source.describe()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
})

test('topics that do not keep all records have no streams', async () => {
  const config = { partitions: 1, keys: true, cleanupPolicy: 'compact' } as const
  await nodes[0]!.topics.create({ name: 'compact', config, ifNotExists: false })
  await expect((await on(nodes[0]!, 'x', 'compact')).create()).rejects.toThrow('cleanup policy compact')
})

test.for([0, 1, 3])('readers at node %i take a large message only as their budget allows', async at => {
  const writer = await on(nodes[0]!, `large/${at}`)
  await writer.create()
  const { streams } = nodes[at]!.context.features
  const ref = await streams.find('chats', `large/${at}`)
  const held = new HeldBytes(32 * 1_048_576).of('test')
  const followers = Array.from({ length: 40 }, () => streams.follow(ref, '-1', { held, idleMs: 60_000 }))
  await Promise.all(followers.map(follower => follower.next()))
  const bytes = { now: 0, most: 0 }
  const reads = followers.map(async follower => {
    const { length } = (await follower.next())!.chunks[0]!.data
    bytes.now += length
    bytes.most = Math.max(bytes.most, bytes.now)
    // This answer follows the pages that other readers have asked for.
    await streams.describe(ref)
    bytes.now -= length
    follower.close()
  })
  await Promise.all([writer.append(JSON.stringify('x'.repeat(500_000))), ...reads])
  expect(bytes.most).toBeLessThanOrEqual(held.bytesMax)
})

test('writers and readers go on when the leader stops', async () => {
  const chat = await on(nodes[3]!, 'failover')
  await chat.create()
  const readers = [chat.follow(), (await on(nodes[1]!, 'failover')).follow()].map(untilClosed)
  await vi.waitFor(() => expect(nodes[1]!.context.counters.readStreams).toBeGreaterThan(0))
  const sent = Array.from({ length: 40 }, (_, i) => String(i))
  let stopped: Promise<void> | undefined
  for (const [sequence, body] of sent.entries()) {
    if (sequence === 10) stopped = nodes[0]!.close()
    await chat.append(body, { producer: { id: 'p', epoch: 0, sequence }, closes: sequence === 39 })
  }
  await stopped
  expect(await Promise.all(readers)).toEqual([sent, sent])
}, 30_000)
