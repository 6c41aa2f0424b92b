/** How calls end, as a client sees it that sets no timer of its own and checks HTTP/2 strictly. */
import { once } from 'node:events'
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2'
import { connect as connectSocket } from 'node:net'
import { duplexPair } from 'node:stream'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type Broker, startBroker } from '../../node/start-broker.ts'
import { envelopeHead } from './request-messages.ts'

let broker: Broker
let session: ClientHttp2Session
/** Every byte that the node has sent on the connection. */
let received: Buffer[]

beforeEach(async () => {
  broker = await startBroker({ topics: { demo: { partitions: 2, keys: true } } })
  const socket = connectSocket(Number(new URL(broker.url).port), '127.0.0.1').setNoDelay()
  const [near, far] = duplexPair()
  received = []
  socket.on('data', (bytes: Buffer) => received.push(bytes)).on('error', error => near.destroy(error))
  socket.pipe(far).pipe(socket)
  session = connect(broker.url, { createConnection: () => near }).on('close', () => socket.destroy())
})
afterEach(async () => {
  session.destroy()
  await broker.close()
})

function enveloped(message: object): Buffer {
  const bytes = message instanceof Uint8Array ? message : Buffer.from(JSON.stringify(message))
  return Buffer.concat([envelopeHead(0, bytes.length), bytes])
}

function call(method: string, type: string, headers: Record<string, string> = {}): ClientHttp2Stream {
  return session.request({
    ':method': 'POST',
    ':path': `/millrace.v1alpha1.${method}`,
    'content-type': type,
    ...headers,
  })
}

/** The body and the gRPC status of an answer, as text. */
async function answerOf(stream: ClientHttp2Stream): Promise<string> {
  let text = ''
  stream.setEncoding('latin1').on('data', piece => (text += piece))
  stream.on('trailers', trailers => (text += `grpc-status: ${trailers['grpc-status']}\r\n`))
  await once(stream, 'end')
  return text
}

const LIVE = { topic: 'demo', from: { latest: true }, live: true }

describe.each([
  ['application/connect+json', { 'connect-timeout-ms': '30' }, '"code":"deadline_exceeded"'],
  ['application/grpc+json', { 'grpc-timeout': '30m' }, 'grpc-status: 4\r\n'],
  ['application/grpc-web+json', { 'grpc-timeout': '30m' }, 'grpc-status: 4\r\n'],
])('a deadline in %s', (type, timeout, exceeded) => {
  test.each([
    ['LogService/Read', LIVE],
    ['LogService/ReadPartitions', { topic: 'demo', live: true, partitions: [{ partition: 0 }, { partition: 1 }] }],
    ['StreamService/ReadStream', { topic: 'demo', stream: 'a', live: true }],
  ])('fails %s', async (method, request) => {
    await fetch(`${broker.url}/v1/streams/demo/a`, { method: 'PUT' })
    const answer = await answerOf(call(method, type, timeout).end(enveloped(request)))
    expect(answer).toContain(exceeded)
    expect(answer).not.toContain('"ended":true')
  })

  test.each([
    ['LogService/AppendStream', {}],
    ['GroupService/Consume', { topic: 'demo', group: 'workers', member: '1' }],
    ['StreamService/AppendToStreams', {}],
    ['StreamLeaderService/RunSteps', {}],
  ])('fails %s, also before its first message', async (method, request) => {
    expect(await answerOf(call(method, type, timeout))).toContain(exceeded)
    const stream = call(method, type, timeout)
    stream.write(enveloped(request))
    expect(await answerOf(stream)).toContain(exceeded)
  })
})

const [DATA, HEADERS, RST_STREAM] = [0, 1, 3]
const FRAME_HEADER_BYTES = 9

/** The frames with which the node has ended the stream, in order. */
function endsOf({ id }: Pick<ClientHttp2Stream, 'id'>): string[] {
  const bytes = Buffer.concat(received)
  const ends: string[] = []
  for (let at = 0; at + FRAME_HEADER_BYTES <= bytes.length; at += FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3)) {
    if (bytes.readUInt32BE(at + 5) !== id) continue
    const [type, flags] = [bytes[at + 3], bytes[at + 4]!]
    if (type === RST_STREAM) ends.push('reset')
    if ((type === DATA || type === HEADERS) && (flags & constants.NGHTTP2_FLAG_END_STREAM) !== 0) ends.push('end')
  }
  return ends
}

describe.each(['application/connect+proto', 'application/grpc'])('a stream of %s', type => {
  test.each(['demo', 'none'])('that reads the topic %s ends with END_STREAM', async topic => {
    const stream = call('LogService/Read', type).end(enveloped(Buffer.from([10, 4, ...Buffer.from(topic)])))
    await answerOf(stream)
    expect(endsOf(stream)).toEqual(['end'])
  })

  test('whose client speaks another version is refused, and reset only after END_STREAM', async () => {
    const stream = call('LogService/AppendStream', type)
    // A hello for the versions 2 to 3.
    stream.write(enveloped(Buffer.from([10, 4, 8, 2, 16, 3])))
    expect(await answerOf(stream)).toMatch(/"code":"unimplemented"|grpc-status: 12/)
    await expect.poll(() => endsOf(stream)).toEqual(['end', 'reset'])
  })
})

test('an append to a stream that is too long is reset only after END_STREAM', async () => {
  const headers = { ':method': 'POST', ':path': '/v1/streams/demo/a', 'content-length': String(100_000_000) }
  const stream = session.request(headers).on('error', () => {})
  expect(await answerOf(stream)).toContain('RECORD_TOO_LARGE')
  await expect.poll(() => endsOf(stream)).toEqual(['end', 'reset'])
})

test('a connection outlives 2,000 cancelled calls', { tags: ['slow'] }, async () => {
  const read = async (): Promise<ClientHttp2Stream> => {
    const stream = call('LogService/Read', 'application/grpc+json').end(enveloped(LIVE))
    await once(stream, 'data')
    return stream.on('error', () => {})
  }
  const lasting = await read()
  const cancelMany = async (): Promise<void> => {
    for (let i = 0; i < 100; i++) (await read()).close(constants.NGHTTP2_CANCEL)
  }
  await Promise.all(Array.from({ length: 20 }, cancelMany))
  await read()
  expect(lasting.closed).toBe(false)
})
