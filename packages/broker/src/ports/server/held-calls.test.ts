// @module-tag slow
/** What one caller can make the client port hold: requests that it does not finish, and answers that it does not take. */
import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { connect as connectTcp } from 'node:net'
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import {
  AppendStreamRequestSchema,
  ConsumeRequestSchema,
  Format,
  LogService,
  ReadPartitionsRequestSchema,
  ReadRequestSchema,
} from '@millrace/proto'
import { crc32, encodeRecordSet } from '@millrace/record'
import { nextTurn, sleep } from '@millrace/record/real-timers'
import { afterEach, expect, test } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import type { Metrics } from '../metrics/metrics.ts'
import { adminPortHandler, listenAdmin } from './admin-port.ts'

const MIB = 1_048_576
const SHARE = 8 * MIB
const LOG = '/millrace.v1alpha1.LogService'
const GROUPS = '/millrace.v1alpha1.GroupService'
const RECORDS = '/v1/topics/demo/records'
const DIRECT = 'application/connect+proto'
const GRPC = 'application/grpc'
const POLL = { timeout: 20_000, interval: 10 }

let nodes: readonly MemoryNode[]
let session: ClientHttp2Session

/** @param readIdleMs default: nothing counts as stalled during the test */
async function start(readIdleMs = 60_000, count = 1, flags = {}): Promise<void> {
  nodes = await startMemoryNodes(count, { 'limits.heldBytesMax': 4 * SHARE, readIdleMs, ...flags })
  await nodes[0]!.topics.create({ name: 'demo', config: { partitions: 1 }, ifNotExists: false })
  if (count > 1) await nodes[0]!.cluster.lead('demo', 0, 2)
  session = connect(nodes[0]!.url, { maxSessionMemory: 1_000 }).on('error', () => undefined)
}

afterEach(async () => {
  session.destroy()
  await Promise.all(nodes.map(node => node.close()))
})

const held = (): number => nodes[0]!.access.held.bytes
const limited = (): number => nodes[0]!.access.held.limited
const log = () => createClient(LogService, createConnectTransport({ baseUrl: nodes[0]!.url, httpVersion: '2' }))

async function append(valueBytes: number, count: number, codec: 'none' | 'zstd' = 'none'): Promise<void> {
  const { bytes } = encodeRecordSet([{ value: 'x'.repeat(valueBytes), key: null, createTime: 1 }], { codec })
  const client = log()
  for (let at = 0; at < count; at++)
    await client.append({ topic: 'demo', partition: 0, body: { case: 'recordSet', value: bytes } })
}

function head(length: number): Uint8Array {
  const bytes = Buffer.alloc(5)
  bytes.writeUInt32BE(length, 1)
  return bytes
}

function enveloped<Desc extends DescMessage>(schema: Desc, init: MessageInitShape<Desc>): Uint8Array {
  const message = toBinary(schema, create(schema, init))
  return Buffer.concat([head(message.length), message])
}

/** The answer is not read. */
const get = (path: string, headers = {}): ClientHttp2Stream =>
  session.request({ ':path': path, ...headers }).on('error', () => undefined)
const post = (path: string, type: string, headers = {}): ClientHttp2Stream =>
  get(path, { ':method': 'POST', 'content-type': type, ...headers })

function sending(stream: ClientHttp2Stream, ...chunks: Uint8Array[]): ClientHttp2Stream {
  for (const chunk of chunks) stream.write(chunk)
  return stream
}

async function expectSmallCallsToPass(): Promise<void> {
  const answers = Array.from({ length: 5 }, () => fetch(`${nodes[0]!.url}${RECORDS}`, { method: 'POST', body: 'a' }))
  expect((await Promise.all(answers)).map(({ status }) => status)).toEqual([200, 200, 200, 200, 200])
}

async function expectAllReleased(streams: readonly ClientHttp2Stream[]): Promise<void> {
  for (const stream of streams) stream.destroy(new Error('cancelled'))
  await expect.poll(() => nodes.map(node => node.access.held.bytes), POLL).toEqual(nodes.map(() => 0))
}

const PART = Buffer.alloc(MIB)
const UNFINISHED: Readonly<Record<string, () => ClientHttp2Stream>> = {
  'with a length': () => post(`${LOG}/Append`, 'application/proto', { 'content-length': 2 * MIB }),
  'without a length': () => sending(post(`${LOG}/Append`, 'application/proto'), PART),
  'of gRPC': () => sending(post(`${LOG}/Append`, GRPC), head(2 * MIB)),
  'of a route': () => sending(post(RECORDS, 'text/plain'), PART),
  'of a direct stream': () => sending(post(`${LOG}/AppendStream`, DIRECT), head(2 * MIB)),
  'of a gRPC stream': () => sending(post(`${LOG}/AppendStream`, GRPC), head(2 * MIB)),
}

