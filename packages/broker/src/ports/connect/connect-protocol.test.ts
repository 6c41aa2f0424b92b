/**
 * Calls that violate the Connect protocol (https://connectrpc.com/docs/protocol), or are cancelled. The broker
 * implements streams of binary messages itself, and connect-es those of JSON. Both must return the same errors.
 */

import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { create, toBinary } from '@bufbuild/protobuf'
import { ConsumeRequestSchema, GroupService, LogService, TopicService } from '@millrace/proto'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

let node: MemoryNode
let session: ClientHttp2Session
beforeEach(async () => {
  ;[node] = (await startMemoryNodes(1)) as [MemoryNode]
  await node.topics.create({ name: 'demo', config: { partitions: 1 }, ifNotExists: false })
  session = connect(node.url)
})
afterEach(async () => {
  session.close()
  await node.close()
})

function envelope(flags: number, message: Uint8Array): Buffer {
  const head = Buffer.alloc(5, flags)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

interface EndOfStream {
  readonly error?: { readonly code: string; readonly message: string; readonly details?: readonly { debug: object }[] }
}

/** The last message of the answer. */
async function endOf(type: string, body: Buffer, headers: Record<string, string> = {}): Promise<EndOfStream> {
  const path = `/${LogService.typeName}/Read`
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': type, ...headers })
  return await lastMessageOf(stream.end(body))
}

async function lastMessageOf(stream: ClientHttp2Stream): Promise<EndOfStream> {
  const chunks: Buffer[] = []
  for await (const chunk of stream) chunks.push(chunk as Buffer)
  let last = Buffer.concat(chunks)
  while (last[0] !== 2) last = last.subarray(5 + last.readUInt32BE(1))
  return JSON.parse(last.subarray(5).toString()) as EndOfStream
}

describe.each([
  ['application/connect+proto', Buffer.from([10, 4, ...Buffer.from('demo')])],
  ['application/connect+json', Buffer.from('{"topic":"demo"}')],
])('a stream of %s', (type, message) => {
  const request = envelope(0, message)

  test('with one message is served', async () => {
    expect((await endOf(type, request)).error).toBeUndefined()
  })

  test.each([
    ['no message', Buffer.alloc(0), 'unimplemented', 'missing input message'],
    ['a second message', Buffer.concat([request, request]), 'unimplemented', 'received extra input message'],
    ['a compressed message and no encoding', envelope(1, message), 'internal', 'do not know how to decompress'],
    ['a message that is cut off', request.subarray(0, 7), 'invalid_argument', 'cannot be decoded'],
  ])('with %s is refused', async (_what, body, code, text) => {
    const { error } = await endOf(type, body)
    expect(error).toMatchObject({ code, message: expect.stringContaining(text) })
    expect(error!.details![0]!.debug).toMatchObject({ outcome: 'OUTCOME_NOT_STORED' })
  })

  test('in an unknown encoding is refused with the supported ones', async () => {
    const { error } = await endOf(type, request, { 'connect-content-encoding': 'br' })
    expect(error).toMatchObject({
      code: 'unimplemented',
      message: expect.stringMatching(/encodings are gzip,identity$/),
    })
  })

  test('that is cancelled within a message is not logged as an error', async () => {
    const logged = vi.spyOn(node.context.log, 'error')
    const path = `/${LogService.typeName}/AppendStream`
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': type })
    stream.on('error', () => {}).resume()
    stream.write(Buffer.from([0, 0, 0, 4, 0, 1, 2, 3]))
    await expect.poll(() => node.context.counters.appendStreams).toBe(1)
    stream.close(constants.NGHTTP2_CANCEL)
    await expect.poll(() => node.context.counters.appendStreams).toBe(0)
    // Any log line would be written before a later call is answered.
    await endOf(type, request)
    expect(logged).not.toHaveBeenCalled()
  })
})

test('a unary call in an unknown encoding is refused with the supported ones', async () => {
  const answer = await fetch(`${node.url}/${TopicService.typeName}/ListTopics`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'content-encoding': 'br' },
    body: '{}',
  })
  expect(answer.status).toBe(501)
  expect(await answer.json()).toMatchObject({
    code: 'unimplemented',
    message: expect.stringMatching(/encodings are gzip,identity$/),
    details: [{ debug: { code: 'UNSUPPORTED' } }],
  })
})

test('answers are not compressed, even if the client accepts it', async () => {
  for (let i = 0; i < 40; i++) await node.topics.create({ name: `topic-${i}`, ifNotExists: false })
  const answer = await fetch(`${node.url}/${TopicService.typeName}/ListTopics`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'accept-encoding': 'gzip, identity' },
    body: '{}',
  })
  expect(answer.headers.get('content-encoding')).toBeNull()
  expect(((await answer.json()) as { topics: unknown[] }).topics).toHaveLength(41)
})

test('a HEAD request is refused, and releases its memory', async () => {
  const stream = session.request({ ':method': 'HEAD', ':path': `/${LogService.typeName}/Append` }).resume()
  expect((await once(stream, 'response'))[0]).toMatchObject({ ':status': 405 })
  await expect.poll(() => node.access.held.bytes).toBe(0)
})

test('a call whose Host is not valid in a URL is refused', async () => {
  const headers = { ':method': 'POST', ':path': `/${LogService.typeName}/Append`, ':authority': '127.0.0.1:99999' }
  const stream = session.request(headers).end('{}').resume()
  expect((await once(stream, 'response'))[0]).toMatchObject({ ':status': 400 })
  await expect.poll(() => node.access.held.bytes).toBe(0)
})

test('a failed bidirectional gRPC call is closed after its status, although its client keeps it open', async () => {
  const path = `/${LogService.typeName}/AppendStream`
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc+json' })
  stream.resume().write(envelope(0, Buffer.from('{')))
  expect((await once(stream, 'trailers'))[0]).toHaveProperty('grpc-status')
  await expect.poll(() => stream.closed).toBe(true)
  await expect.poll(() => node.access.held.bytes).toBe(0)
})

test('a malformed message of a forwarded stream is not blamed on the other node', async ({ onTestFinished }) => {
  const nodes = await startMemoryNodes(2)
  const forwarding = connect(nodes[0]!.url)
  onTestFinished(async () => {
    forwarding.close()
    await Promise.all(nodes.map(each => each.close()))
  })
  await nodes[0]!.topics.create({ name: 'demo', config: { partitions: 1 }, ifNotExists: false })
  const first = create(ConsumeRequestSchema, { topic: 'demo', group: 'workers', member: 7n, node: 2 })
  const stream = forwarding.request({
    ':method': 'POST',
    ':path': `/${GroupService.typeName}/Consume`,
    'content-type': 'application/connect+proto',
  })
  stream.write(envelope(0, toBinary(ConsumeRequestSchema, first)))
  await once(stream, 'response')
  const { error } = await lastMessageOf(stream.end(envelope(0, Buffer.from([10, 200, 1]))))
  expect(error).toMatchObject({ code: 'invalid_argument', message: expect.stringContaining('cannot be decoded') })
})
