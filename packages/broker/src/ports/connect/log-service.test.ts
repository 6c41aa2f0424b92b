// @module-tag slow
import { create } from '@bufbuild/protobuf'
import { type Client, Code, ConnectError, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import {
  type AppendStreamRequest,
  AppendStreamRequestSchema,
  type AppendStreamResponse,
  ClusterService,
  ErrorDetailSchema,
  Format,
  LogService,
  Outcome,
  TopicService,
} from '@millrace/proto'
import { crc32, decodeFrame, encodeRecordSet, framePayload, LIMITS, RecordSetReader } from '@millrace/record'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes, uncommitted } from '../../testing/memory-nodes.ts'

let nodes: readonly MemoryNode[]
let log: readonly Client<typeof LogService>[]

beforeEach(async () => start(2))
afterEach(async () => {
  await Promise.all(nodes.map(node => node.close()))
})

async function start(count: number, flags: Record<string, unknown> = {}): Promise<void> {
  if (nodes !== undefined) await Promise.all(nodes.map(node => node.close()))
  nodes = await startMemoryNodes(count, flags)
  log = nodes.map(node => createClient(LogService, transport(node)))
  await nodes[0]!.topics.create({ name: 'demo', config: { partitions: 2 }, ifNotExists: false })
}

const transport = (node: MemoryNode, httpVersion: '1.1' | '2' = '2') =>
  createConnectTransport({ baseUrl: node.url, httpVersion, acceptCompression: [] })

/** Calls that begin later are answered meanwhile. */
async function answerOthers(): Promise<void> {
  for (let at = 0; at < 20; at++) await log[0]!.listOffsets({ topic: 'demo', time: 0n })
}

const set = (...values: string[]) =>
  encodeRecordSet(
    values.map(value => ({ value, key: null, createTime: 1 })),
    { codec: 'none' },
  )

function batch(id: number, values: string[], changes: Partial<AppendStreamRequest> = {}): AppendStreamRequest {
  const { bytes, count, codec } = set(...values)
  const base = { id: BigInt(id), topic: 'demo', partition: 0, recordSet: bytes, payloadCrc: crc32(bytes), count, codec }
  return Object.assign(create(AppendStreamRequestSchema, base), changes)
}

/** Requests from the test. The call stays open until `end`. */
class Requests implements AsyncIterable<AppendStreamRequest> {
  readonly #queue: AppendStreamRequest[] = []
  #wake: (() => void) | undefined
  #ended = false
  taken = 0

  push(...requests: AppendStreamRequest[]): void {
    this.#queue.push(...requests)
    this.#wake?.()
  }

  end(): void {
    this.#ended = true
    this.#wake?.()
  }

  async *[Symbol.asyncIterator](): AsyncIterator<AppendStreamRequest> {
    for (;;) {
      const next = this.#queue.shift()
      if (next !== undefined) {
        this.taken++
        yield next
      } else if (this.#ended) return
      else {
        await new Promise<void>(resolve => {
          this.#wake = resolve
        })
      }
    }
  }
}

/** Reads responses until there are `count` results. */
async function results(responses: AsyncIterator<AppendStreamResponse>, count: number) {
  const found = []
  while (found.length < count) {
    const { value, done } = await responses.next()
    if (done) break
    found.push(...value.results)
  }
  return found
}

function detailOf(error: unknown) {
  return ConnectError.from(error).findDetails(ErrorDetailSchema)[0]
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) all.push(item)
  return all
}

async function failure(promise: Promise<unknown>) {
  try {
    await promise
  } catch (error) {
    return { code: ConnectError.from(error).code, detail: detailOf(error) }
  }
  throw new Error('did not fail')
}

