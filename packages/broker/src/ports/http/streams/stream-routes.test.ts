// @module-tag slow
/** What the conformance tests of the protocol do not see. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { describe, expect, test } from 'vitest'
import {
  errorOf,
  JSON_TYPE,
  parseEvents,
  producerHeaders,
  startHttpStreams,
  TEXT,
} from '../../../testing/http-streams.ts'

const CLOSES = { 'stream-closed': 'true' }

describe('addresses', () => {
  test('a name has slashes and escapes, and Location has no query', async () => {
    const { send, url } = await startHttpStreams()
    const created = await send('PUT', 'user%207/caf%C3%A9?secret=1', TEXT, 'a')
    expect(created.headers.get('location')).toBe(url('user%207/caf%C3%A9'))
    expect(await (await send('GET', 'user 7%2Fcafé?unknown=%ff&unknown')).text()).toBe('a')
  })

  test('a fork names its source by path, by URL or below the topic, but not in another topic', async () => {
    const { send, write, url } = await startHttpStreams()
    await write('PUT', 'a/b', TEXT, 'source')
    for (const [at, source] of ['/v1/streams/chats/a/b', url('a/b?x=1'), '/a/b', 'a%2Fb'].entries()) {
      await write('PUT', `fork-${at}`, { 'stream-forked-from': source })
      expect(await (await send('GET', `fork-${at}`)).text()).toBe('source')
    }
    const other = await send('PUT', 'fork', { 'stream-forked-from': '/v1/streams/plain/a/b' })
    expect(await errorOf(other)).toMatchObject({ status: 400, message: expect.stringContaining('in topic plain') })
  })

  test.each([
    ['PUT', 'plain/a', 400, /keys/],
    ['PUT', 'missing/a', 404, /missing/],
    ['PUT', 'chats', 400, /TOPIC\/STREAM/],
    ['PUT', 'chats/a//b', 400, /empty/],
    ['PUT', 'chats/%ff', 400, /stream name/],
    ['PATCH', 'chats/a', 405, /GET, HEAD, PUT, POST, DELETE, OPTIONS/],
    ['GET', 'chats/a?offset=-1&live=true', 400, /long-poll or sse/],
    ['PUT', 'chats/__ds/subscriptions/a', 501, /consumer group/],
  ])('%s %s is answered with %i and advice', async (method, path, status, advice) => {
    const { broker } = await startHttpStreams()
    const error = await errorOf(await fetch(`${broker.url}/v1/streams/${path}`, { method }))
    expect(error).toMatchObject({ status, message: expect.stringMatching(advice) })
  })
})

test('an error about what a fork has inherited names the fork, since its reader may not know the source', async () => {
  const { send, write } = await startHttpStreams({ topics: { chats: { partitions: 1, keys: true } } })
  const start = await write('PUT', 'secret', TEXT)
  const other = await write('PUT', 'other', TEXT)
  await write('POST', 'secret', TEXT, 'x')
  await write('PUT', 'shared', { 'stream-forked-from': 'secret' })
  const answer = await send('GET', `shared?offset=${start.split('_')[0]}_${other.split('_')[1]}`)
  const error = await answer.text()
  expect([answer.status, error]).toEqual([400, expect.stringContaining('not in stream shared')])
  expect(error).not.toContain('secret')
})

test('a content type that ends with a space is refused, since HTTP/2 would drop the header', async () => {
  const { broker } = await startHttpStreams()
  const answer = await fetch(`${broker.url}/millrace.v1alpha1.StreamService/CreateStream`, {
    method: 'POST',
    headers: JSON_TYPE,
    body: JSON.stringify({ topic: 'chats', stream: 'a', contentType: 'text/plain; ' }),
  })
  expect([answer.status, await answer.text()]).toEqual([400, expect.stringContaining('is no content type')])
})

test('a compressed body is refused, since readers would get it as it is', async () => {
  const { send, write } = await startHttpStreams()
  await write('PUT', 'a', TEXT)
  expect((await send('POST', 'a', { ...TEXT, 'content-encoding': 'gzip' }, 'x')).status).toBe(400)
})

test('a conflict that is no gap names the number of the producer as the expected one', async () => {
  const { send, write } = await startHttpStreams()
  await write('PUT', 'a', TEXT)
  await write('POST', 'a', { ...TEXT, ...producerHeaders(0) }, 'x')
  const { status, headers } = await send('POST', 'a', { ...JSON_TYPE, ...producerHeaders(1) }, '1')
  expect([status, headers.get('producer-expected-seq')]).toEqual([409, '1'])
})

describe('a long stream', () => {
  const message = (n: number): string => `${n}:${'x'.repeat(100_000)}`

  test('comes in one answer, which ends where its head says, also while it grows', async () => {
    const { send, write } = await startHttpStreams()
    await write('PUT', 'a', JSON_TYPE)
    const append = (n: number): Promise<string> => write('POST', 'a', JSON_TYPE, JSON.stringify(message(n)))
    let end = ''
    // More than the connection takes before the client reads. A prime, so that the last page has room for more.
    for (let n = 0; n < 151; n++) end = await append(n)
    const answer = await send('GET', 'a')
    await append(151)
    expect([answer.headers.get('stream-next-offset'), answer.headers.get('stream-up-to-date')]).toEqual([end, 'true'])
    const messages = (await answer.json()) as string[]
    expect(messages.length).toBe(151)
    expect(messages.every((got, n) => got === message(n))).toBe(true)
  })

  test('breaks the connection when it is deleted in the middle, and does not look complete', async () => {
    const { send, write } = await startHttpStreams()
    await write('PUT', 'a', TEXT)
    for (let n = 0; n < 30; n++) await write('POST', 'a', TEXT, 'x'.repeat(1_000_000))
    const answer = await send('GET', 'a')
    await write('DELETE', 'a')
    await expect(answer.arrayBuffer()).rejects.toThrow('terminated')
  })

  test('has a length in HTTP/1.0, where a broken connection looks like the end', async () => {
    const { broker, write } = await startHttpStreams()
    const messages = JSON.stringify(Array.from({ length: 8 }, (_, n) => message(n)))
    await write('PUT', 'a', JSON_TYPE, messages)
    const { hostname, port } = new URL(broker.url)
    const socket = connect(Number(port), hostname)
    await once(socket, 'connect')
    socket.write('GET /v1/streams/chats/a HTTP/1.0\r\nHost: localhost\r\n\r\n')
    const [head, body] = (await text(socket)).split('\r\n\r\n')
    expect(head).toContain(`content-length: ${messages.length}\r\n`)
    expect(body === messages).toBe(true)
  })
})

describe('caches', () => {
  test('keep only what cannot become wrong', async () => {
    const { send, write } = await startHttpStreams({ settings: { readIdleMs: '100ms' } })
    const start = await write('PUT', 'a', TEXT)
    const end = await write('POST', 'a', TEXT, 'x')
    const rule = async (query: string) => (await send('GET', `a?${query}`)).headers.get('cache-control')
    expect(await rule(`offset=${start}`)).toBe('public, no-cache')
    expect(await rule(`offset=${start}&live=long-poll`)).toBe('public, max-age=60')
    expect(await rule(`offset=${end}&live=long-poll`)).toBe('no-store')
    await write('POST', 'a', CLOSES)
    expect(await rule(`offset=${start}`)).toBe('public, max-age=60')
    expect(await rule('offset=-1')).toBe('public, no-cache')
    expect(await rule('offset=0000000000000000_0000000000000000')).toBe('public, no-cache')
  })

  test('get 304 also for a weak tag in a list, but not for a new stream with the same name and data', async () => {
    const { send, write } = await startHttpStreams()
    await write('PUT', 'a', TEXT, 'x')
    const known = { 'if-none-match': `"other", W/${(await send('GET', 'a')).headers.get('etag')}` }
    expect((await send('GET', 'a', known)).status).toBe(304)
    await write('DELETE', 'a')
    await write('PUT', 'a', TEXT, 'x')
    expect((await send('GET', 'a', known)).status).toBe(200)
  })
})

describe('browsers', () => {
  test('do not run a stream of HTML as a page of the node', async () => {
    const { send, write } = await startHttpStreams()
    await write('PUT', 'a', { 'content-type': 'text/html' }, '<p>hello</p>')
    expect((await send('GET', 'a')).headers.get('content-security-policy')).toContain('sandbox')
  })

  test('may send and see the headers of the protocol from allowed origins only', async () => {
    const origin = 'http://localhost:5173'
    const { send } = await startHttpStreams({ settings: { 'http.allowedOrigins': origin } })
    const listed = ({ headers }: Response, name: string) => headers.get(`access-control-${name}`)?.split(', ')
    const preflight = await send('OPTIONS', 'a', { origin })
    expect(listed(preflight, 'allow-methods')).toContain('PUT')
    const sent = { ...TEXT, ...producerHeaders(0), ...CLOSES, 'stream-seq': '1', 'stream-ttl': '60' }
    expect(listed(preflight, 'allow-headers')).toEqual(expect.arrayContaining(Object.keys(sent)))
    const answers = [
      await send('PUT', 'a', { origin, 'stream-ttl': '60' }),
      await send('POST', 'a', { origin, ...producerHeaders(0), ...CLOSES }),
      await send('POST', 'a', { origin, ...producerHeaders(1), ...TEXT }, 'x'),
      await send('HEAD', 'a', { origin }),
      await send('GET', 'a?offset=-1&live=long-poll', { origin }),
      await send('GET', 'a?offset=-1&live=sse', { origin }),
    ]
    for (const answer of answers) {
      const own = [...answer.headers.keys()].filter(name => /^(stream-|producer-|etag|location)/.test(name))
      expect(listed(answer, 'expose-headers')).toEqual(expect.arrayContaining(own))
    }
    expect((await send('PUT', 'b', { origin: 'http://localhost:1' })).status).toBe(403)
  })

  test('go on behind whichever event they saw last, and stop behind the last one', async () => {
    const { send, write } = await startHttpStreams()
    await write('PUT', 'a', TEXT, 'old')
    const live = await send('GET', 'a?offset=now&live=sse')
    for (const part of ['1', ' 2', '3']) await write('POST', 'a', TEXT, part)
    await write('POST', 'a', CLOSES)
    const events = parseEvents(await live.text())
    const again = (id: string) => send('GET', 'a?offset=now&live=sse', { 'last-event-id': id })
    for (let seen = 1; seen < events.length; seen++) {
      const rest = parseEvents(await (await again(events[seen - 1]!.id)).text())
      const texts = [...events.slice(0, seen), ...rest].flatMap(({ type, data }) => (type === 'data' ? [data] : []))
      expect(texts.join('')).toBe('1 23')
      expect(rest.at(-1)?.data).toContain('"streamClosed":true')
    }
    expect((await again(events.at(-1)!.id)).status).toBe(204)
  })

  test('get an error that may pass as an event, where other clients get its status', async () => {
    const { send, write } = await startHttpStreams({ settings: { 'limits.readStreamsMax': 1 } })
    await write('PUT', 'a', TEXT)
    const path = 'a?offset=-1&live=sse'
    const open = await send('GET', path)
    expect(await errorOf(await send('GET', path))).toMatchObject({ status: 429, code: 'THROTTLED' })
    const refused = await send('GET', path, { accept: 'text/event-stream' })
    expect([refused.status, await refused.text()]).toEqual([
      200,
      expect.stringMatching(/^retry: \d+\nevent: error\ndata: .*THROTTLED/),
    ])
    await open.body?.cancel()
  })

  test('get the error that ends a read as an event, which other clients do not know', async () => {
    const { send, write } = await startHttpStreams()
    await write('PUT', 'a', TEXT)
    const page = await send('GET', 'a?offset=-1&live=sse', { accept: 'text/event-stream' })
    const other = await send('GET', 'a?offset=-1&live=sse')
    await write('DELETE', 'a')
    const last = parseEvents(await page.text()).at(-1)!
    expect([last.type, JSON.parse(last.data)]).toMatchObject(['error', { error: { code: 'UNKNOWN_STREAM' } }])
    expect(parseEvents(await other.text()).map(({ type }) => type)).toEqual(['control'])
  })
})

test.each([
  ['\n{"a": x}', /^the body is not JSON: expected a value at line 2, column 7$/],
  ['{"a":1}\n{"a":2}\n', /at line 2, column 1; .*NDJSON.*array$/],
])('the JSON body %j is refused with the position of its syntax error', async (body, message) => {
  const { send, write } = await startHttpStreams()
  await write('PUT', 'a', JSON_TYPE)
  for (const answer of [await send('POST', 'a', JSON_TYPE, body), await send('PUT', 'b', JSON_TYPE, body)])
    expect(await errorOf(answer)).toMatchObject({ status: 400, message: expect.stringMatching(message) })
})

test('another refusal of a body that is not JSON keeps its message', async () => {
  const { send } = await startHttpStreams()
  const answer = await send('POST', 'missing', { 'content-type': 'text/plain' }, 'plain text')
  expect(await errorOf(answer)).toMatchObject({ status: 404, message: expect.not.stringContaining('JSON') })
})
