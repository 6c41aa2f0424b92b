import { once } from 'node:events'
import { createServer as createHttp2Server, type ServerHttp2Stream } from 'node:http2'
import { type AddressInfo, connect, createServer } from 'node:net'
import { text } from 'node:stream/consumers'
import { ConnectError, createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { Credentials } from '@millrace/credentials'
import { TopicService } from '@millrace/proto'
import { expect, onTestFinished, test, vi } from 'vitest'
import { toMillraceError } from '../../base/support/connect-error.ts'
import { PeerSessions } from './peer-sessions.ts'

test('a connection that is ended while it dials closes its socket', async () => {
  // This name is never resolved, which looks like an address that drops all packets.
  const socket = connect({ host: 'silent.invalid', port: 7070, lookup: () => {} })
  const sessions = new PeerSessions('http://silent.invalid:7070', {}, { createConnection: () => socket })
  const stream = sessions.request('POST', '/', {}, {})
  sessions.abort()
  await expect(stream).rejects.toThrow('connection aborted')
  expect(socket.destroyed).toBe(true)
})

test('a connection that does not open in time fails its calls as not sent, and the next call dials again', async () => {
  const silent = createServer(socket => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1')
  onTestFinished(() => void silent.close())
  await once(silent, 'listening')
  const url = `https://127.0.0.1:${(silent.address() as AddressInfo).port}`
  const sessions = new PeerSessions(url, { openingMs: 20 }, new Credentials().http2Options(url))
  for (let i = 0; i < 2; i++) {
    const dialled = once(silent, 'connection')
    const error = await sessions.request('POST', '/', {}, {}).catch((cause: unknown) => ConnectError.from(cause))
    expect(toMillraceError(error)).toMatchObject({ code: 'UNREACHABLE', outcome: 'not_stored' })
    await dialled
  }
})

test.each([
  { what: 'unsent requests', requestBytes: 200_000, responseBytes: 1 },
  { what: 'unread responses', requestBytes: 1, responseBytes: 200_000 },
])('$what do not block other calls of their connection', async ({ requestBytes, responseBytes }) => {
  const server = createHttp2Server({ maxSessionMemory: 1_000 }, (_, response) => {
    response.write(Buffer.alloc(responseBytes))
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const sessions = new PeerSessions(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {}, {})
  onTestFinished(() => sessions.abort())
  for (let i = 0; i < 200; i++) {
    const stream = await sessions.request('POST', '/', {}, {})
    stream.on('error', () => {}).write(Buffer.alloc(requestBytes))
    await once(stream, 'readable')
    expect(stream.readableLength).toBeGreaterThan(0)
  }
})

test('a response can be read after its stream has closed', async () => {
  const server = createHttp2Server((_, response) => response.end('whole')).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const sessions = new PeerSessions(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {}, {})
  onTestFinished(() => sessions.abort())
  const stream = (await sessions.request('POST', '/', {}, {})).end()
  await vi.waitUntil(() => stream.closed)
  expect(await text(stream)).toBe('whole')
})

test('a truncated response leaves the outcome of a forwarded write unknown', async () => {
  const server = createHttp2Server().listen(0, '127.0.0.1')
  server.on('stream', (stream: ServerHttp2Stream) => {
    stream.respond({ 'content-type': 'application/proto', 'content-length': 10 })
    stream.write('half', () => stream.destroy())
  })
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const baseUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const sessionManager = new PeerSessions(baseUrl, {}, {})
  onTestFinished(() => sessionManager.abort())
  const topics = createClient(TopicService, createConnectTransport({ baseUrl, httpVersion: '2', sessionManager }))
  const error = await topics.deleteTopic({ name: 'orders' }).catch(toMillraceError)
  expect(error).toMatchObject({
    code: 'CONNECTION_LOST',
    outcome: 'unknown',
    message: expect.stringMatching(/promised/),
  })
})
