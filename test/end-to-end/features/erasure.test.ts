/** Erases keys on three durable nodes, and searches every byte of their folders. The tests build on each other. */

import { randomBytes } from 'node:crypto'
import { globSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createBackup, loadConfig, restoreBackup, startBroker } from '@millrace/broker'
import { bytes, type Client, connect, nullable, text } from '@millrace/client'
import { CompressionTypes, Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { filesWith } from '../base/files-with.ts'
import { runMillrace, startCluster, type TestCluster, temporaryFolder } from '../base/testkit.ts'

const WAIT = { timeout: 60_000, interval: 200 }
const LONG = { timeout: 120_000 }
const KEY = 'customer-ann'
const HOUR_MS = 3_600_000

let cluster: TestCluster
let client: Client
const topic = (name = 'shop', of = client) => of.topic(name, { value: nullable(bytes) })
const dataDirs = () => cluster.nodes.map(({ layout }) => layout.dataDir)
const millrace = (...args: string[]) => runMillrace([...args, '--url', cluster.urls[0]!])

/** By the way in which they were appended. Compression leaves random bytes as they are. */
const marks = new Map<string, Buffer>()
function marked(way: string) {
  const random = randomBytes(10_000)
  marks.set(way, random.subarray(5_000, 5_024))
  return Buffer.concat([random, Buffer.alloc(10_000)])
}

const marksIn = (folders: readonly string[]) => filesWith(folders, marks)

async function readAll(of = topic(), key?: string) {
  const all = []
  for await (const { records } of of.read({ from: 'earliest', key, streams: 'all' }))
    for (const { partition, offset, key, value, timestamp } of records)
      all.push({ partition, offset, key, timestamp, value: value && Buffer.from(value).toString('hex') })
  return all.sort((a, b) => a.partition - b.partition || a.offset - b.offset)
}

const others = async (of = topic()) => (await readAll(of)).filter(({ key }) => key !== KEY)
const purged = (name: string, key = KEY) =>
  expect.poll(() => topic(name).erasure(key), WAIT).toMatchObject({ state: 'done', pending: [] })
const ofBob = () => ({ key: 'bob', value: randomBytes(100) })

let expected: Awaited<ReturnType<typeof readAll>>

beforeAll(async () => {
  cluster = await startCluster({
    secure: false,
    kafka: true,
    settings: { 'storage.segmentBytesMax': '1MiB', 'retention.intervalMs': '1s' },
  })
  client = cluster.connect()
  await client.topics.create('shop', { partitions: 3, keys: true })
  await client.topics.create('jobs', { partitions: 1, keys: true })
}, LONG.timeout)

afterAll(async () => {
  await client?.close()
  await cluster?.[Symbol.asyncDispose]()
})

test('marked values reach the files by every way', LONG, async () => {
  const [shop, jobs] = [topic(), topic('jobs')]
  const { partition } = await shop.append({ key: KEY, value: marked('SDK') })
  await using compressing = cluster.connect({ compression: 'zstd' })
  await topic('shop', compressing).appendMany([
    { ...ofBob(), partition },
    { key: KEY, value: marked('compressed') },
  ])
  const kafka = new Kafka({ brokers: [...cluster.kafka], logLevel: logLevel.NOTHING })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  await producer.connect()
  const messages = [ofBob(), { key: KEY, value: marked('Kafka') }].map(one => ({
    ...one,
    partition: (partition + 1) % 3,
  }))
  await producer.send({ topic: 'shop', messages, compression: CompressionTypes.GZIP })
  await producer.disconnect()
  await shop.schedule({ id: 'released', key: KEY, value: marked('released schedule'), delayMs: 1 })
  await shop.schedule({ id: 'waiting', key: KEY, value: marked('waiting schedule'), delayMs: HOUR_MS })
  for (let i = 0; i < 9; i++) await shop.schedule({ id: `other-${i}`, value: randomBytes(200_000), delayMs: HOUR_MS })
  await shop.schedule({ id: 'flow', key: KEY, value: marked('flow'), after: { topic: 'jobs', group: 'work', done: 1 } })
  const chats = client.topic('shop', { value: bytes })
  await Promise.all(
    [KEY, ...'abcdefgh'].map(name => chats.stream(name).append(name === KEY ? marked('stream') : randomBytes(10))),
  )
  await client.appendAll([
    shop.record({ ...ofBob(), partition: (partition + 2) % 3 }),
    shop.record({ key: KEY, value: marked('appendAll') }),
  ])

  marks.set('reason', Buffer.from('her card was declined'))
  const worker = jobs.consume({ group: 'work', attemptsMax: 1 }).run(async ({ offset }, delivery) => {
    if (offset > 0) throw new Error('her card was declined')
    await delivery.ack({ append: [shop.record({ key: KEY, value: marked('result') })] })
  })
  await jobs.appendMany([marked('job'), marked('parked job')].map(value => ({ key: KEY, value })))
  await expect
    .poll(() => client.groups.find('jobs', 'work', { partition: 0, offset: 1 }), WAIT)
    .toMatchObject({ state: 'parked' })
  await worker.stop()

  // An orderly stop writes the checkpoints.
  for (const node of cluster.nodes) {
    await node.stop()
    await node.restart()
  }
  const found = marksIn(dataDirs())
  expect(new Set(found.map(({ name }) => name))).toEqual(new Set(marks.keys()))
  expect(found).toContainEqual({ name: 'flow', path: expect.stringContaining('data.mdb') })
  expected = await others()
})

test('the command warns before the first gaps', LONG, async () => {
  expect(await millrace('erase', 'shop', KEY)).toMatchObject({
    exitCode: 2,
    stderr: expect.stringContaining('--allow-gaps'),
  })
  expect((await topic().latest(KEY))?.isTombstone).toBe(false)
})

test('when the call resolves, the key has only tombstones', LONG, async () => {
  await cluster.nodes[2]!.crash()
  const shop = topic()
  await using table = await shop.table()
  expect(table.has(KEY)).toBe(true)
  await shop.erase(KEY)
  expect((await shop.latest(KEY))?.isTombstone).toBe(true)
  expect((await readAll(shop, KEY)).map(({ value }) => value)).toEqual([null, null])
  await expect(shop.stream(KEY).describe()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' })
  expect(await Array.fromAsync(shop.schedules.list(), ({ key }) => key)).toEqual(Array(9).fill(null))
  await expect.poll(() => table.has(KEY), WAIT).toBe(false)
  expect(await shop.erasure(KEY)).toMatchObject({ state: 'pending', copies: ['jobs'] })
  expect((await millrace('topics', 'describe', 'shop')).stdout).toContain('erased keys: the purge has not begun')

  const handled: unknown[] = []
  const worker = shop.consume({ group: 'late', start: 'earliest' }).run(({ key, value }) => {
    if (key === KEY) handled.push(value)
  })
  onTestFinished(() => worker.stop())
  await expect.poll(() => handled, WAIT).toEqual([null, null])
})

test('the bytes leave all folders, also that of a node that was down', LONG, async () => {
  await client.topics.alter('shop', { eraseWithinMs: 1_000 })
  expect((await fetch(`${cluster.urls[0]}/v1/topics/jobs/erase?key=${KEY}&now=true`, { method: 'POST' })).status).toBe(
    202,
  )
  expect(await client.groups.find('jobs', 'work', { partition: 0, offset: 1 })).toMatchObject({ outcome: 'cancelled' })
  for (const name of ['shop', 'jobs'])
    await expect
      .poll(async () => new Set((await topic(name).erasure(KEY)).pending.map(({ node }) => node)), WAIT)
      .toEqual(new Set([3]))
  expect(marksIn(dataDirs().slice(0, 2))).toEqual([])
  await cluster.nodes[2]!.restart()
  await Promise.all([purged('shop'), purged('jobs')])
  expect(marksIn(dataDirs())).toEqual([])
  expect((await millrace('erase', 'shop', KEY, '--status')).stdout).toMatch(/no replica has its bytes\n$/)
  expect(await others()).toEqual(expected)
  expect(await Array.fromAsync(topic().schedules.list())).toHaveLength(9)
  expect((await Array.fromAsync(topic().streams(), ({ name }) => name)).sort()).toEqual([...'abcdefgh'])
})

test('a new backup has every other record, and no mark', LONG, async () => {
  using folder = temporaryFolder('erasure')
  const [out, dataDir] = [join(folder.path, 'backup'), join(folder.path, 'restored')]
  await createBackup({ urls: cluster.urls, out })
  expect(marksIn([out])).toEqual([])
  await restoreBackup(out, loadConfig({ flags: { dataDir } }))
  await using broker = await startBroker({ port: 0, dataDir })
  await using restored = connect(broker)
  expect(await others(topic('shop', restored))).toEqual(expected)
})

test('the key itself goes with its tombstone', LONG, async () => {
  marks.set('key', Buffer.from(KEY))
  for (const name of ['shop', 'jobs']) await client.topics.alter(name, { tombstoneRetentionMs: 0 })
  // The worker of this group has stopped, so the tombstone waits for it.
  expect((await topic('jobs').erasure(KEY)).groupsBehind).toEqual(['work'])
  await client.groups.delete('jobs', 'work')
  await expect.poll(() => marksIn(dataDirs()), { ...WAIT, interval: 2_000 }).toEqual([])
  expect(await topic().latest(KEY)).toBeUndefined()
  expect((await topic().erasure(KEY)).state).toBe('none')
})

test('a list of keys can be erased at once', LONG, async () => {
  await client.topics.create('many', { partitions: 12, keys: true })
  const keys = Array.from({ length: 50 }, (_, i) => `customer-${i}`)
  await Promise.all(keys.map(key => topic('many').erase(key)))
  for (const key of keys) expect((await topic('many').latest(key))?.isTombstone).toBe(true)
  await client.topics.delete('many')
})

test('erasing a stream ends its readers and its lease, and frees its name', LONG, async () => {
  await client.topics.create('chats', { partitions: 1, keys: true })
  const chats = client.topic('chats', { value: text })
  const writer = chats.stream('chat')
  await writer.create({ leaseMs: 60_000 })
  await writer.append('old')
  const fork = await writer.fork('fork')
  const live = chats.stream('chat').read({ live: true })[Symbol.asyncIterator]()
  await live.next()
  await Promise.all([
    expect(live.next()).rejects.toMatchObject({ code: 'UNKNOWN_STREAM' }),
    chats.stream('chat').erase(),
  ])
  await vi.waitUntil(() => writer.signal.aborted, WAIT)
  await expect(Array.fromAsync(fork.read())).rejects.toMatchObject({ code: 'STREAM_GONE' })
  await chats.stream('chat').append('new')
  await client.topics.alter('chats', { eraseWithinMs: 0 })
  await purged('chats', 'chat')
  expect(await Array.fromAsync(chats.stream('chat').read(), ({ value }) => value)).toEqual(['new'])
})

test('the status names a copy that a trim has left in a segment', LONG, async () => {
  for (const name of ['sender', 'target']) await client.topics.create(name, { partitions: 1, keys: true })
  await client.appendAll([
    topic('sender').record(ofBob()),
    topic('target').record({ key: 'cy', value: randomBytes(10) }),
  ])
  await topic('target').erase('cy', { now: true })
  const { offset } = await topic('sender').append(ofBob())
  await purged('target', 'cy')
  const trimmed = async ({ layout }: TestCluster['nodes'][number]) => {
    const page = await (await fetch(`${layout.adminUrl}/metrics`)).text()
    return Number(/^millrace_trimmed_records_total\S* (\d+)$/m.exec(page)![1])
  }
  const before = await Promise.all(cluster.nodes.map(trimmed))
  await millrace('topics', 'trim', 'sender', '--partition', '0', '--before', `${offset + 1}`, '--force')
  for (const [i, node] of cluster.nodes.entries())
    await expect.poll(() => trimmed(node), WAIT).toBeGreaterThan(before[i]! + offset)
  expect((await topic('target').erasure('cy')).copies).toEqual(['sender'])
})

test('deleting a topic before its purge leaves nothing in the state store', LONG, async () => {
  await client.topics.create('deleted', { partitions: 1, keys: true })
  await topic('deleted').schedule({
    id: 'flow',
    key: KEY,
    value: marked('deleted'),
    after: { topic: 'jobs', group: 'work', done: 1 },
  })
  await cluster.processes.stop()
  await cluster.processes.start()
  const inState = () => marksIn(dataDirs().map(folder => join(folder, 'state')))
  expect(inState()).not.toEqual([])
  await topic('deleted').erase(KEY)
  await client.topics.delete('deleted')
  await expect.poll(inState, WAIT).toEqual([])
})

test('a second erasure rewrites only the files that hold its key', LONG, async () => {
  await client.topics.create('large', { partitions: 1, keys: true })
  const files = () => readdirSync(join(dataDirs()[0]!, 'kept'), { recursive: true, encoding: 'utf8' })
  const earlier = new Set(files())
  for (let i = 0; i < 80; i++) await topic('large').append({ key: `key-${i}`, value: randomBytes(500_000) })
  const filesAfterErasing = async (key: string) => {
    await topic('large').erase(key, { now: true })
    await purged('large', key)
    return new Set(files().filter(name => name.endsWith('.kept'))).difference(earlier)
  }
  const first = await filesAfterErasing('key-0')
  expect(first.size).toBe(3)
  expect(first.difference(await filesAfterErasing('key-40')).size).toBe(1)
})

test('the status lists a former replica while its log is in the trash, or its node is down', LONG, async () => {
  await client.topics.create('moved', { partitions: 1, keys: true })
  await topic('moved').append({ key: KEY, value: randomBytes(10) })
  // Only a replica that runs and has caught up is not pending.
  await expect.poll(() => topic('moved').erasure(KEY), WAIT).toMatchObject({ pending: [] })
  const trashed = () => new Set(globSync(dataDirs().map(folder => join(folder, 'log/trash/*-group-*'))))
  const earlier = trashed()
  await client.topics.alter('moved', { replication: 1 })
  await expect.poll(() => trashed().difference(earlier).size, WAIT).toBe(2)
  await topic('moved').erase(KEY, { now: true })
  await cluster.processes.crash()
  await cluster.processes.start()
  await expect
    .poll(async () => (await topic('moved').erasure(KEY)).pending.map(({ reason }) => reason), WAIT)
    .toEqual(Array(2).fill('the files of a former replica are not deleted yet'))
  const { node } = (await topic('moved').erasure(KEY)).pending[0]!
  for (const path of trashed()) rmSync(path, { recursive: true })
  await purged('moved')
  await cluster.nodes[node - 1]!.crash()
  expect((await topic('moved').erasure(KEY)).pending).toMatchObject([{ node }])
})
