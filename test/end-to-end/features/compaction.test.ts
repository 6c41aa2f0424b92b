/** A compacted topic on three durable nodes, by every way of reading it. The tests build on each other. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { createBackup, loadConfig, recoverNode, restoreBackup, startBroker, verifyBackup } from '@millrace/broker'
import { type Client, connect, nullable, text } from '@millrace/client'
import { CompressionTypes, Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { runMillrace, startCluster, type TestCluster, temporaryFolder } from '../base/testkit.ts'

const WAIT = { timeout: 40_000 }
const LONG = { timeout: 90_000 }
const PADDING = 'x'.repeat(20_000)

let cluster: TestCluster
let client: Client
let kafka: Kafka
const state = (of = client, name = 'state') => of.topic(name, { value: nullable(text) })
const dataDir = (node: number) => cluster.nodes[node - 1]!.layout.dataDir

async function readAll(
  options: Parameters<ReturnType<typeof state>['read']>[0] = { from: 'earliest' },
  topic = state(),
) {
  const all = []
  for await (const { records } of topic.read(options))
    all.push(...records.map(({ offset, key, value, timestamp }) => ({ offset, key, value, timestamp })))
  return all
}

async function partitionOn(node: number, topic = 'state') {
  const answer = await fetch(`${cluster.urls[node - 1]}/v1/topics/${topic}`)
  return JSON.parse(await answer.text()).partitions[0]
}

/** Overwrites one key until the nodes have compacted everything that came before. */
async function compact(nodes = [1, 2, 3], topic = 'state') {
  const { offset } = await state(client, topic).append({ key: 'busy', value: '' })
  const batch = Array.from({ length: 20 }, () => ({ key: 'busy', value: PADDING }))
  for (let i = 0; i < 4; i++) await state(client, topic).appendMany(batch)
  for (const node of nodes)
    await vi.waitUntil(async () => (await partitionOn(node, topic)).compaction?.endOffset > offset, WAIT)
}

/** The records of all other keys, which later folds do not change. */
function quiet<R extends { key?: string | null | undefined }>(records: readonly R[]) {
  return records.filter(({ key }) => key !== 'busy')
}

function keptFiles(node: number) {
  const folder = join(dataDir(node), 'kept')
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(name => name.endsWith('.kept'))
    .map(name => join(folder, name))
}

async function offsetsByKafka(topic: string) {
  const end = (await state(client, topic).latest('busy'))!.offset
  const consumer = kafka.consumer({ groupId: `kafka-${topic}`, maxWaitTimeInMs: 100 })
  onTestFinished(() => consumer.disconnect())
  const seen: { offset: number; key: string | undefined }[] = []
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) =>
      void seen.push({ offset: Number(message.offset), key: message.key?.toString() }),
  })
  await expect.poll(() => seen.at(-1)?.offset, WAIT).toBe(end)
  return quiet(seen).map(({ offset }) => offset)
}

const KEPT_OFFSETS = [1, 3, 5, 6]
let expected: Awaited<ReturnType<typeof readAll>>

beforeAll(async () => {
  cluster = await startCluster({ secure: false, kafka: true, settings: { 'storage.segmentBytesMax': '1MiB' } })
  client = cluster.connect()
  kafka = new Kafka({ brokers: [...cluster.kafka], logLevel: logLevel.NOTHING })
  await client.topics.create('state', { partitions: 1, keys: true, keep: 'latest' })
  const history = [
    ['ann', '1'],
    ['bob', PADDING],
    ['cy', '1'],
    [undefined, 'no key'],
    ['ann', '2'],
    ['cy', null],
    ['ann', '3'],
  ] as const
  for (const [key, value] of history) await state().append({ ...(key && { key }), value })
  expected = (await readAll()).filter(({ offset }) => KEPT_OFFSETS.includes(offset))
  await compact()
}, LONG.timeout)

afterAll(async () => {
  await client.close()
  await cluster[Symbol.asyncDispose]()
})

test('keep needs keys, and lifts the default limit of age', async () => {
  expect((await client.topics.describe('state')).config).toMatchObject({ keep: 'latest', retentionMs: 0 })
  await expect(client.topics.create('other', { keep: 'latest' })).rejects.toThrow('keep latest needs keys')
  await expect(client.topics.alter('state', { keys: false })).rejects.toThrow('keep latest needs keys')
  await expect(client.topics.alter('state', { retention: 'consumed' })).rejects.toThrow('retention consumed')
  expect((await client.topics.create('policy', { cleanupPolicy: 'compact' })).config.keep).toBeUndefined()
})

test('the SDK reads the remaining records at their offsets, with their times', async () => {
  expect(quiet(await readAll())).toEqual(expected)
  expect(await readAll({ from: 'earliest', key: 'ann' })).toEqual(expected.slice(3))
  const busy = (await readAll()).length - expected.length
  expect(quiet(await readAll({ from: { last: busy + 3 } }))).toEqual(expected.slice(1))
  const { timestamp } = expected[2]!
  expect(quiet(await readAll({ from: { time: timestamp } }))).toEqual(
    expected.filter(record => record.timestamp >= timestamp),
  )
})