describe('AppendStream', () => {
  test('sends the handshake with the limit before the first batch', async () => {
    const requests = new Requests()
    const responses = log[0]!.appendStream(requests)[Symbol.asyncIterator]()
    const { hello } = (await responses.next()).value as AppendStreamResponse
    expect(hello).toMatchObject({ node: 1, clusterId: 'fake', protocol: 1, inflightBytesMax: 8n * 1_048_576n })
    requests.end()
    expect((await responses.next()).done).toBe(true)
  })

  test('answers many batches in order per partition, several in one message', async () => {
    const release = nodes[0]!.cluster.holdWrites(1)
    const requests = new Requests()
    const responses = log[0]!.appendStream(requests)[Symbol.asyncIterator]()
    await responses.next()
    // The second is refused at once, and still answered after the first.
    requests.push(batch(1, ['a']), batch(2, ['b'], { payloadCrc: 1 }), batch(3, ['c', 'd']))
    await expect.poll(() => uncommitted(nodes[0]!, 'demo', 0)).toBe(2)
    release()
    const answers = await results(responses, 3)
    expect(answers.map(answer => Number(answer.id))).toEqual([1, 2, 3])
    expect(answers[0]!.result).toMatchObject({ case: 'appended', value: { baseOffset: 0n, count: 1 } })
    expect(answers[1]!.result).toMatchObject({ case: 'error', value: { code: 'CORRUPT_BATCH', retryable: true } })
    expect(answers[2]!.result).toMatchObject({ case: 'appended', value: { baseOffset: 1n, count: 2 } })
    requests.end()
  })

  test('a node that does not lead answers NOT_LEADER with the leader', async () => {
    const requests = new Requests()
    const responses = log[1]!.appendStream(requests)[Symbol.asyncIterator]()
    requests.push(batch(1, ['a']), batch(2, ['x'], { topic: 'nope' }), batch(3, ['x'], { partition: 9 }))
    const answers = await results(responses, 3)
    expect(answers[0]!.result.value).toMatchObject({
      code: 'NOT_LEADER',
      outcome: Outcome.NOT_STORED,
      notLeader: { leaderNode: 1, leaderUrl: nodes[0]!.url, term: 2n },
    })
    expect(answers[1]!.result.value).toMatchObject({ code: 'UNKNOWN_TOPIC' })
    expect(answers[2]!.result.value).toMatchObject({ code: 'UNKNOWN_PARTITION' })
    requests.end()
  })

  test('stops reading while the unanswered bytes are at the limit', async () => {
    await start(1, { 'limits.streamInflightBytesMax': '2MiB' })
    const release = nodes[0]!.cluster.holdWrites(1)
    const requests = new Requests()
    const responses = log[0]!.appendStream(requests)[Symbol.asyncIterator]()
    await responses.next()
    const value = 'x'.repeat(1_000_000)
    requests.push(...Array.from({ length: 40 }, (_, i) => batch(i, [value])))
    await expect.poll(() => uncommitted(nodes[0]!, 'demo', 0)).toBe(3)
    await answerOthers()
    expect(uncommitted(nodes[0]!, 'demo', 0)).toBe(3)
    expect(requests.taken).toBeLessThan(40)
    release()
    expect(await results(responses, 40)).toHaveLength(40)
    requests.end()
  })

  test('ends with the call or the node, and accepted batches are still committed', async () => {
    const release = nodes[0]!.cluster.holdWrites(1)
    const stop = new AbortController()
    const requests = new Requests()
    const left = log[0]!.appendStream(requests, { signal: stop.signal })[Symbol.asyncIterator]()
    await left.next()
    requests.push(batch(1, ['a']))
    await expect.poll(() => uncommitted(nodes[0]!, 'demo', 0)).toBe(1)
    stop.abort()
    await expect(left.next()).rejects.toThrow()
    await expect.poll(() => nodes[0]!.context.counters.appendStreams).toBe(0)
    const others = new Requests()
    const stopped = log[0]!.appendStream(others)[Symbol.asyncIterator]()
    await stopped.next()
    nodes[0]!.stop.abort()
    expect((await failure(stopped.next())).detail).toMatchObject({ code: 'SHUTTING_DOWN' })
    release()
    await expect.poll(() => nodes[0]!.topics.partition('demo', 0)!.core.highWatermark).toBe(1)
    requests.end()
    others.end()
  })

  test('a record set above its limit is refused with the limit named', async () => {
    const requests = new Requests()
    const responses = log[0]!.appendStream(requests)[Symbol.asyncIterator]()
    const bytes = new Uint8Array(LIMITS.recordSetBytesMax + 1)
    requests.push(batch(1, ['a'], { recordSet: bytes, payloadCrc: crc32(bytes) }), batch(2, ['a'], { count: 7 }))
    const answers = await results(responses, 2)
    expect(answers[0]!.result.value).toMatchObject({
      code: 'RECORD_TOO_LARGE',
      details: { limit: 'recordSetBytesMax' },
    })
    expect(answers[1]!.result.value).toMatchObject({ code: 'CORRUPT_BATCH' })
    requests.end()
  })
})

