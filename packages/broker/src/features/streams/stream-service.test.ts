/** What the StreamService adds to the streams of a node: permissions, limits, and the end of reads. */

import { Readable } from 'node:stream'
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf'
import { Code, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken } from '@millrace/credentials'
import { AccessService, type IdentitySchema, Permission, StreamService, TopicService } from '@millrace/proto'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { changesNothing } from '../../calls/node-calls.ts'
import { type MemoryNode, startMemoryNodes } from '../../testing/memory-nodes.ts'

const { APPEND, READ } = Permission
const CHAT = { topic: 'chats', stream: 'chat/1' }
const TEXT = { ...CHAT, contentType: 'text/plain', body: Buffer.from('a'), creates: true }

let node: MemoryNode
beforeEach(async () => {
  // No idle message ends a read in place of what is tested.
  node = (await startMemoryNodes(1, { 'auth.enabled': true, readIdleMs: 600_000 }))[0]!
  await node.context.call(TopicService.method.createTopic, { name: 'chats', config: { partitions: 1, keys: true } })
  await callerWith('admin', Permission.ADMINISTER)
  await append()
})
afterEach(() => node.close())

const append = (fields = {}) => node.context.call(StreamService.method.appendToStream, { ...TEXT, ...fields })

async function callerWith(
  name: string,
  permission: Permission,
  limits?: MessageInitShape<typeof IdentitySchema>['limits'],
) {
  const grants = [{ permission, topics: permission === Permission.ADMINISTER ? '' : 'chats' }]
  const identity = { name, grants, ...(limits && { limits }) }
  await node.context.call(AccessService.method.createIdentity, { identity, tokenHash: hashToken(name) })
  const transport = createConnectTransport({
    baseUrl: node.url,
    httpVersion: '2',
    interceptors: [
      next => request => {
        request.header.set('authorization', `Bearer ${name}`)
        return next(request)
      },
    ],
  })
  return createClient(StreamService, transport)
}

async function openRead(caller: Awaited<ReturnType<typeof callerWith>>, signal?: AbortSignal) {
  const read = caller.readStream({ ...CHAT, live: true }, signal && { signal })[Symbol.asyncIterator]()
  expect((await read.next()).value).toMatchObject({ contentType: 'text/plain', isUpToDate: true, isLeader: true })
  return read
}

test('the answer to a write is never held back or refused as that of a read', () => {
  const { createStream, appendToStream, deleteStream, describeStream } = StreamService.method
  expect([createStream, appendToStream, deleteStream, describeStream].map(changesNothing)).toEqual([
    false,
    false,
    false,
    true,
  ])
})

test('a search for the last items continues after a step that ends early, and sends keep-alives', async () => {
  for (const text of 'bcde') await append({ body: Buffer.from(text) })
  const partition = node.topics.partition('chats', 0)!
  const runStep = partition.streams.run.bind(partition.streams)
  vi.spyOn(partition.streams, 'run').mockImplementation((name, step) =>
    runStep(name, step.type === 'back' ? { ...step, items: 1 } : step),
  )
  const pages = []
  for await (const page of (await callerWith('reader', READ)).readStream({ ...CHAT, last: 3 })) pages.push(page)
  expect(pages.map(({ isSearching }) => isSearching)).toEqual([true, true, false])
  expect(String(Buffer.concat(pages[2]!.chunks.map(({ data }) => data)))).toBe('cde')
})

test('a fork needs to read its source', async () => {
  const writer = await callerWith('writer', APPEND)
  await writer.createStream({ ...CHAT, stream: 'own' })
  const fork = { ...CHAT, stream: 'fork', fork: { source: CHAT.stream } }
  await expect(writer.createStream(fork)).rejects.toMatchObject({ code: Code.PermissionDenied })
})

test('a live read gets nothing after its token was revoked', async () => {
  const read = await openRead(await callerWith('reader', READ))
  await node.context.call(AccessService.method.revokeIdentity, { name: 'reader' })
  await append()
  await expect(read.next()).rejects.toMatchObject({ code: Code.Unauthenticated })
})

test('a read counts for its identity until its caller has gone, and holds nothing then', async () => {
  const reader = await callerWith('reader', READ, { reads: 1 })
  const abort = new AbortController()
  await openRead(reader, abort.signal)
  await expect(openRead(reader)).rejects.toMatchObject({ code: Code.ResourceExhausted })
  abort.abort()
  await expect.poll(() => Readable.from(reader.readStream(CHAT)).toArray()).toHaveLength(1)
  await expect.poll(() => node.access.held.bytes).toBe(0)
})

test('appended bytes count for their identity', async () => {
  const writer = await callerWith('writer', APPEND, { bytesPerSecond: 1_024n })
  await writer.appendToStream({ ...TEXT, body: Buffer.alloc(500_000) })
  await expect(writer.appendToStream(TEXT)).rejects.toMatchObject({ code: Code.ResourceExhausted })
})

test('a reader that is slowed down hears from the node', async () => {
  await append({ body: Buffer.alloc(50_000) })
  const read = await openRead(await callerWith('reader', READ, { bytesPerSecond: 1_024n }))
  expect((await read.next()).value).toMatchObject({ offset: '', chunks: [] })
})

test('a node that stops ends a live read with an error', async () => {
  const read = await openRead(await callerWith('reader', READ))
  await Promise.all([expect(read.next()).rejects.toMatchObject({ code: Code.Unavailable }), node.close()])
})

test('a number without a producer is refused', async () => {
  await expect(append({ producerSequence: 1n })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
})

function encoded(fields = {}) {
  const { input } = StreamService.method.appendToStream
  return toBinary(input, create(input, { ...TEXT, ...fields }))
}

/** The error code of each call, or 'ok'. */
async function share(caller: Awaited<ReturnType<typeof callerWith>>, requests: Uint8Array[], options = {}) {
  const calls = requests.map((request, number) => ({ number, request }))
  const codes: string[] = []
  for await (const { answers } of caller.appendToStreams(Readable.from([{ calls }]), options))
    for (const { number, error } of answers) codes[number] = error?.code ?? 'ok'
  return codes
}

// With a time limit, connect-es serves the call.
test.each([{}, { timeoutMs: 60_000 }])(
  'shared appends fail one by one, and hold nothing afterwards: %j',
  async options => {
    const requests = [
      encoded({ topic: 'other' }),
      Uint8Array.of(0xff),
      encoded({ body: Buffer.alloc(20_000) }),
      encoded(),
    ]
    const codes = await share(await callerWith('writer', APPEND), requests, options)
    expect(codes).toEqual(['PERMISSION_DENIED', 'INVALID_ARGUMENT', 'RECORD_TOO_LARGE', 'ok'])
    await expect.poll(() => node.access.held.bytes).toBe(0)
  },
)

test('each shared append counts as a request', async () => {
  const codes = await share(await callerWith('writer', APPEND, { requestsPerSecond: 1 }), Array(100).fill(encoded()))
  expect([codes[0], codes[99]]).toEqual(['ok', 'THROTTLED'])
})
