/** Streams while a node, a replica or a connection fails. */
import { FEATURE_LEVEL, LIMITS, MillraceError } from '@millrace/record'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { HeldBytes } from '../../access/held-bytes.ts'
import type { PeerClients } from '../../core/cluster/node-directory.ts'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import type { NewStream, StreamAppend } from './streams.ts'

const contentType = 'text/plain'

let nodes: readonly MemoryNode[]

/** The calls of one node for one stream. */
async function on(nodeId: number, topic: string, name = 'chat') {
  const { streams } = nodes[nodeId - 1]!.context.features
  const ref = await streams.find(topic, name)
  return {
    create: (request: NewStream = {}) => streams.create(ref, { contentType, ...request }),
    append: (text: string, more: Partial<StreamAppend> = {}) =>
      streams.append(ref, { contentType, body: Buffer.from(text), ...more }),
    delete: () => streams.delete(ref),
    follow: () => streams.follow(ref, '-1', { held: new HeldBytes(1e8).of('test'), idleMs: 60_000 }),
  }
}

/** Node 1 leads it, and node 4 has no replica. */
async function createTopic(name: string): Promise<void> {
  const request = { name, config: { partitions: 1, keys: true }, ifNotExists: false }
  const { topic } = await nodes[0]!.topics.create(request)
  expect(topic.partitions[0]!.replicas.map(({ node }) => node)).toEqual([1, 2, 3])
}

beforeAll(async () => {
  // No test here expects a timeout, and none may need a fast machine to avoid one.
  nodes = await startMemoryNodes(4, { appendTimeoutMs: 100_000 })
  await vi.waitFor(() => expect(nodes[0]!.topics.featureLevel).toBe(FEATURE_LEVEL), 10_000)
  await createTopic('chats')
})
afterEach(() => {
  vi.restoreAllMocks()
  nodes[0]!.cluster.leaveSpace(2, 'enough')
})
afterAll(async () => {
  for (const node of nodes) await node.close()
})

test('a live reader goes on when the replica of its node knows the leader and gets no records', {
  tags: ['slow'],
}, async () => {
  const writer = await on(1, 'chats', 'full')
  await writer.create()
  const reader = (await on(2, 'chats', 'full')).follow()
  await reader.next()
  nodes[0]!.cluster.leaveSpace(2, 'little')
  for (const text of ['before the feed changes', 'after it']) {
    await writer.append(text)
    expect((await reader.next())!.chunks.map(({ data }) => String(data))).toEqual([text])
  }
  const { counters } = nodes[0]!.context
  expect(counters.readStreams).toBe(1)
  nodes[0]!.cluster.leaveSpace(2, 'enough')
  await vi.waitFor(() => expect(counters.readStreams).toBe(0), 20_000)
  await writer.append('from its own replica again')
  expect((await reader.next())!.chunks.map(({ data }) => String(data))).toEqual(['from its own replica again'])
  reader.close()
})

test('an append whose answer was lost is not called "not stored" when its producer is fenced before the retry', async () => {
  const chat = await on(1, 'chats', 'fenced')
  await chat.create()
  const partition = nodes[0]!.topics.partition('chats', 0)!
  const run = partition.streams.run.bind(partition.streams)
  vi.spyOn(partition.streams, 'run').mockImplementationOnce(async (name, step) => {
    await run(name, step)
    await chat.append('new', { producer: { id: 'p', epoch: 1, sequence: 0 } })
    throw new MillraceError('LEADERSHIP_LOST', 'the answer is lost')
  })
  const append = () => chat.append('old', { producer: { id: 'p', epoch: 0, sequence: 0 } })
  await expect(append()).rejects.toMatchObject({ code: 'PRODUCER_FENCED', outcome: 'unknown', details: { epoch: 1 } })
})

test('a refusal that shows that the lost attempt stored nothing stays certain', async () => {
  const chat = await on(1, 'chats', 'closed')
  await chat.create({ isClosed: true })
  const lost = new MillraceError('LEADERSHIP_LOST', 'the answer is lost')
  vi.spyOn(nodes[0]!.topics.partition('chats', 0)!.streams, 'run').mockRejectedValueOnce(lost)
  const appended = chat.append('late', { producer: { id: 'p', epoch: 0, sequence: 0 } })
  await expect(appended).rejects.toMatchObject({ code: 'STREAM_CLOSED', outcome: 'not_stored' })
})

test('a long content type of a close does not end the call that carries the steps of others', async () => {
  const [closed, other] = [await on(3, 'chats', 'long type'), await on(3, 'chats', 'beside it')]
  await Promise.all([closed.create(), other.create()])
  const answers = await Promise.all([
    closed.append('', { closes: true, contentType: 'x'.repeat(5_000) }),
    other.append('y'),
  ])
  expect(answers.map(({ isClosed }) => isClosed)).toEqual([true, false])
})

test('many forks with long lists of sources are passed on in messages that the leader accepts', {
  tags: ['slow'],
}, async () => {
  const nameOf = (i: number) => `deep/${i}`.padEnd(LIMITS.streamNameBytesMax, '-')
  await (await on(1, 'chats', nameOf(0))).create()
  for (let i = 1; i <= 60; i++) await (await on(1, 'chats', nameOf(i))).create({ fork: { source: nameOf(i - 1) } })
  const forks = await Promise.all(Array.from({ length: 256 }, (_, i) => on(3, 'chats', `wide/${i}`)))
  // The first step opens the call to the leader. A message that the leader refuses would make node 3 open another one.
  await (await on(3, 'chats', 'before the forks')).create()
  const calls = vi.spyOn(nodes[2]!.context.directory, 'clients')
  await Promise.all(forks.map(fork => fork.create({ fork: { source: nameOf(60) } })))
  expect(calls.mock.calls.length).toBe(0)
})

test('a node without a replica reaches the leader while the first replica is frozen', async () => {
  await nodes[0]!.cluster.lead('chats', 0, 2)
  const { context } = nodes[3]!
  const clients = context.directory.clients.bind(context.directory)
  const silent = {
    streams: { runSteps: () => ({ [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }) }) },
  }
  vi.spyOn(context, 'isConnected').mockImplementation(node => node !== 1)
  vi.spyOn(context.directory, 'clients').mockImplementation(node =>
    node === 1 ? (silent as unknown as PeerClients) : clients(node),
  )
  expect((await (await on(4, 'chats', 'frozen')).create()).isCreated).toBe(true)
})

test('a node without a replica remembers the leader, and finds the next one', async () => {
  const chat = await on(4, 'chats', 'moving')
  await chat.create()
  const { counters } = nodes[3]!.context
  for (const leader of [2, 3]) {
    await nodes[0]!.cluster.lead('chats', 0, leader)
    await chat.append('first')
    const before = counters.forwards
    await chat.append('second')
    expect(counters.forwards - before).toBe(1)
  }
})
