// @module-tag slow
/** Look-ups, reads and conditions by key in the LogService, on three nodes. */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { type Client, ConnectError, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { type AppendStreamRequestSchema, ErrorDetailSchema, LogService, type ReadResponse } from '@millrace/proto'
import { crc32, encodeRecordSet, LIMITS } from '@millrace/record'
import { CATALOGUE_GROUP, type CreateTopic } from '@millrace/topics'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../testing/memory-nodes.ts'

type Log = Client<typeof LogService>

let nodes: readonly MemoryNode[]
let logs: readonly Log[]

beforeAll(async () => {
  nodes = await startMemoryNodes(3, { readIdleMs: 100 })
  logs = nodes.map(clientOf)
})
afterEach(() => void vi.restoreAllMocks())
afterAll(() => Promise.all(nodes.map(node => node.close())))

function clientOf({ url }: MemoryNode): Log {
  return createClient(LogService, createConnectTransport({ baseUrl: url, httpVersion: '2' }))
}

const bytes = (text: string) => new TextEncoder().encode(text)
const key = bytes('ada')
const fromOffset = (offset: number) => ({ position: { case: 'offset', value: BigInt(offset) } }) as const
const total = (counter: 'forwards' | 'recordsRead' | 'readStreams') =>
  nodes.reduce((sum, { context }) => sum + context.counters[counter], 0)

let topics = 0

async function newTopic(config: CreateTopic['config'] = {}): Promise<string> {
  const name = `topic-${++topics}`
  const request = { name, config: { partitions: 1, keys: true, ...config }, ifNotExists: false }
  await nodes[0]!.cluster.onLeader(leader => leader.create(request))
  return name
}

/** The clients of the leader of a partition, and of another node. */
function around(topic: string, partition = 0): { leader: Log; other: Log; node: number } {
  const node = nodes[0]!.cluster.leader(topic, partition)!.core.leaderNode
  return { leader: logs[node - 1]!, other: logs[node % 3]!, node }
}

/** @param pairs as `key=value` */
function recordSet(...pairs: readonly string[]) {
  const records = pairs
    .map(pair => pair.split('='))
    .map(([key, value]) => ({ key: bytes(key!), value: value!, createTime: 1 }))
  return encodeRecordSet(records, { codec: 'none' }).bytes
}

function appendRequest(topic: string, partition: number, ...pairs: readonly string[]) {
  return { topic, partition, body: { case: 'recordSet', value: recordSet(...pairs) } } as const
}

const append = (topic: string, partition: number, ...pairs: readonly string[]) =>
  around(topic, partition).leader.append(appendRequest(topic, partition, ...pairs))

const refusal = (call: Promise<unknown>) =>
  call.then(
    () => undefined,
    error => ConnectError.from(error).findDetails(ErrorDetailSchema)[0],
  )

/** `a b →5`: the values of a message, and where the read continues. */
function brief({ event }: ReadResponse): string {
  if (event.case === 'subscribed') return event.value.byKey ? 'by key' : 'all'
  if (event.case === 'idle') return `idle →${event.value.nextOffset}`
  if (event.case !== 'records') return String(event.case)
  return [...event.value.records.map(({ value }) => Buffer.from(value!).toString()), `→${event.value.nextOffset}`].join(
    ' ',
  )
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const seen: T[] = []
  for await (const item of items) seen.push(item)
  return seen
}

async function all(responses: AsyncIterable<ReadResponse>): Promise<string[]> {
  return (await collect(responses)).map(brief)
}

/** Follows the key in partition 0 until the test ends. @returns the messages so far */
async function follow(log: Log, topic: string): Promise<readonly string[]> {
  const stop = new AbortController()
  const seen: string[] = []
  const request = { topic, key, live: true, partitions: [{ partition: 0 }] }
  const reading = (async () => {
    for await (const { event } of log.readPartitions(request, { signal: stop.signal }))
      seen.push(event.case === 'read' ? brief(event.value) : `failed ${event.case === 'failed' && event.value.code}`)
  })().catch(error => seen.push(String(error)))
  onTestFinished(async () => {
    stop.abort()
    await reading
    await expect.poll(() => total('readStreams')).toBe(0)
  })
  await expect.poll(() => seen).toContain('by key')
  return seen
}

describe('Latest', () => {
  test.each([3, 1])('asks every node once, with %i replicas', async replication => {
    const topic = await newTopic({ partitions: 6, replication })
    await append(topic, 4, 'ada=1', 'bob=2', 'ada=3', 'eve=4')
    const { topicId } = await logs[0]!.latest({ topic, key })
    expect(topicId).toBe(BigInt(nodes[0]!.topics.describe(topic).id))
    for (const log of logs) {
      const [forwards, read] = [total('forwards'), total('recordsRead')]
      expect(await log.latest({ topic, key })).toMatchObject({ partition: 4, record: { offset: 2n } })
      expect([total('forwards') - forwards, total('recordsRead') - read]).toEqual([2, 1])
      expect((await log.latest({ topic, key, partitions: [0, 1, 1] })).record).toBeUndefined()
    }
  })

  test('takes the latest timestamp, and then the lowest partition', async () => {
    const topic = await newTopic({ partitions: 3 })
    const data = { key, value: null, headers: [], contentType: '', createTime: 1 }
    for (const [partition, timestamp] of [5, 7, 7].entries())
      vi.spyOn(nodes[0]!.cluster.leader(topic, partition)!.keys, 'latest').mockResolvedValue({
        offset: 0,
        timestamp,
        data,
      })
    for (const log of logs) expect((await log.latest({ topic, key })).partition).toBe(1)
  })

  test('finds a leader that is not the preferred one, from a node without a replica', async () => {
    const topic = await newTopic({ replication: 2 })
    await append(topic, 0, 'ada=1')
    const [first, second] = nodes[0]!.topics.describe(topic).partitions[0]!.replicas.map(({ node }) => node)
    await nodes[0]!.cluster.lead(topic, 0, second!)
    expect((await logs[5 - first! - second!]!.latest({ topic, key })).record?.offset).toBe(0n)
  })

  test('is not answered by a leader that no majority confirms', async () => {
    const topic = await newTopic()
    const { leader, node } = around(topic)
    const { handle } = nodes[0]!.cluster.replica(node, topic, 0)!
    vi.spyOn(handle, 'readIndex').mockRejectedValue(new Error('no majority'))
    const headers = { 'millrace-forwarded': '2' }
    expect(await refusal(leader.latest({ topic, key }, { headers }))).toMatchObject({ code: 'NO_LEADER' })
  })

  test('refuses a partition and a key that cannot be', async () => {
    const topic = await newTopic()
    const long = new Uint8Array(LIMITS.keyBytesMax + 1)
    expect(await refusal(logs[0]!.latest({ topic, key, partitions: [1] }))).toMatchObject({ code: 'UNKNOWN_PARTITION' })
    expect(await refusal(logs[0]!.latest({ topic, key: long }))).toMatchObject({ code: 'INVALID_ARGUMENT' })
  })
})

describe('a read by key', () => {
  test('brings the records of the key and the next offset, also through another node', async () => {
    const topic = await newTopic()
    await append(topic, 0, 'ada=a', 'bob=b', 'ada=c', 'ada=d', '=e')
    const { leader, other } = around(topic)
    const read = total('recordsRead')
    expect(await all(leader.read({ topic, key }))).toEqual(['by key', 'a c d →5'])
    expect(total('recordsRead') - read).toBe(3)
    expect(await all(leader.read({ topic, key, recordsMax: 1n }))).toEqual(['by key', 'a →2'])
    expect(await all(leader.read({ topic, key, from: fromOffset(4) }))).toEqual(['by key', '→5'])
    expect(await all(leader.read({ topic, key: bytes('') }))).toEqual(['by key', 'e →5'])
    const passed = await collect(other.readPartitions({ topic, key, partitions: [{ partition: 0 }] }))
    const events = passed.map(({ event }) => (event.case === 'read' ? brief(event.value) : event.case))
    expect(events).toEqual(['by key', 'a c d →5', 'ended'])
  })

  test('that is not live ends at the high watermark of its start', async () => {
    const topic = await newTopic()
    await append(topic, 0, 'ada=a')
    const partition = nodes[0]!.cluster.leader(topic, 0)!
    const readKey = partition.keys.read.bind(partition.keys)
    vi.spyOn(partition.keys, 'read').mockImplementation(async (key, from, bytesMax) => {
      if (from === 0) await append(topic, 0, 'ada=late')
      return readKey(key, from, bytesMax)
    })
    expect(await all(around(topic).leader.read({ topic, key }))).toEqual(['by key', 'a →1'])
  })

  test('misses no record that is committed while it reads', async () => {
    const topic = await newTopic()
    await append(topic, 0, 'ada=a')
    const partition = nodes[0]!.cluster.leader(topic, 0)!
    const readKey = partition.keys.read.bind(partition.keys)
    vi.spyOn(partition.keys, 'read').mockImplementation(async (key, from, bytesMax) => {
      const result = await readKey(key, from, bytesMax)
      if (from === 0) await append(topic, 0, 'ada=b')
      return result
    })
    const seen = await follow(around(topic).leader, topic)
    await expect.poll(() => seen).toContain('b →2')
  })

  test('of a quiet key moves on with the log, through a trim and a change of leaders', async () => {
    const topic = await newTopic()
    const { other, node } = around(topic)
    const seen = await follow(other, topic)
    await append(topic, 0, 'bob=a', 'bob=b')
    await expect.poll(() => seen).toContain('idle →2')
    await nodes[0]!.cluster.leader(topic, 0)!.core.startLogAt(2)
    await nodes[0]!.cluster.lead(topic, 0, (node % 3) + 1)
    await append(topic, 0, 'ada=c')
    await expect.poll(() => seen).toContain('c →3')
    // No idle time lies between these.
    await append(topic, 0, 'bob=d')
    await nodes[0]!.cluster.leader(topic, 0)!.core.startLogAt(4)
    await append(topic, 0, 'ada=e')
    await expect.poll(() => seen.filter(text => !text.startsWith('idle'))).toEqual(['by key', 'c →3', 'e →5'])
  })

  test('counts as one read for all partitions of a node', async () => {
    const topic = await newTopic({ partitions: 6 })
    const led = [0, 1, 2, 3, 4, 5].filter(partition => around(topic, partition).node === 1)
    const stop = new AbortController()
    const request = { topic, key, live: true, partitions: led.map(partition => ({ partition })) }
    await logs[0]!.readPartitions(request, { signal: stop.signal })[Symbol.asyncIterator]().next()
    expect([led.length, total('readStreams')]).toEqual([2, 1])
    stop.abort()
    await expect.poll(() => total('readStreams')).toBe(0)
  })

  test('of a partition that has halted brings its records, but never claims that no newer ones exist', async () => {
    const topic = await newTopic()
    await append(topic, 0, 'ada=a')
    const { leader } = around(topic)
    const seen = await follow(leader, topic)
    nodes[0]!.cluster.halt(topic, 0)
    await expect.poll(() => seen, { timeout: 10_000 }).toContain('failed PARTITION_HALTED')
    expect(await all(leader.read({ topic, key }))).toEqual(['by key', 'a →1'])
    expect(await refusal(leader.latest({ topic, key }))).toMatchObject({ code: 'PARTITION_HALTED' })
  })
})

type StreamRequest = MessageInitShape<typeof AppendStreamRequestSchema>

/** @returns for each batch its offset, or the code of its error */
async function stream(log: Log, topic: string, batches: readonly (readonly [string, StreamRequest])[]) {
  async function* requests(): AsyncGenerator<StreamRequest> {
    for (const [id, [pair, more]] of batches.entries()) {
      const set = recordSet(pair)
      yield { id: BigInt(id), topic, recordSet: set, payloadCrc: crc32(set), count: 1, ...more } as StreamRequest
    }
  }
  const results = (await collect(log.appendStream(requests()))).flatMap(({ results }) => results)
  return results.map(({ result }) =>
    result.case === 'appended' ? Number(result.value.baseOffset) : result.value?.code,
  )
}

describe('conditions', () => {
  const ABSENT = { condition: { case: 'keyAbsent', value: true } } as const

  test.each(['leader', 'other'] as const)('hold for an append that is sent to the %s node', async via => {
    const topic = await newTopic()
    const log = around(topic)[via]
    await log.append({ ...appendRequest(topic, 0, 'ada=a', 'bob=b'), keyConditions: [{}, { record: 1 }] })
    const keyConditions = [{ record: 0, after: 0n }, { record: 1 }]
    expect(await refusal(log.append({ ...appendRequest(topic, 0, 'ada=c', 'bob=d'), keyConditions }))).toMatchObject({
      code: 'EXPECTATION_FAILED',
      details: { records: '1', offsets: '1' },
    })
    const plain = { topic, body: { case: 'records' as const, value: { records: [{ key }, { key }] } } }
    const sent = (more: object) => refusal(log.append({ ...plain, ...more }))
    expect(await sent({ expect: ABSENT })).toMatchObject({ code: 'EXPECTATION_FAILED' })
    expect(await sent({ keyConditions: [{ count: 2, after: 0n }] })).toBeUndefined()
    expect(await sent({ expect: { condition: { case: 'keyOffset', value: 2n } } })).toMatchObject({
      details: { actual: '3' },
    })
    expect(await sent({ keyConditions: [{ record: 2 }] })).toMatchObject({ code: 'INVALID_ARGUMENT' })
  })

  test('hold in a stream', async () => {
    const topic = await newTopic()
    const results = await stream(around(topic).leader, topic, [
      ['ada=a', { keyConditions: [{}] }],
      ['ada=b', { expect: ABSENT }],
      ['ada=c', { keyConditions: [{ after: 0n }] }],
    ])
    expect(results).toEqual([0, 'EXPECTATION_FAILED', 1])
  })

  test('need plain records that go to one partition', async () => {
    const topic = await newTopic({ partitions: 3 })
    const records = [...'abcdefgh'].map(name => ({ key: bytes(name) }))
    const call = logs[0]!.append({ topic, body: { case: 'records', value: { records } }, keyConditions: [{}] })
    expect((await refusal(call))?.message).toContain('key_conditions need one partition')
  })
})

describe('without keys', () => {
  const calls = (log: Log, topic: string) => [
    log.latest({ topic, key }),
    all(log.read({ topic, key })),
    collect(log.readPartitions({ topic, key, partitions: [{ partition: 0 }] })),
    log.append({ ...appendRequest(topic, 0, 'ada=a'), keyConditions: [{}] }),
  ]

  test('every call names the command that sets them', async () => {
    const topic = await newTopic({ keys: false })
    const expected = { code: 'UNSUPPORTED', message: expect.stringContaining(`millrace topics alter ${topic} --keys`) }
    const { leader, other } = around(topic)
    for (const error of await Promise.all(calls(other, topic).map(refusal))) expect(error).toMatchObject(expected)
    const results = await stream(leader, topic, [
      ['ada=a', { keyConditions: [{}] }],
      ['ada=b', {}],
    ])
    expect(results).toEqual(['UNSUPPORTED', 0])
  })

  test('no call names that command for a topic that has got more partitions', async () => {
    const topic = await newTopic({ keys: false })
    await nodes[0]!.cluster.onLeader(leader => leader.alter(topic, { partitions: 2 }))
    const expected = { code: 'UNSUPPORTED', message: expect.stringContaining('cannot get one') }
    for (const error of await Promise.all(calls(logs[0]!, topic).map(refusal))) expect(error).toMatchObject(expected)
  })

  test('a node that has not heard of them yet catches up, and keeps the order of a stream', async () => {
    const topic = await newTopic({ keys: false })
    const { cluster } = nodes[0]!
    const late = nodes.find(({ topics }) => !topics.catalogue.leading)!
    const { nodeId } = late.context
    await cluster.lead(topic, 0, nodeId)
    cluster.network.setFilter((_, to, { group }) => to !== nodeId || group !== CATALOGUE_GROUP)
    onTestFinished(() => cluster.network.setFilter(undefined))
    await cluster.onLeader(leader => leader.alter(topic, { keys: true }))
    const waitCatalogue = vi.spyOn(late.topics, 'waitCatalogue')
    const results = stream(logs[nodeId - 1]!, topic, [
      ['ada=a', { keyConditions: [{}] }],
      ['bob=b', {}],
    ])
    await expect.poll(() => waitCatalogue).toHaveBeenCalled()
    cluster.network.setFilter(undefined)
    expect(await results).toEqual([0, 1])
  })

  test('during an upgrade every call names the nodes to upgrade, and nothing is passed on', async () => {
    const mixed = await startMemoryNodes(2, {}, { knownLevel: () => 9 })
    onTestFinished(async () => void (await Promise.all(mixed.map(node => node.close()))))
    const request = { name: 'old', config: { partitions: 1 }, ifNotExists: false }
    await mixed[0]!.cluster.onLeader(leader => leader.create(request))
    const expected = { code: 'UNSUPPORTED', message: expect.stringContaining('upgrade node') }
    for (const node of mixed) {
      for (const error of await Promise.all(calls(clientOf(node), 'old').map(refusal)))
        expect(error).toMatchObject(expected)
      expect(node.context.counters.forwards).toBe(0)
    }
  })
})
