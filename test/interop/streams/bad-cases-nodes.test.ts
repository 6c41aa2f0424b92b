/** Trouble at the nodes: a full disk, a deleted topic, a stop, and a node that has no replica. */

import { text } from '@millrace/client'
import { nodeDisk } from '@millrace/log-store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { PartitionStreams } from '../../../packages/topics/src/features/streams/partition-streams.ts'
import { Chats, expectRefusal, forkOf, producer, startChats, TEXT, TOPIC } from './bad-cases.ts'

test('a full disk refuses appends with 507, serves reads, and accepts the same numbers later', {
  tags: ['slow'],
}, async () => {
  const { chats } = await startChats()
  await chats.create('chat', '', { 'stream-ttl': '3600' })
  const end = await chats.append('chat', 'a', producer(0))
  await chats.create('old', 'x')
  await chats.create('stopped', 'x')
  const before = await chats.follow('chat')
  const freeBytes = vi.spyOn(nodeDisk, 'freeBytes').mockResolvedValue(200 * 1_048_576)
  onTestFinished(() => freeBytes.mockRestore())
  await expect.poll(() => chats.metric('accepts_appends')).toBe(0)

  expectRefusal(await chats.call('POST', 'chat', { ...TEXT, ...producer(1) }, 'b'), 507, 'DISK_FULL')
  const closing = { ...TEXT, ...producer(1), 'stream-closed': 'true' }
  expectRefusal(await chats.call('POST', 'chat', closing, 'b'), 507, 'DISK_FULL')
  expectRefusal(await chats.call('PUT', 'new', TEXT, 'a'), 507, 'DISK_FULL')
  expectRefusal(await chats.call('PUT', 'fork', { ...TEXT, ...forkOf('old') }, 'a'), 507, 'DISK_FULL')
  expect(await chats.read('chat')).toMatchObject({ status: 200, body: 'a', offset: end })
  expectRefusal(await chats.read('new'), 404, 'UNKNOWN_STREAM')
  expect(await chats.call('POST', 'stopped', { 'stream-closed': 'true' })).toMatchObject({ status: 204 })
  expect(await chats.call('DELETE', 'stopped')).toMatchObject({ status: 204 })
  expectRefusal(await chats.call('PUT', 'new', { ...TEXT, 'stream-closed': 'true' }), 507, 'DISK_FULL')
  const meanwhile = await chats.follow('chat')
  await meanwhile.until('a')

  freeBytes.mockRestore()
  await expect.poll(() => chats.metric('accepts_appends')).toBe(1)
  await chats.append('chat', 'b', producer(1))
  await before.until('ab')
  await meanwhile.until('ab')
  // The fork that was refused does not keep its source.
  await chats.call('DELETE', 'old')
  await chats.create('old')
  await chats.expectNeighbourServed()
})

test('a full disk takes a stop beside appends, also from the client of the writer', { tags: ['slow'] }, async () => {
  const { chats, client } = await startChats()
  const topic = client.topic(TOPIC, { value: text })
  const writer = topic.stream('answer')
  await writer.create({ leaseMs: 60_000 })
  for (let i = 0; i < 10; i++) await chats.create(`s${i}`)
  using _full = vi.spyOn(nodeDisk, 'freeBytes').mockResolvedValue(200 * 1_048_576)
  await expect.poll(() => chats.metric('accepts_appends')).toBe(0)
  const calls = Array.from({ length: 10 }, (_, i) =>
    i % 2 === 0 ? chats.call('POST', `s${i}`, TEXT, 'a') : chats.call('POST', `s${i}`, { 'stream-closed': 'true' }),
  )
  expect(await Promise.all(calls)).toMatchObject(calls.map((_, i) => ({ status: i % 2 === 0 ? 507 : 204 })))
  const refused = expect(writer.append('a')).rejects.toMatchObject({ code: 'DISK_FULL', outcome: 'not_stored' })
  await topic.stream('answer').close()
  await refused
  await expect.poll(() => writer.signal.aborted).toBe(true)
})