test('look-ups and conditions see compacted records', async () => {
  expect(await state().latest('ann')).toMatchObject({ offset: 6, value: '3' })
  expect(await state().latest('cy')).toMatchObject({ offset: 5, value: null })
  await expect(state().append({ key: 'bob', value: '', expect: { after: undefined } })).rejects.toMatchObject({
    code: 'EXPECTATION_FAILED',
  })
})

test('HTTP reads them on every node, also from a gap', async () => {
  for (const url of cluster.urls) {
    const lines = (await (await fetch(`${url}/v1/topics/state/records?from=0:2`)).text()).trim().split('\n')
    expect(quiet(lines.map(line => JSON.parse(line))).map(({ offset }) => offset)).toEqual([3, 5, 6])
  }
})

test('a client that does not know gaps is told so', async () => {
  const request = Buffer.from(JSON.stringify({ topic: 'state', from: { earliest: true }, anyReplica: true }))
  const answer = await fetch(`${cluster.urls[0]}/millrace.v1alpha1.LogService/Read`, {
    method: 'POST',
    headers: { 'content-type': 'application/connect+json' },
    body: Buffer.concat([Buffer.of(0, 0, 0, 0, request.length), request]),
  })
  expect(await answer.text()).toContain('cannot read offsets with gaps; upgrade the SDK')
})

test('a consumer group and a Kafka consumer pass the gaps', LONG, async () => {
  const end = (await state().latest('busy'))!.offset
  const handled: { key: string | null | undefined; offset: number }[] = []
  const worker = state()
    .consume({ group: 'all', order: 'partition' })
    .run(record => void handled.push(record))
  await expect.poll(() => handled.at(-1)?.offset, WAIT).toBe(end)
  await worker.stop()
  expect(quiet(handled).map(({ offset }) => offset)).toEqual(KEPT_OFFSETS)
  expect(await offsetsByKafka('state')).toEqual(KEPT_OFFSETS)
})

test('a group cancels a parked record that was compacted before its retry', LONG, async () => {
  const handled: (string | null)[] = []
  const worker = state()
    .consume({ group: 'retrying', start: 'latest', attemptsMax: 1 })
    .run(
      ({ value }) => {
        handled.push(value)
        if (value === 'fails') throw new Error(value)
      },
      { concurrency: 1 },
    )
  await worker.ready
  const { offset } = await state().append({ key: 'busy', value: 'fails' })
  const find = () => client.groups.find('state', 'retrying', { partition: 0, offset })
  await expect.poll(find, WAIT).toMatchObject({ state: 'parked' })
  await compact()
  expect(await client.groups.retry('state', 'retrying')).toBe(1)
  await expect.poll(find, WAIT).toMatchObject({ outcome: 'cancelled' })
  await state().append({ key: 'busy', value: 'next' })
  await expect.poll(() => handled.at(-1), WAIT).toBe('next')
  await worker.stop()
  expect(handled.lastIndexOf('fails')).toBe(0)
})

test('reads that a fold overtakes still end with the newest record of a key', LONG, async () => {
  await client.topics.create('slow', { partitions: 1, keys: true })
  const slow = state(client, 'slow')
  // More than the buffers between the node and a reader hold.
  await slow.appendMany(Array.from({ length: 1_500 }, () => ({ key: 'ann', value: PADDING })))
  const reads = [{}, { key: 'ann' }].map(only => slow.read({ from: 'earliest', ...only })[Symbol.asyncIterator]())
  await Promise.all(reads.map(read => read.next()))
  await slow.append({ key: 'ann', value: 'newest' })
  await client.topics.alter('slow', { keep: 'latest' })
  await compact([1, 2, 3], 'slow')
  for (const read of reads) {
    const rest = await Array.fromAsync({ [Symbol.asyncIterator]: () => read })
    expect(quiet(rest.flatMap(({ records }) => [...records])).at(-1)?.offset).toBe(1_500)
  }
  await client.topics.delete('slow')
})

test('reads of the last records that a fold overtakes go on to the records that replace them', LONG, async () => {
  await client.topics.create('tail', { partitions: 1, keys: true })
  const tail = state(client, 'tail')
  // These records exceed the buffers between the node and a reader.
  await tail.appendMany(Array.from({ length: 1_500 }, () => ({ key: 'ann', value: PADDING })))
  const read = tail.read({ from: { last: 1_400 } })
  await read.next()
  const answer = await fetch(`${cluster.urls[0]}/v1/topics/tail/records?last=1400`)
  await tail.append({ key: 'ann', value: 'newest' })
  await client.topics.alter('tail', { keep: 'latest' })
  await compact([1, 2, 3], 'tail')
  const bySdk = (await Array.fromAsync(read)).flatMap(({ records }) => [...records])
  const byHttp = (await answer.text())
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
  expect([quiet(bySdk).at(-1)?.offset, quiet(byHttp).at(-1)?.offset]).toEqual([1_500, 1_500])
  await client.topics.delete('tail')
})

