// What servers and proxies between the SDK and a node may do to a call.
import { createServer, type Http2Server, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { type Client, connect } from '../index.ts'

let client: Client | undefined
let server: Http2Server

afterEach(async () => {
  await client?.close()
  client = undefined
  server.close()
})

/** @param answersFirst whether it answers the harmless question that comes before calls that must not be made twice */
async function serve(answer: (stream: ServerHttp2Stream, call: number) => void, answersFirst = true): Promise<Client> {
  let calls = 0
  server = createServer()
  server.on('session', session => session.on('error', () => {}))
  server.on('stream', (stream, headers) => {
    stream.on('error', () => {})
    if (answersFirst && headers[':path']?.endsWith('/DescribeCluster')) {
      stream.respond({ ':status': 200, 'content-type': 'application/proto' })
      stream.end()
    } else answer(stream, ++calls)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  return client
}

test('a call that is refused before it begins is not stored', async () => {
  const { NGHTTP2_REFUSED_STREAM } = (await import('node:http2')).constants
  const refused = await serve(stream => stream.close(NGHTTP2_REFUSED_STREAM))
  await expect(refused.topics.create('t')).rejects.toMatchObject({
    code: 'UNREACHABLE',
    outcome: 'not_stored',
    message: expect.stringContaining('REFUSED_STREAM'),
  })
})

test('nor is one that a node has not begun when it stops, and calls before it go on', async () => {
  const { promise: isBegun, resolve: begin } = Promise.withResolvers<ServerHttp2Stream>()
  const stopping = await serve((stream, call) => {
    if (call === 1) begin(stream)
    else stream.session?.goaway(0, 1)
  })
  const first = stopping.topics.list()
  const begun = await isBegun
  await expect(stopping.topics.create('t')).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'not_stored' })
  begun.respond({ ':status': 200, 'content-type': 'application/proto' })
  begun.end()
  expect(await first).toEqual([])
})

test('a server that fails says which calls it has taken: others are not stored, and harmless ones are made again', async () => {
  const { NGHTTP2_ENHANCE_YOUR_CALM } = (await import('node:http2')).constants
  const { promise: isBegun, resolve: begin } = Promise.withResolvers<void>()
  let lastTaken = 0
  const busy = await serve((stream, call) => {
    if (call === 1) {
      lastTaken = stream.id ?? 0
      begin()
    } else if (call === 2) stream.session?.goaway(NGHTTP2_ENHANCE_YOUR_CALM, lastTaken)
    else {
      stream.respond({ ':status': 200, 'content-type': 'application/proto' })
      stream.end()
    }
  })
  const taken = expect(busy.topics.create('a')).rejects.toMatchObject({ outcome: 'unknown' })
  await isBegun
  expect(await busy.topics.list()).toEqual([])
  await taken
})

test('a call behind the last that a failing server has taken is not stored', async () => {
  const { NGHTTP2_ENHANCE_YOUR_CALM } = (await import('node:http2')).constants
  const { promise: isBegun, resolve: begin } = Promise.withResolvers<void>()
  let lastTaken = 0
  const busy = await serve((stream, call) => {
    if (call === 1) {
      lastTaken = stream.id ?? 0
      begin()
    } else stream.session?.goaway(NGHTTP2_ENHANCE_YOUR_CALM, lastTaken)
  })
  const taken = expect(busy.topics.create('a')).rejects.toMatchObject({ outcome: 'unknown' })
  await isBegun
  await expect(busy.topics.create('b')).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'not_stored' })
  await taken
})

test('an IPv6 address stands in brackets, as nodes want it', async context => {
  const hosts: unknown[] = []
  server = createServer((request, response) => {
    hosts.push(request.authority)
    response.writeHead(200, { 'content-type': 'application/proto' }).end()
  })
  const hasIpv6 = await new Promise<boolean>(resolve => {
    server.once('error', () => resolve(false)).listen(0, '::1', () => resolve(true))
  })
  if (!hasIpv6) return context.skip('this machine has no ::1')
  const host = `[::1]:${(server.address() as AddressInfo).port}`
  client = connect(`http://${host}`)
  await client.topics.list()
  expect(hosts).toEqual([host])
})

test('of a call that is under way when the client is closed nobody can tell', async () => {
  const closing = await serve(() => void closing.close())
  await expect(closing.topics.delete('t')).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'unknown' })
})

test('of a call that is cut off nobody can tell', async () => {
  const cut = await serve(stream => stream.session?.destroy())
  await expect(cut.topics.create('t')).rejects.toMatchObject({ code: 'CONNECTION_LOST', outcome: 'unknown' })
})

test('of a change that may be repeated nobody can tell either, while a question has stored nothing', async () => {
  const { groups, topics } = await serve(stream => stream.session?.destroy())
  await expect(groups.alter('t', 'g', { paused: true })).rejects.toMatchObject({ outcome: 'unknown' })
  await expect(topics.alter('t', { retentionMs: 1_000 })).rejects.toMatchObject({ outcome: 'unknown' })
  await expect(topics.list()).rejects.toMatchObject({ outcome: 'not_stored' })
})

test('nothing is sent over a connection that ends as soon as it is used', async () => {
  const ending = await serve(stream => stream.session?.destroy(), false)
  await expect(ending.topics.create('t')).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'not_stored' })
})