test.each(Object.keys(UNFINISHED))('unfinished requests %s are refused beyond the share', async kind => {
  await start()
  const streams = Array.from({ length: 16 }, UNFINISHED[kind]!)
  let refused = 0
  for (const stream of streams) {
    const note = (text: unknown) => (refused += /limits.heldBytesMax/.test(String(text)) ? 1 : 0)
    stream.on('data', note).on('trailers', trailers => note(trailers['grpc-message']))
  }
  await expect.poll(() => refused, POLL).toBeGreaterThanOrEqual(6)
  expect(held()).toBeLessThanOrEqual(1.3 * SHARE)
  await expectSmallCallsToPass()
  await expectAllReleased(streams)
})

const read = (format: Format) => enveloped(ReadRequestSchema, { topic: 'demo', live: true, format })
const member = (at: number) =>
  enveloped(ConsumeRequestSchema, { topic: 'demo', group: `g${at}`, member: 1n, joins: [{ partition: 0 }], grant: 10 })
const READERS: Readonly<Record<string, (at: number) => ClientHttp2Stream>> = {
  'of lines': () => get(`${RECORDS}?from=earliest&live=true`),
  'of events': () => get(`${RECORDS}?from=earliest`, { accept: 'text/event-stream' }),
  'of an SDK': () => post(`${LOG}/Read`, DIRECT).end(read(Format.UNSPECIFIED)),
  'of gRPC': () => post(`${LOG}/Read`, GRPC).end(read(Format.RECORDS)),
  'of partitions': () =>
    post(`${LOG}/ReadPartitions`, DIRECT).end(
      enveloped(ReadPartitionsRequestSchema, { topic: 'demo', live: true, partitions: [{ partition: 0 }] }),
    ),
  'that are members': at => sending(post(`${GROUPS}/Consume`, DIRECT), member(at)),
  'that take': at => post(`/v1/topics/demo/groups/g${at}/take?max=10`, 'application/json').end(),
}

test.each(Object.keys(READERS))('stalled readers %s stay near the share', async kind => {
  await start()
  await append(900_000, 3)
  const streams = Array.from({ length: 20 }, (_, at) => READERS[kind]!(at))
  await expect.poll(limited, POLL).toBeGreaterThanOrEqual(10)
  await expectSmallCallsToPass()
  await append(900_000, 1)
  expect(held()).toBeGreaterThan(SHARE / 4)
  expect(held()).toBeLessThanOrEqual(1.5 * SHARE)
  await expectAllReleased(streams)
})

test.each([1, 2])('idle readers hold nothing, and all get a large record in turn: %i nodes', async count => {
  await start(60_000, count)
  const streams = Array.from({ length: 12 }, () => READERS['of lines']!(0))
  await Promise.all(streams.map(stream => once(stream, 'response')))
  expect(held()).toBe(0)
  await append(900_000, 1)
  await expect.poll(limited, POLL).toBeGreaterThan(0)
  expect(held()).toBeLessThanOrEqual(1.5 * SHARE)
  const bytes = streams.map(() => 0)
  for (const [at, stream] of streams.entries()) stream.on('data', chunk => (bytes[at]! += chunk.length))
  await expect.poll(() => Math.min(...bytes), POLL).toBeGreaterThan(900_000)
  await expect.poll(held, POLL).toBe(0)
  expect(Math.max(...bytes)).toBeLessThan(901_000)
})

test('stalled reads that are forwarded stay near the share on both nodes', async () => {
  await start(60_000, 2)
  await append(900_000, 4)
  const streams = Array.from({ length: 30 }, () => READERS['of lines']!(0))
  await expect.poll(limited, POLL).toBeGreaterThanOrEqual(25)
  await expectSmallCallsToPass()
  expect(nodes[1]!.context.counters.readStreams).toBeLessThan(5)
  await expectAllReleased(streams)
})

test('a forwarded read of many partitions takes turns, and leaves the leader alone while it stalls', async () => {
  await start(60_000, 2)
  const [node, leader] = [nodes[0]!, nodes[1]!]
  await node.topics.create({ name: 'wide', config: { partitions: 32 }, ifNotExists: false })
  const remote = Array.from({ length: 32 }, (_, at) => at).filter(at => node.topics.leaderOf('wide', at) === 2)
  const add = (partition: number, body: string) =>
    fetch(`${leader.url}/v1/topics/wide/records?partition=${partition}`, { method: 'POST', body })
  for (const round of 'ab') for (const partition of remote) await add(partition, round.repeat(600_000))
  const stream = get('/v1/topics/wide/records?from=earliest')
  await once(stream, 'response')
  await expect
    .poll(() => [limited() > 0, leader.context.counters.readStreams, leader.access.held.bytes], POLL)
    .toEqual([true, 0, 0])
  expect(held()).toBeLessThanOrEqual(2 * SHARE)
  await add(remote.at(-1)!, 'after the read began')
  const lines = (await stream.setEncoding('utf8').toArray()).join('').trim().split('\n')
  const records = lines.map(line => JSON.parse(line) as { partition: number; value: string })
  const seen = remote.map(at =>
    records.flatMap(({ partition, value }) => (partition === at ? [value[0]] : [])).join(''),
  )
  expect(seen).toEqual(Array.from({ length: 16 }, () => 'ab'))
  await expectAllReleased([])
})