describe('Append', () => {
  test('is forwarded to the leader once, and counted', async () => {
    const { bytes } = set('a', 'b')
    const body = { case: 'recordSet' as const, value: bytes }
    const { appended } = await log[1]!.append({ topic: 'demo', partition: 0, body })
    expect(appended[0]).toMatchObject({ partition: 0, baseOffset: 0n, count: 2 })
    expect(nodes[1]!.context.counters.forwards).toBe(1)
    const headers = { 'millrace-forwarded': '9' }
    const refused = await failure(log[1]!.append({ topic: 'demo', partition: 0, body }, { headers }))
    expect(refused).toMatchObject({ code: Code.FailedPrecondition, detail: { code: 'NOT_LEADER' } })
    expect(nodes[1]!.context.counters.forwards).toBe(1)
  })

  test('waits until there is a leader', async () => {
    const { topics } = nodes[0]!
    const leader = vi.spyOn(topics.partition('demo', 0)!.core, 'leading', 'get').mockReturnValue(false)
    const asks = vi.spyOn(topics, 'leaderOf').mockReturnValue(0)
    const body = { case: 'recordSet' as const, value: set('a').bytes }
    const append = log[0]!.append({ topic: 'demo', partition: 0, body })
    await expect.poll(() => asks.mock.calls.length).toBeGreaterThan(0)
    leader.mockRestore()
    asks.mockRestore()
    expect((await append).appended).toHaveLength(1)
  })

  test('plain records are distributed by key', async () => {
    const utf8 = new TextEncoder()
    const records = ['a', 'b', 'c', 'd'].map(key => ({ key: utf8.encode(key), value: utf8.encode('v') }))
    const request = { topic: 'demo', body: { case: 'records' as const, value: { records } } }
    const first = await log[0]!.append(request)
    const second = await log[1]!.append(request)
    const places = (response: typeof first) => response.appended.map(({ partition, count }) => [partition, count])
    expect(places(second)).toEqual(places(first))
    expect(first.appended.reduce((sum, { count }) => sum + count, 0)).toBe(4)
  })

  test('works as unary JSON over HTTP/1.1', async () => {
    const response = await fetch(`${nodes[1]!.url}/millrace.v1alpha1.LogService/Append`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ topic: 'demo', records: { records: [{ value: btoa('hi') }] } }),
    })
    expect(await response.json()).toMatchObject({ appended: [{ count: 1 }] })
  })

  test('an invalid name is refused', async () => {
    const refused = await failure(log[0]!.append({ topic: '\u0000bad', partition: 0 }))
    expect(refused).toMatchObject({ code: Code.InvalidArgument, detail: { code: 'INVALID_NAME' } })
  })
})

describe('invalid messages', () => {
  const call = async (type: string, body: Uint8Array | string, method = 'LogService/Append') => {
    const url = `${nodes[0]!.url}/millrace.v1alpha1.${method}`
    const response = await fetch(url, { method: 'POST', headers: { 'content-type': type }, body: Buffer.from(body) })
    const { code, details } = (await response.json()) as { code: string; details?: { debug: object }[] }
    return { status: response.status, code, detail: details?.[0]?.debug }
  }

  test('invalid UTF-8, truncated bytes and invalid JSON are errors of the caller, with a code', async () => {
    const expected = { status: 400, code: 'invalid_argument', detail: { code: 'INVALID_ARGUMENT' } }
    expect(await call('application/proto', new Uint8Array([10, 2, 0xff, 0xfe]))).toMatchObject(expected)
    expect(await call('application/proto', new Uint8Array([10, 200, 1]))).toMatchObject(expected)
    expect(await call('application/json', '{bad')).toMatchObject(expected)
    expect(await call('application/json', '{"topik":"demo"}')).toMatchObject(expected)
  })

  test('a message above the limit is refused with the name of the limit', async () => {
    const refused = await call('application/proto', new Uint8Array(4_000_000))
    expect(refused).toMatchObject({ status: 413, detail: { code: 'RECORD_TOO_LARGE' } })
  })
})

