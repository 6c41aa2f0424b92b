/** Clients that send too much, send nothing or go away, in both versions of HTTP. */
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { connect } from 'node:http2'
import type { Readable, Writable } from 'node:stream'
import { finished } from 'node:stream/promises'
import { LIMITS } from '@millrace/record'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parseEvents, startHttpStreams, TEXT } from '../../../testing/http-streams.ts'

interface Call {
  readonly sent: Writable
  readonly answer: Promise<{ readonly status: number; readonly body: Readable }>
  /** The request is over, by whichever side. */
  readonly closed: Promise<unknown>
}

/** A sender that is stopped gets an error, which is no fault here. With HTTP/2 it may get only `aborted`. */
function closeOf(sent: Writable): Promise<unknown> {
  onTestFinished(() => void sent.destroy())
  return new Promise(resolve =>
    sent
      .on('error', () => {})
      .on('close', resolve)
      .on('aborted', resolve),
  )
}

function http1(method: string, url: string): Call {
  const sent = request(url, { method, headers: { ...TEXT, connection: 'keep-alive' }, agent: false })
  sent.flushHeaders()
  const answer = new Promise<IncomingMessage>(resolve => sent.on('response', resolve))
  return { sent, answer: answer.then(body => ({ status: body.statusCode!, body })), closed: closeOf(sent) }
}

function http2(method: string, url: string): Call {
  const { origin, pathname, search } = new URL(url)
  const session = connect(origin)
  onTestFinished(() => session.destroy())
  const sent = session.request({ ':method': method, ':path': pathname + search, ...TEXT })
  const status = new Promise<number>(resolve => sent.on('response', headers => resolve(headers[':status']!)))
  return { sent, answer: status.then(status => ({ status, body: sent })), closed: closeOf(sent) }
}

async function whole({ answer }: Call): Promise<[status: number, text: string]> {
  const { status, body } = await answer
  let text = ''
  body.setEncoding('utf8').on('data', (piece: string) => {
    text += piece
  })
  await new Promise(resolve => body.on('end', resolve).on('close', resolve))
  return [status, text]
}

describe.each([
  ['HTTP/1.1', http1],
  ['HTTP/2', http2],
])('%s', (_, call) => {
  test('takes a body up to the limit, and refuses one byte more', async () => {
    const { url, write } = await startHttpStreams()
    await write('PUT', 'a', TEXT)
    const post = (bytes: number) => {
      const posted = call('POST', url('a'))
      posted.sent.end(Buffer.alloc(bytes, 'x'))
      return whole(posted)
    }
    expect(await post(LIMITS.streamAppendBytesMax + 1)).toEqual([413, expect.stringContaining('streamAppendBytesMax')])
    expect(await post(LIMITS.streamAppendBytesMax)).toEqual([204, ''])
    const [, text] = await whole(call('GET', url('a')))
    expect(text.length).toBe(LIMITS.streamAppendBytesMax)
  })

  test('stops the sender of a body without end', async () => {
    const { url, write } = await startHttpStreams()
    await write('PUT', 'a', TEXT)
    const endless = call('POST', url('a'))
    const piece = Buffer.alloc(262_144)
    endless.sent.on('drain', () => endless.sent.write(piece)).write(piece)
    expect(await whole(endless)).toEqual([413, expect.stringContaining('RECORD_TOO_LARGE')])
    await endless.closed
  })

  test('refuses a body that stands still, and stores nothing of it', { tags: ['slow'] }, async () => {
    const { url, send, write } = await startHttpStreams({ settings: { readIdleMs: '100ms' } })
    await write('PUT', 'a', TEXT)
    const stalled = call('POST', url('a'))
    stalled.sent.write('x')
    expect(await whole(stalled)).toEqual([408, expect.stringContaining('has not ended within 1000 ms')])
    await stalled.closed
    expect(await (await send('GET', 'a')).text()).toBe('')
  })

  test('gives the place of a reader that has gone to the next one', async () => {
    const { url, send, write } = await startHttpStreams({ settings: { 'limits.readStreamsMax': 1, readIdleMs: '1h' } })
    await write('PUT', 'a', TEXT, 'x')
    const status = async () => (await send('GET', 'a?offset=-1&live=long-poll')).status
    const reader = call('GET', url('a?offset=-1&live=sse'))
    await once((await reader.answer).body, 'data')
    expect(await status()).toBe(429)
    reader.sent.destroy()
    await expect.poll(status, { timeout: 10_000 }).toBe(200)
  })

  test('gives everything to a reader that begins to read late', { tags: ['slow'] }, async () => {
    const { url, write } = await startHttpStreams()
    await write('PUT', 'a', TEXT)
    const reader = call('GET', url('a?offset=-1&live=sse'))
    await reader.answer
    const parts = Array.from({ length: 12 }, (_, n) => `${n}${'é'.repeat(400_000)}\n`)
    for (const part of parts) await write('POST', 'a', TEXT, part)
    await write('POST', 'a', { 'stream-closed': 'true' })
    const events = parseEvents((await whole(reader))[1]).filter(({ type }) => type === 'data')
    expect(events.map(({ data }) => data).join('') === parts.join('')).toBe(true)
  })

  test('ends events between two of them when the node stops', async () => {
    const { url, write, broker } = await startHttpStreams()
    await write('PUT', 'a', TEXT, 'x')
    const reader = call('GET', url('a?offset=-1&live=sse'))
    await reader.answer
    const [[, text]] = await Promise.all([whole(reader), broker.close()])
    expect(parseEvents(text).map(({ type }) => type)).toEqual(['data', 'control'])
    expect(text).toMatch(/retry: .*SHUTTING_DOWN/s)
  })
})

// The window of HTTP/2 keeps the node in the first page until the client reads.
test('a long answer breaks when another fork of the same source takes the name in the middle', async () => {
  const { url, write } = await startHttpStreams()
  const part = 'x'.repeat(1_000_000)
  await write('PUT', 'source', TEXT, part)
  const early = await write('POST', 'source', TEXT, part)
  await write('POST', 'source', TEXT, part)
  await write('PUT', 'fork', { 'stream-forked-from': 'source' })
  const { body } = await http2('GET', url('fork')).answer
  await write('DELETE', 'fork')
  await write('PUT', 'fork', { 'stream-forked-from': 'source', 'stream-fork-offset': early })
  await expect(finished(body.resume())).rejects.toThrow('NGHTTP2_INTERNAL_ERROR')
})
