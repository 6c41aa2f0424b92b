/** What callers without a valid token get from the client port, and what they cost. */
import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { connect as connectTcp, type Socket } from 'node:net'
import { newToken } from '@millrace/credentials'
import pino from 'pino'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Broker, startBroker } from '../node/start-broker.ts'

const DESCRIBE = '/millrace.v1alpha1.TopicService/DescribeTopic'
const APPEND_STREAM = '/millrace.v1alpha1.LogService/AppendStream'
const CONNECTIONS_MAX = 40

let lines: string[]
let broker: Broker
let session: ClientHttp2Session

beforeEach(async () => {
  lines = []
  const log = pino({ level: 'info' }, { write: (line: string) => void lines.push(line) })
  const settings = { 'auth.enabled': true, 'limits.connectionsMax': CONNECTIONS_MAX }
  broker = await startBroker({ settings, log, topics: { orders: { partitions: 1 } } })
  session = connect(broker.url).on('error', () => undefined)
  lines.length = 0
})
afterEach(async () => {
  session.destroy()
  await broker.close()
})

function begin(path: string, contentType: string, token?: string): ClientHttp2Stream {
  const authorization = token === undefined ? {} : { authorization: `Bearer ${token}` }
  const headers = { ':method': 'POST', ':path': path, 'content-type': contentType, ...authorization }
  return session.request(headers).on('error', () => undefined)
}

/** Headers, body and trailers. */
async function answerOf(stream: ClientHttp2Stream): Promise<string> {
  let text = ''
  for (const event of ['response', 'trailers']) stream.on(event, headers => (text += JSON.stringify(headers)))
  stream.on('data', chunk => (text += chunk))
  await once(stream, 'end')
  return text
}

const openSocket = (): Socket => connectTcp(broker.address.port, '127.0.0.1').on('error', () => undefined)

test.each([
  [DESCRIBE, 'application/json', '"code":"unauthenticated"'],
  [DESCRIBE, 'application/grpc', '"grpc-status":"16"'],
  [DESCRIBE, 'application/grpc-web+proto', 'grpc-status: 16'],
  [APPEND_STREAM, 'application/connect+proto', '"code":"unauthenticated"'],
  [APPEND_STREAM, 'application/connect+json', '"code":"unauthenticated"'],
  ['/v1/topics/orders/records', 'text/plain', '"code":"UNAUTHENTICATED"'],
])('%s as %s is refused before its body is complete', async (path, contentType, expected) => {
  for (const token of [undefined, newToken()]) {
    const stream = begin(path, contentType, token)
    stream.write(Buffer.from([0, 0, 1, 0, 0, 1]))
    expect(await answerOf(stream)).toContain(expected)
  }
})

test('what is sent with a wrong token is discarded during its delay', { tags: ['slow'] }, async () => {
  const token = newToken()
  for (let i = 0; i < 11; i++) begin(DESCRIBE, 'application/json', token).end()
  const stream = begin(DESCRIBE, 'application/json', token)
  const answered = once(stream, 'response').then(() => 'answered')
  // More than the window of a stream.
  const sent = new Promise(resolve => stream.write(Buffer.alloc(5 * 1_048_576), () => resolve('sent')))
  expect(await Promise.race([answered, sent])).toBe('sent')
})

test('a client that reads only after it has sent everything sees the refusal', async () => {
  const socket = openSocket().pause()
  const body = Buffer.alloc(16 * 1_048_576)
  socket.write(`POST ${DESCRIBE} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n`)
  socket.write(`Content-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n`)
  expect(await new Promise(resolve => socket.write(body, resolve))).toBeFalsy()
  expect((await socket.toArray()).join('')).toContain('401 Unauthorized')
})

test.each(['/v1/topics/orders/records', DESCRIBE])('%s is refused without waiting for its body', async path => {
  const socket = openSocket()
  socket.write(`POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n`)
  socket.write('Expect: 100-continue\r\nContent-Length: 5\r\n\r\n')
  expect(String(await once(socket, 'data'))).toMatch(/^HTTP\/1.1 401/)
  socket.destroy()
})

test('strangers cannot use up the connections of known callers', async () => {
  const describe = (): Promise<string> =>
    answerOf(begin(DESCRIBE, 'application/json', broker.adminToken).end('{"name":"orders"}'))
  expect(await describe()).toContain('":status":200')
  const sockets: Socket[] = []
  for (let i = 0; i < 2 * CONNECTIONS_MAX; i++) {
    const socket = openSocket()
    sockets.push(socket)
    socket.write('GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n')
    expect(await Promise.race([once(socket, 'data'), once(socket, 'close')]).then(String)).toContain('200 OK')
  }
  expect(await describe()).toContain('":status":200')
  const headers = { authorization: `Bearer ${broker.adminToken}` }
  expect((await fetch(`${broker.url}/v1/topics`, { headers })).status).toBe(200)
  for (const socket of sockets) socket.destroy()
})

test('the oldest calls of a stranger end when it leaves too many open', { tags: ['slow'] }, async () => {
  const first = begin(DESCRIBE, 'application/json')
  await answerOf(first)
  const other = connect(broker.url).on('error', () => undefined)
  for (let i = 0; i < 600; i++)
    for (const each of [session, other])
      each.request({ ':method': 'POST', ':path': '/livez' }).on('error', () => undefined)
  await expect.poll(() => first.closed, { timeout: 10_000 }).toBe(true)
  other.destroy()
})

test('long texts of callers make neither long lines in the log nor long errors', async () => {
  const long = 'x'.repeat(8_000)
  const name = long.repeat(100)
  const answers = [
    await answerOf(begin(DESCRIBE, 'application/json').end(JSON.stringify({ name }))),
    await answerOf(begin(`/v1/topics/${long}/records`, 'text/plain').end()),
    await (await fetch(`${broker.url}/${long}`, { headers: { origin: `http://${long}` } })).text(),
    await answerOf(begin(DESCRIBE, 'application/json', broker.adminToken).end(JSON.stringify({ [name]: 1 }))),
    await answerOf(begin('/v1/topics', 'application/json', broker.adminToken).end(JSON.stringify({ name }))),
    await answerOf(
      begin(DESCRIBE.replace('Describe', 'Delete'), 'application/json', broker.adminToken).end(
        JSON.stringify({ name }),
      ),
    ),
  ]
  expect(lines.length).toBeGreaterThanOrEqual(4)
  expect(Math.max(...lines.map(line => line.length))).toBeLessThanOrEqual(1_000)
  expect(Math.max(...answers.map(answer => answer.length))).toBeLessThan(20_000)
})
