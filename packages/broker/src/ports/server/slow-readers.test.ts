/** Stalled readers: their memory, and their effect on other calls of the same connection. */
import { once } from 'node:events'
import { type ClientHttp2Session, connect, type OutgoingHttpHeaders } from 'node:http2'
import { create, toBinary } from '@bufbuild/protobuf'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { CLIENT_SESSION_MEGABYTES_MAX } from '@millrace/connect-stream'
import { LogService, ReadRequestSchema } from '@millrace/proto'
import { encodeRecordSet } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

const READ = '/millrace.v1alpha1.LogService/Read'
const MIB = 1_048_576

const READERS = 100
/** With this limit, a connection may hold less than one complete record for each reader. */
const STREAMS_MAX = READERS + 10

let nodes: readonly MemoryNode[]
let session: ClientHttp2Session
let isClosed: boolean

beforeEach(() => start(STREAMS_MAX))
afterEach(stop)

async function start(streamsPerConnectionMax: number): Promise<void> {
  nodes = await startMemoryNodes(2, {
    'limits.streamsPerConnectionMax': streamsPerConnectionMax,
    appendTimeoutMs: '2s',
  })
  await nodes[0]!.topics.create({ name: 'demo', config: { partitions: 2 }, ifNotExists: false })
  session = connect(nodes[0]!.url, { maxSessionMemory: CLIENT_SESSION_MEGABYTES_MAX })
  isClosed = false
  session.on('error', () => undefined).once('close', () => (isClosed = true))
}

async function stop(): Promise<void> {
  session.destroy()
  await Promise.all(nodes.map(node => node.close()))
}

async function append(partition: number, valueBytes: number, count: number): Promise<void> {
  const client = createClient(LogService, createConnectTransport({ baseUrl: nodes[0]!.url, httpVersion: '2' }))
  const { bytes } = encodeRecordSet([{ value: 'x'.repeat(valueBytes), key: null, createTime: 1 }], { codec: 'none' })
  for (let at = 0; at < count; at++)
    await client.append({ topic: 'demo', partition, body: { case: 'recordSet', value: bytes } })
}

/** Resolves to the status once the body begins to arrive. The body is not read. */
async function ask(headers: OutgoingHttpHeaders, body?: Uint8Array): Promise<unknown> {
  const stream = session.request(headers, { endStream: body === undefined })
  stream.on('error', () => undefined)
  if (body !== undefined) stream.end(body)
  const begun = Promise.all([once(stream, 'response'), once(stream, 'readable')])
  const ended = once(stream, 'close').then(() => 'closed')
  const first = await Promise.race([begun, ended])
  return typeof first === 'string' ? first : first[0][0][':status']
}

function envelope(message: Uint8Array): Uint8Array {
  const head = Buffer.alloc(5)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

const request = envelope(toBinary(ReadRequestSchema, create(ReadRequestSchema, { topic: 'demo', live: true })))
const READS: Readonly<Record<string, () => Promise<unknown>>> = {
  'over HTTP': () => ask({ ':path': '/v1/topics/demo/records' }),
  'of an SDK': () => ask({ ':path': READ, ':method': 'POST', 'content-type': 'application/connect+proto' }, request),
  'over gRPC': () => ask({ ':path': READ, ':method': 'POST', 'content-type': 'application/grpc+proto' }, request),
}

test.each(Object.keys(READS))(
  'many stalled reads %s do not block other calls of their connection',
  { tags: ['slow'] },
  async kind => {
    await append(0, 900_000, 4)
    const answers = []
    for (let at = 0; at < READERS; at++) answers.push(await READS[kind]!())
    expect(new Set(answers)).toEqual(new Set([200]))
    for (let at = 0; at < READERS; at++) expect(await ask({ ':path': '/livez' })).toBe(200)
    expect(isClosed).toBe(false)
  },
)

test('a stalled reader costs limits.readBufferBytesMax, and can continue', { tags: ['slow'] }, async () => {
  await append(0, 10_000, 500)
  const { counters } = nodes[0]!.context
  const stream = session.request({ ':path': READ, ':method': 'POST', 'content-type': 'application/connect+proto' })
  stream.pause()
  stream.end(request)
  await once(stream, 'response')
  await expect.poll(() => counters.bytesRead).toBeGreaterThan(MIB / 2)
  let before = 0
  while (before < counters.bytesRead) {
    before = counters.bytesRead
    // Later calls of the same connection are answered meanwhile.
    for (let at = 0; at < 10; at++) expect(await ask({ ':path': '/livez' })).toBe(200)
  }
  // The windows and buffers of the client hold some more.
  expect(counters.bytesRead).toBeLessThan(MIB + 3 * 65_536)
  let taken = 0
  stream.on('data', (chunk: Buffer) => (taken += chunk.length))
  stream.resume()
  await expect.poll(() => taken).toBeGreaterThan(500 * 10_000)
})

test('a read of many partitions has the same buffer as a read of one', { tags: ['slow'] }, async () => {
  const partitions = 40
  await nodes[0]!.topics.create({ name: 'wide', config: { partitions }, ifNotExists: false })
  const url = `${nodes[0]!.url}/v1/topics/wide/records`
  const body = 'x'.repeat(100_000)
  let batches = 0
  for (let partition = 0; partition < partitions; partition++) {
    expect((await fetch(`${url}?partition=${partition}`, { method: 'POST', body })).status).toBe(200)
    const replica = nodes[0]!.topics.partition('wide', partition)!
    const read = replica.core.read.bind(replica.core)
    vi.spyOn(replica.core, 'read').mockImplementation((...args) => {
      batches++
      return read(...args)
    })
  }
  expect(await ask({ ':path': '/v1/topics/wide/records' })).toBe(200)
  // Half of limits.readBufferBytesMax, in batches of the smallest size.
  expect(batches).toBe(8)
})

test('forwarded reads do not block forwarded appends', { tags: ['slow'] }, async () => {
  await stop()
  const streamsMax = 16
  await start(streamsMax)
  await nodes[0]!.cluster.lead('demo', 0, 2)
  await append(0, 10, 1)
  // As many as one connection to the other node has room for.
  const path = '/v1/topics/demo/records?partition=0&from=earliest&live=true'
  for (let at = 0; at < streamsMax; at++) expect(await ask({ ':path': path })).toBe(200)
  await append(0, 10, 1)
  expect(nodes[0]!.context.counters.forwardsFailed).toBe(0)
})