test('a node that has missed folds copies the files, and repairs a damaged one', LONG, async () => {
  const node = cluster.nodes[2]!
  await node.crash()
  await compact([1, 2])
  await compact([1, 2])
  await node.restart()
  await compact()
  await node.crash()
  for (const path of keptFiles(3)) writeFileSync(path, readFileSync(path).fill(0, 200, 300))
  const { exitCode, stdout } = await runMillrace(['log', 'verify', dataDir(3)])
  expect([exitCode, stdout]).toEqual([1, expect.stringContaining('.kept does not match its checksum')])
  await node.restart()
  await compact()
  const contentOn = (id: number) =>
    keptFiles(id)
      .map(file => readFileSync(file, 'base64'))
      .join()
  await expect.poll(() => new Set([1, 2, 3].map(contentOn)).size, WAIT).toBe(1)
})

test('new replicas get the files', LONG, async () => {
  await client.topics.create('single', { partitions: 1, replication: 1, keys: true, keep: 'latest' })
  await state(client, 'single').append({ key: 'ann', value: '1' })
  await compact([1], 'single')
  await client.topics.alter('single', { replication: 3 })
  for (const node of [1, 2, 3]) await expect.poll(() => keptFiles(node).length, WAIT).toBe(2)
  await client.topics.delete('single')
  for (const node of [1, 2, 3]) await expect.poll(() => keptFiles(node).length, WAIT).toBe(1)
})

test("Kafka's policy starts compaction, and its tombstones expire", LONG, async () => {
  const admin = kafka.admin()
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  onTestFinished(async () => void (await Promise.all([admin.disconnect(), producer.disconnect()])))
  const configEntries = [
    { name: 'cleanup.policy', value: 'compact' },
    { name: 'delete.retention.ms', value: '0' },
  ]
  await admin.createTopics({ topics: [{ topic: 'changes', numPartitions: 1, configEntries }] })
  await producer.connect()
  const messages = [
    { key: 'a', value: '1' },
    { key: 'b', value: PADDING },
    { key: 'a', value: null },
    { key: 'c', value: '1' },
  ]
  await producer.send({ topic: 'changes', compression: CompressionTypes.GZIP, messages })
  await compact([1, 2, 3], 'changes')
  const changes = state(client, 'changes')
  await expect
    .poll(async () => quiet(await readAll(undefined, changes)).map(({ key }) => key), WAIT)
    .toEqual(['b', 'c'])
  await client.topics.alter('changes', { keys: true })
  expect(await changes.latest('a')).toBeUndefined()
  expect(await offsetsByKafka('changes')).toEqual([1, 3])
  expect((await client.topics.alter('changes', { cleanupPolicy: 'delete' })).config.keep).toBeUndefined()
})

test('a backup and a recovered node have the compacted records', LONG, async () => {
  using folder = temporaryFolder('compaction')
  const configOf = (dir: string) => loadConfig({ flags: { dataDir: dir } })
  const out = join(folder.path, 'backup')
  const restored = join(folder.path, 'restored')
  const { groups } = await createBackup({ urls: cluster.urls, out })
  await restoreBackup(out, configOf(restored))
  await cluster.processes.crash()
  await recoverNode(configOf(dataDir(1)), { acceptDataLoss: true })
  for (const dir of [restored, dataDir(1)]) {
    await using broker = await startBroker({ port: 0, dataDir: dir })
    await using other = connect(broker)
    expect(quiet(await readAll(undefined, state(other)))).toEqual(expected)
    // The topic still asks for three replicas.
    await other.topics.alter('state', { compactionLagMs: 1 })
  }
  const file = `groups/${groups.find(({ topic }) => topic === 'state')!.group}.kept`
  rmSync(join(out, file))
  expect((await verifyBackup(out)).damage).toEqual([{ file, what: 'the file is missing' }])
})

test('log dump lists the kept files, and reports a damaged one', LONG, async () => {
  const files = keptFiles(1).map(path => relative(dataDir(1), path))
  const dump = (...flags: string[]) => runMillrace(['log', 'dump', dataDir(1), ...flags])
  const items = (await dump('--json')).stdout
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
  const kept = items.filter(({ type }) => type === 'kept')
  expect(kept).toHaveLength(2)
  expect(files).toEqual(expect.arrayContaining(kept.map(({ file }) => file)))
  const path = join(dataDir(1), kept[0].file)
  const intact = readFileSync(path)
  onTestFinished(() => writeFileSync(path, intact))
  writeFileSync(path, intact.subarray(1))
  expect(await dump()).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining(`# ${kept[1].file}: offsets 0-`),
    stderr: expect.stringContaining(`damaged: ${kept[0].file}`),
  })
})

test('log verify notices that all kept files are lost', LONG, async () => {
  const verify = () => runMillrace(['log', 'verify', dataDir(1)])
  expect((await verify()).exitCode).toBe(0)
  rmSync(join(dataDir(1), 'kept'), { recursive: true })
  expect(await verify()).toMatchObject({ exitCode: 1, stdout: expect.stringContaining('no valid manifest') })
})
