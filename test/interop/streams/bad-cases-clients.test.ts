// @module-tag slow
/** Clients that go away, or never finish. */
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { connect } from 'node:http2'
import type { Writable } from 'node:stream'
import { LIMITS } from '@millrace/record'
import { describe, expect, onTestFinished, test } from 'vitest'
import { answerOf, expectRefusal, producer, startChats, TEXT } from './bad-cases.ts'

const BROWSERS = 20
const MIB = 1_048_576

interface OpenRequest {
  readonly body: Writable
  /** Undefined if the request ends without an answer. */
  readonly status: Promise<number | undefined>
  /** As a browser does when a tab is closed: with HTTP/2 the connection stays. */
  leave(): void
}

type Begin = (method: string, url: string, headers?: Readonly<Record<string, string>>) => OpenRequest

const beginHttp1: Begin = (method, url, headers = {}) => {
  const body = request(url, { method, headers, agent: false })
  const status = new Promise<number | undefined>(resolve => {
    body.on('response', response => resolve(response.statusCode)).on('error', () => resolve(undefined))
  })
  body.flushHeaders()
  onTestFinished(() => void body.destroy())
  return { body, status, leave: () => body.destroy() }
}

const beginHttp2: Begin = (method, url, headers = {}) => {
  const { origin, pathname, search } = new URL(url)
  const session = connect(origin)
  const left = new AbortController()
  const body = session.request({ ':method': method, ':path': pathname + search, ...headers }, { signal: left.signal })
  const status = new Promise<number | undefined>(resolve => {
    body.on('response', response => resolve(response[':status']))
    body.on('error', () => resolve(undefined)).on('close', () => resolve(undefined))
  })
  onTestFinished(() => session.destroy())
  return { body, status, leave: () => left.abort() }
}

describe.each([
  ['HTTP/1.1', beginHttp1],
  ['HTTP/2', beginHttp2],
])('with %s', (_, begin) => {
  test.each(['sse', 'long-poll'])('browsers that leave while they wait by %s leave nothing open', async live => {
    const { chats } = await startChats()
    const offset = await chats.create('chat', 'a')
    const staying = await chats.follow('chat')
    const url = chats.url(`chat?offset=${offset}&live=${live}`)
    const browsers = Array.from({ length: BROWSERS }, () => begin('GET', url))
    await chats.expectReads(BROWSERS + 1)
    await chats.expectNeighbourServed()

    for (const browser of browsers) browser.leave()
    await chats.expectReads(1)
    await chats.append('chat', 'b')
    await staying.until('ab')
    await staying.leave()
    await chats.expectNothingOpen()
  })

  test.each(['', '&live=sse'])(
    'a browser that leaves in the middle of an answer leaves nothing open (%s)',
    async live => {
      const { chats } = await startChats()
      await chats.create('chat')
      for (let count = 0; count < 16; count++) await chats.append('chat', 'x'.repeat(MIB / 2))
      const browser = begin('GET', chats.url(`chat?offset=-1${live}`))
      expect(await browser.status).toBe(200)
      await chats.expectNeighbourServed()

      browser.leave()
      await chats.expectNothingOpen()
    },
  )

  test.each([
    ['announced', { 'content-length': '1000' }],
    ['unknown', {}],
  ])('nothing is stored of a body of %s length whose browser leaves', async (_, length) => {
    const { chats } = await startChats()
    await chats.create('chat', 'a')
    const headers = { ...TEXT, ...length, 'stream-closed': 'true' }
    for (const [method, name] of [
      ['POST', 'chat'],
      ['PUT', 'new'],
    ] as const) {
      const browser = begin(method, chats.url(name), { ...headers, ...(method === 'POST' && producer(0)) })
      browser.body.write('half')
      await expect.poll(() => chats.metric('held_bytes')).toBeGreaterThan(0)
      browser.leave()
      await chats.expectNothingOpen()
    }

    await chats.append('chat', 'b', producer(0))
    expect((await chats.read('chat')).body).toBe('ab')
    expectRefusal(await chats.read('new'), 404, 'UNKNOWN_STREAM')
  })

  test('a body that stands still holds up nobody, not even its own producer', async () => {
    const { chats } = await startChats()
    await chats.create('chat')
    const stalled = begin('POST', chats.url('chat'), { ...TEXT, ...producer(0) })
    stalled.body.write('fir')
    await expect.poll(() => chats.metric('held_bytes')).toBeGreaterThan(0)

    await chats.expectNeighbourServed()
    await chats.append('chat', 'first', producer(0))
    await chats.append('chat', ' second', producer(1))
    stalled.body.end('st')
    expect(await stalled.status).toBe(204)
    expect((await chats.read('chat')).body).toBe('first second')
  })

  test('bodies that stand still are ended when they take the room of others', async () => {
    const { chats } = await startChats({ settings: { 'limits.heldBytesMax': '64MiB', readIdleMs: 100 } })
    await chats.create('chat')
    const stalled = Array.from({ length: 40 }, () => {
      const browser = begin('POST', chats.url('chat'), { ...TEXT, 'content-length': String(MIB) })
      browser.body.write('x')
      return browser
    })
    // The first ones got room, and are broken off. Later ones got none.
    expect(await Promise.race(stalled.slice(0, 4).map(({ status }) => status))).toBeOneOf([undefined, 400, 429])
    await expect.poll(() => chats.metric('held_bytes')).toBeLessThan(16 * MIB)

    await chats.expectNeighbourServed()
    expect((await chats.read('chat')).body).toBe('')
  })
})

test('a body that never ends is refused with the limit, and is not kept meanwhile', async () => {
  const { chats } = await startChats()
  await chats.create('chat', 'a')
  const endless = request(chats.url('chat'), { method: 'POST', headers: TEXT, agent: false })
  onTestFinished(() => void endless.destroy())
  const answered = once(endless, 'response') as Promise<[IncomingMessage]>
  const piece = Buffer.alloc(MIB, 'x')
  const sendPiece = (): Promise<undefined> =>
    new Promise((resolve, reject) => endless.write(piece, error => (error ? reject(error) : resolve(undefined))))

  for (let count = 0; count < 8; count++) await sendPiece()
  await chats.expectNeighbourServed()
  expect(await chats.metric('held_bytes')).toBeLessThan(LIMITS.streamAppendBytesMax + 2 * MIB)

  let answer: [IncomingMessage] | undefined
  while (answer === undefined) answer = await Promise.race([answered, sendPiece()])
  expectRefusal(await answerOf(answer[0]), 413, 'RECORD_TOO_LARGE', /streamAppendBytesMax/)
  await chats.expectNothingOpen()
  expect((await chats.read('chat')).body).toBe('a')
})