describe('Read', () => {
  const offset = (value: bigint) => ({ position: { case: 'offset' as const, value } })

  test('subscribes at once, passes frames unchanged, and ends at the high watermark', async () => {
    const { bytes } = set('a', 'b')
    await log[0]!.append({ topic: 'demo', partition: 0, body: { case: 'recordSet', value: bytes } })
    const events = await collect(log[0]!.read({ topic: 'demo', partition: 0, from: offset(1n) }))
    expect(events[0]!.event).toMatchObject({ case: 'subscribed', value: { startOffset: 1n, highWatermark: 2n } })
    const frames = events[1]!.event
    if (frames.case !== 'frames') throw new Error('no frames')
    const frame = decodeFrame(frames.value.frames)
    if (typeof frame === 'string') throw new Error(frame)
    expect(framePayload(frame)).toEqual(bytes)
    expect(new RecordSetReader(framePayload(frame)).count).toBe(2)
    expect(events).toHaveLength(2)
  })

  test('returns decoded records on request', async () => {
    await log[0]!.append({ topic: 'demo', partition: 0, body: { case: 'recordSet', value: set('a', 'b', 'c').bytes } })
    const request = { topic: 'demo', partition: 0, from: offset(1n), format: Format.RECORDS, recordsMax: 1n }
    const events = await collect(log[0]!.read(request))
    expect(events[1]!.event).toMatchObject({ case: 'records', value: { records: [{ offset: 1n }] } })
    expect(events).toHaveLength(2)
  })

  test('a live read sends keep-alive messages while it waits, and ends with the call', async () => {
    await start(1, { readIdleMs: '100ms' })
    const stop = new AbortController()
    const events = log[0]!.read({ topic: 'demo', partition: 0, live: true }, { signal: stop.signal })
    const iterator = events[Symbol.asyncIterator]()
    expect((await iterator.next()).value?.event.case).toBe('subscribed')
    expect((await iterator.next()).value?.event.case).toBe('idle')
    await log[0]!.append({ topic: 'demo', partition: 0, body: { case: 'recordSet', value: set('a').bytes } })
    expect((await iterator.next()).value?.event.case).toBe('frames')
    expect(nodes[0]!.context.counters.readStreams).toBe(1)
    stop.abort()
    await expect(iterator.next()).rejects.toThrow()
    await expect.poll(() => nodes[0]!.context.counters.readStreams).toBe(0)
  })

  test('only the leader answers, unless any replica is accepted, and a read ends when its node stops leading', async () => {
    const refused = await failure(collect(log[1]!.read({ topic: 'demo', partition: 0 })))
    expect(refused.detail).toMatchObject({ code: 'NOT_LEADER', notLeader: { leaderNode: 1 } })
    const any = await collect(log[1]!.read({ topic: 'demo', partition: 0, anyReplica: true }))
    expect(any).toHaveLength(1)
    const live = log[0]!.read({ topic: 'demo', partition: 0, live: true })[Symbol.asyncIterator]()
    await live.next()
    await nodes[0]!.cluster.lead('demo', 0, 2)
    expect((await failure(live.next())).detail).toMatchObject({ code: 'NOT_LEADER', notLeader: { leaderNode: 2 } })
  })

  test('a replica without a leader for a long time refuses reads, and ends live ones', async () => {
    const leaderless = vi
      .spyOn(nodes[1]!.topics.partition('demo', 0)!.core, 'leaderlessMs', 'get')
      .mockReturnValue(29_999)
    const live = log[1]!.read({ topic: 'demo', partition: 0, anyReplica: true, live: true })[Symbol.asyncIterator]()
    await live.next()
    leaderless.mockReturnValue(30_000)
    expect((await failure(live.next())).detail).toMatchObject({ code: 'REPLICA_BEHIND', retryable: true })
    const refused = await failure(collect(log[1]!.read({ topic: 'demo', partition: 0, anyReplica: true })))
    expect(refused.detail).toMatchObject({ code: 'REPLICA_BEHIND', details: { leaderlessMs: '30000' } })
  })

  test('a read is forwarded to the leader if the replica was moved to another node', async () => {
    const append = { topic: 'demo', partition: 0, body: { case: 'recordSet', value: set('a', 'b').bytes } } as const
    await log[0]!.append(append)
    const live = log[1]!.read({ topic: 'demo', partition: 0, anyReplica: true, live: true })[Symbol.asyncIterator]()
    await live.next()
    expect((await live.next()).value?.event.case).toBe('frames')
    const topic = nodes[1]!.topics.describe('demo')
    const partitions = topic.partitions.map(each => ({ ...each, replicas: [{ replica: 1, node: 1 }] }))
    vi.spyOn(nodes[1]!.topics, 'describe').mockReturnValue({ ...topic, partitions })
    expect((await failure(live.next())).detail).toMatchObject({ code: 'NOT_LEADER', notLeader: { leaderNode: 1 } })
    const passedOn = await collect(log[1]!.read({ topic: 'demo', partition: 0, anyReplica: true }))
    expect(passedOn.map(({ event }) => event.case)).toEqual(['subscribed', 'frames'])
    expect(passedOn[0]!.event).toMatchObject({ value: { highWatermark: 2n } })
  })

  test('a leader without a majority refuses reads', async () => {
    await log[0]!.append({ topic: 'demo', partition: 0, body: { case: 'recordSet', value: set('a').bytes } })
    for (const { handle } of nodes[0]!.topics.replicas())
      vi.spyOn(handle, 'readIndex').mockRejectedValue(new Error('no majority'))
    const refused = await failure(collect(log[0]!.read({ topic: 'demo', partition: 0 })))
    expect(refused.detail).toMatchObject({ code: 'NO_LEADER', retryable: true })
    expect((await failure(log[0]!.listOffsets({ topic: 'demo' }))).detail).toMatchObject({ code: 'NO_LEADER' })
    const any = await collect(log[0]!.read({ topic: 'demo', partition: 0, anyReplica: true }))
    expect(any).toHaveLength(2)
  })

  test('an invalid offset is refused with the valid range', async () => {
    const refused = await failure(collect(log[0]!.read({ topic: 'demo', partition: 0, from: offset(5n) })))
    expect(refused).toMatchObject({
      code: Code.OutOfRange,
      detail: { code: 'OFFSET_OUT_OF_RANGE', details: { logStartOffset: '0', highWatermark: '0' } },
    })
  })

  test('a stopping node ends live reads with SHUTTING_DOWN', async () => {
    const live = log[0]!.read({ topic: 'demo', partition: 0, live: true })[Symbol.asyncIterator]()
    await live.next()
    nodes[0]!.stop.abort()
    expect((await failure(live.next())).detail).toMatchObject({ code: 'SHUTTING_DOWN' })
  })

  test('a slow reader costs little memory', async () => {
    const value = 'x'.repeat(500_000)
    for (let i = 0; i < 40; i++) {
      await log[0]!.append({ topic: 'demo', partition: 0, body: { case: 'recordSet', value: set(value).bytes } })
    }
    const stop = new AbortController()
    const reads = log[0]!.read({ topic: 'demo', partition: 0 }, { signal: stop.signal })[Symbol.asyncIterator]()
    await reads.next()
    await reads.next()
    await answerOthers()
    // The HTTP/2 windows and one read buffer hold part of the 20 MB.
    expect(nodes[0]!.context.counters.bytesRead).toBeLessThan(12_000_000)
    stop.abort()
  })
})

