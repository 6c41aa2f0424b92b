// @module-tag slow
import { gzipSync } from 'node:zlib'
import { ConnectError, createClient, type Transport } from '@connectrpc/connect'
import {
  compressionGzip,
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
  Http2SessionManager,
} from '@connectrpc/connect-node'
import { ErrorDetailSchema, LogService } from '@millrace/proto'
import { crc32, encodeRecordSet } from '@millrace/record'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'
import { MESSAGE_BYTES_MAX } from './connect-handler.ts'
import { GzipRequests } from './gzip-requests.ts'

const MIB = 1_048_576

let node: MemoryNode
let sessionManager: Http2SessionManager
beforeEach(async () => {
  ;[node] = (await startMemoryNodes(1, { 'limits.heldBytesMax': 32 * MIB })) as [MemoryNode]
  await node.topics.create({ name: 'demo', config: { partitions: 1 }, ifNotExists: false })
  sessionManager = new Http2SessionManager(node.url)
})
afterEach(async () => {
  sessionManager.abort()
  await node.close()
})

const options = () =>
  ({
    baseUrl: node.url,
    httpVersion: '2',
    sessionManager,
    sendCompression: compressionGzip,
    compressMinBytes: 0,
  }) as const

const TRANSPORTS: Readonly<Record<string, () => Transport>> = {
  Connect: () => createConnectTransport(options()),
  'Connect with JSON': () => createConnectTransport({ ...options(), useBinaryFormat: false }),
  gRPC: () => createGrpcTransport(options()),
  'gRPC-Web': () => createGrpcWebTransport(options()),
}

async function* streamOf<T>(...messages: T[]): AsyncGenerator<T> {
  yield* messages
}

async function allOf<T>(stream: AsyncIterable<T>): Promise<T[]> {
  const messages: T[] = []
  for await (const message of stream) messages.push(message)
  return messages
}

function codeOf(call: Promise<unknown>): Promise<string | undefined> {
  return call.then(
    () => 'no error',
    error => ConnectError.from(error).findDetails(ErrorDetailSchema)[0]?.code,
  )
}

describe.each(Object.entries(TRANSPORTS))('gzip in %s', (_name, transport) => {
  test.each([10, 100_000])('carries a value of %i bytes, in every kind of call', async size => {
    const log = createClient(LogService, transport())
    const value = 'x'.repeat(size)
    const { bytes, count, codec } = encodeRecordSet([{ value, key: null, createTime: 1 }], { codec: 'none' })
    await log.append({ topic: 'demo', partition: 0, body: { case: 'recordSet', value: bytes } })
    const batch = { topic: 'demo', recordSet: bytes, payloadCrc: crc32(bytes), count, codec }
    await allOf(log.appendStream(streamOf(batch, batch)))
    const read = log.read({ topic: 'demo', from: { position: { case: 'earliest', value: true } } })
    const frames = (await allOf(read)).flatMap(({ event }) => (event.case === 'frames' ? event.value.frames : []))
    expect(Buffer.concat(frames).toString('latin1').split(value)).toHaveLength(4)
    await expect.poll(() => node.access.held.bytes).toBe(0)
  })

  test('is refused if a message expands beyond the size limit', async () => {
    const log = createClient(LogService, transport())
    const topic = 'x'.repeat(MESSAGE_BYTES_MAX)
    expect(await codeOf(log.append({ topic }))).toBe('RECORD_TOO_LARGE')
    expect(await codeOf(allOf(log.appendStream(streamOf({ topic }))))).toBe('RECORD_TOO_LARGE')
  })
})

async function post(method: string, body: Uint8Array): Promise<string> {
  const headers = { 'content-type': 'application/json', 'content-encoding': 'gzip' }
  return (
    await fetch(`${node.url}/millrace.v1alpha1.${method}`, { method: 'POST', headers, body: Buffer.from(body) })
  ).text()
}

test('bytes that are not gzip are the fault of the caller', async () => {
  expect(await post('TopicService/ListTopics', Buffer.from('{}'))).toContain('"code":"INVALID_ARGUMENT"')
  expect(await post('TopicService/ListTopics', gzipSync('{}').subarray(0, 12))).toContain('"code":"INVALID_ARGUMENT"')
})

test('waiting calls are charged with their decompressed size, and refused beyond the budget', async () => {
  const take = gzipSync(JSON.stringify({ topic: 'demo', group: 'workers', waitMs: 20_000 }).padEnd(3 * MIB))
  const calls = Array.from({ length: 12 }, () => post('GroupService/TakeRecords', take))
  expect(await Promise.race(calls)).toContain('"code":"THROTTLED"')
  expect(node.access.held.bytes).toBeGreaterThan(3 * MIB)
  await node.close()
  await Promise.allSettled(calls)
})

test('a call that was admitted is refused if its message expands beyond the budget', async () => {
  const share = node.access.held.of('ann')
  const packed = gzipSync(Buffer.alloc(3 * MIB))
  const calls = Array.from({ length: 12 }, () => new GzipRequests(share, MESSAGE_BYTES_MAX).unpack(packed))
  await expect(Promise.all(calls)).rejects.toThrow('resource_exhausted')
})