test('a node that ignores leaseMs leaves the name free', async () => {
  const { client } = await startChats()
  const create = () => client.topic(TOPIC, { value: text }).stream('answer').create({ leaseMs: 60_000 })
  const { run } = PartitionStreams.prototype
  using spy = vi.spyOn(PartitionStreams.prototype, 'run')
  spy.mockImplementation(function (this: PartitionStreams, name, step) {
    return run.call(this, name, step.type === 'create' ? { ...step, leaseMs: undefined } : step)
  })
  await expect(create()).rejects.toMatchObject({ code: 'UNSUPPORTED', outcome: 'not_stored' })
  spy.mockRestore()
  expect(await create()).toMatchObject({ created: true })
})

test('a deleted topic ends its readers, who are not told that the stream is complete', async () => {
  const { chats, client } = await startChats()
  const end = await chats.create('chat', 'a')
  const live = await chats.follow('chat')
  const poll = chats.longPoll('chat', end)
  await chats.expectReads(2)

  await client.topics.delete(TOPIC)
  await live.ended()
  expect(live).toMatchObject({ text: 'a', isClosed: false })
  expectRefusal(await poll, 404, 'UNKNOWN_TOPIC')
  expectRefusal(await chats.read('chat', end), 404, 'UNKNOWN_TOPIC')
  expectRefusal(await chats.call('POST', 'chat', TEXT, 'b'), 404, 'UNKNOWN_TOPIC')
  await chats.expectNothingOpen()

  await client.topics.create(TOPIC, { partitions: 1, keys: true })
  expectRefusal(await chats.read('chat'), 404, 'UNKNOWN_STREAM')
  await chats.expectNeighbourServed()
})

test('a leader that stops ends its readers, who go on at another node', { tags: ['slow'] }, async () => {
  const { cluster, client, chats } = await startChats({ nodes: 3 })
  const end = await chats.create('chat', 'a')
  const leader = (await client.topics.describe(TOPIC)).partitions[0]!.leaderNode!
  const [stopping, other] = [new Chats(cluster.nodes[leader - 1]!), new Chats(cluster.nodes[leader % 3]!)]
  const [ending, staying] = [await stopping.follow('chat'), await other.follow('chat')]
  const poll = stopping.longPoll('chat', end)
  await stopping.expectReads(2)

  await Promise.all([cluster.stop(leader), ending.ended()])
  expect(ending).toMatchObject({ text: 'a', offset: end, isClosed: false })
  expectRefusal(await poll, 503, 'SHUTTING_DOWN')
  await other.append('chat', 'b')
  await staying.until('ab')
  await (await other.follow('chat', ending.offset)).until('b')
  await other.expectNeighbourServed()
})

test('a node without a replica serves streams, and says so when the replica is away', { tags: ['slow'] }, async () => {
  const { cluster, client, chats } = await startChats({
    nodes: 3,
    topic: { replication: 1 },
    settings: { appendTimeoutMs: 3_000 },
  })
  const end = await chats.create('chat', 'a')
  const holder = (await client.topics.describe(TOPIC)).partitions[0]!.leaderNode!
  const [replica, other] = [new Chats(cluster.nodes[holder - 1]!), new Chats(cluster.nodes[holder % 3]!)]
  await other.expectNeighbourServed()
  await other.create('fork', 'X', forkOf('chat'))
  expect((await other.read('fork')).body).toBe('aX')
  expectRefusal(await other.read('fork-2'), 404, 'UNKNOWN_STREAM')
  const live = await other.follow('chat')
  const poll = other.longPoll('chat', end)
  await other.expectReads(2)
  // The other node follows the partition once for all its readers.
  await replica.expectReads(1)
  await replica.append('chat', 'b')
  expect(await poll).toMatchObject({ status: 200, body: 'b' })
  await live.until('ab')
  await live.leave()
  await other.expectNothingOpen()

  await cluster.stop(holder)
  const answers = await Promise.all([other.read('chat'), other.call('POST', 'chat', { ...TEXT, ...producer(0) }, 'c')])
  for (const answer of answers)
    expect(answer, answer.body).toMatchObject({ status: 503, headers: { 'retry-after': '1' } })
  await cluster.start(holder)
  await expect.poll(async () => (await other.read('chat')).status).toBe(200)
  await other.append('chat', 'c', producer(0))
  await (await other.follow('chat', live.offset)).until('c')
})