test('stalled calls end when their caller is short of room, and not before', async () => {
  await start(100)
  await append(900_000, 3)
  const first = READERS['of an SDK']!(0)
  // Each sign of life of this read shows that the node has looked for stalled calls.
  let signs = 0
  for await (const _ of log().read({ topic: 'demo', live: true, from: { position: { case: 'latest', value: true } } }))
    if (++signs > 8) break
  expect(first.closed).toBe(false)
  const unfinished = Array.from({ length: 4 }, UNFINISHED['of a direct stream']!)
  await expect.poll(() => first.closed, POLL).toBe(true)
  unfinished.push(...Array.from({ length: 4 }, UNFINISHED['with a length']!))
  await expect.poll(held, POLL).toBeLessThanOrEqual(SHARE / 2)
  await expectAllReleased(unfinished)
})

test('many calls that take small records wait for room, and keep little of it', async () => {
  await start()
  await append(10, 20)
  const share = nodes[0]!.access.held.of('address 127.0.0.1').count('answer', SHARE)
  const url = `${nodes[0]!.url}/v1/topics/demo/groups/g/take`
  const takes = Array.from({ length: 20 }, async () => (await fetch(url, { method: 'POST' })).status)
  await expect.poll(limited, POLL).toBeGreaterThanOrEqual(20)
  // As long as a busy node may take to serve those before them.
  await sleep(1_200)
  share.release()
  await nextTurn()
  expect(held()).toBeLessThan(MIB)
  expect(await Promise.all(takes)).toEqual(takes.map(() => 200))
})

test('idle calls are refused above a number, and others pass', async () => {
  const limits = { 'limits.readStreamsMax': 10, 'limits.takesMax': 10 }
  await start(60_000, 1, { ...limits, 'limits.heldBytesMax': 2 * MIB })
  const answerTo = async (stream: ClientHttp2Stream): Promise<string> => String((await once(stream, 'data'))[0])
  const streams = Array.from({ length: 40 }, () => post(`${LOG}/AppendStream`, DIRECT))
  const answers = await Promise.all(streams.map(answerTo))
  expect(answers.filter(answer => answer.includes('has 32 open calls'))).toHaveLength(8)
  expect((await fetch(`${nodes[0]!.url}/livez`)).status).toBe(200)
  expect((await fetch(`${nodes[0]!.url}${RECORDS}`, { method: 'POST', body: 'a' })).status).toBe(429)
  await expectAllReleased(streams)
  await expect.poll(() => nodes[0]!.context.counters.appendStreams, POLL).toBe(0)
  await expectSmallCallsToPass()
})

test('a batch that unpacks to much more is sent in several messages', async () => {
  await start()
  await append(900_000, 6, 'zstd')
  const counts: number[] = []
  for await (const { event } of log().read({ topic: 'demo', format: Format.RECORDS, recordsMax: 5n }))
    if (event.case === 'records') counts.push(event.value.records.length)
  expect(counts).toEqual([1, 1, 1, 1, 1])
})

test.each([DIRECT, GRPC])('a stream of appends as %s holds nothing once they are answered', async type => {
  await start()
  const { bytes, count, codec } = encodeRecordSet([{ value: PART.subarray(9), key: null, createTime: 1 }], {
    codec: 'none',
  })
  const batch = { topic: 'demo', recordSet: bytes, payloadCrc: crc32(bytes), count, codec }
  const stream = post(`${LOG}/AppendStream`, type).resume()
  for (const id of [1n, 2n, 3n]) stream.write(enveloped(AppendStreamRequestSchema, { ...batch, id }))
  await expect.poll(() => nodes[0]!.context.counters.recordsAppended, POLL).toBe(3)
  await expect.poll(held, POLL).toBe(0)
  expect(stream.closed).toBe(false)
})

test('reads that wait behind another one on a connection of HTTP/1.1 end with it', async () => {
  await start()
  await append(900_000, 1)
  const socket = connectTcp(Number(new URL(nodes[0]!.url).port), '127.0.0.1')
  socket.write(`GET ${RECORDS}?from=earliest&live=true HTTP/1.1\r\nHost: localhost\r\n\r\n`.repeat(3))
  await expect.poll(() => nodes[0]!.context.counters.readStreams, POLL).toBe(3)
  socket.destroy()
  await expect.poll(() => [held(), nodes[0]!.context.counters.readStreams], POLL).toEqual([0, 0])
})

test('metrics that are not taken stay within a share', async () => {
  await start()
  const { context, access } = nodes[0]!
  const metrics = { contentType: 'text/plain', render: async () => 'x'.repeat(MIB) } as Metrics
  const handle = adminPortHandler(context, access, metrics, { loopback: true, allowedHosts: [], allowedOrigins: [] })
  const admin = await listenAdmin({ address: { host: '127.0.0.1', port: 0 }, tls: undefined, handle, log: context.log })
  session.destroy()
  session = connect(`http://127.0.0.1:${admin.address.port}`)
  const streams = Array.from({ length: 10 }, () => get('/metrics'))
  await expect.poll(limited, POLL).toBe(2)
  await expectAllReleased(streams)
  await admin.close(0)
})