test('ListOffsets calls every leader', async () => {
  await log[0]!.append({ topic: 'demo', partition: 1, body: { case: 'recordSet', value: set('a').bytes } })
  const { partitions } = await log[0]!.listOffsets({ topic: 'demo', time: 0n })
  expect(partitions).toMatchObject([
    { partition: 0, highWatermark: 0n },
    { partition: 1, highWatermark: 1n, timeOffset: 0n },
  ])
})

test('topics can be managed on any node', async () => {
  const topics = createClient(TopicService, transport(nodes[1]!, '1.1'))
  const created = await topics.createTopic({ name: 'orders', config: { partitions: 5 } })
  expect(created).toMatchObject({ created: true, topic: { name: 'orders', config: { partitions: 5 } } })
  expect((await topics.listTopics({})).topics.map(topic => topic.name)).toEqual(['demo', 'orders'])
  expect((await failure(topics.createTopic({ name: 'no/slash' }))).detail?.code).toBe('INVALID_NAME')
  await topics.deleteTopic({ name: 'orders' })
  expect((await failure(topics.describeTopic({ name: 'orders' }))).code).toBe(Code.NotFound)
  const altered = await topics.alterTopic({ name: 'demo', config: { retentionMs: 5n } })
  expect(altered.topic?.config).toMatchObject({ partitions: 2, retentionMs: 5n })
})

test('the cluster describes itself', async () => {
  const cluster = createClient(ClusterService, transport(nodes[0]!))
  expect((await cluster.describeCluster({})).nodes.map(node => node.clientUrl)).toEqual(nodes.map(node => node.url))
  expect(await cluster.nodeStatus({})).toMatchObject({ node: 1, clusterId: 'fake' })
})
