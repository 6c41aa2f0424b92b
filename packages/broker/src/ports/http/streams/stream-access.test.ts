// @module-tag slow
/** Streams on a node that asks who calls. */
import { hashToken, newToken } from '@millrace/credentials'
import { expect, test } from 'vitest'
import {
  errorOf,
  type HttpStreams,
  JSON_TYPE,
  producerHeaders,
  startHttpStreams,
  TEXT,
} from '../../../testing/http-streams.ts'

const settings = { 'auth.enabled': true, readIdleMs: '100ms' }

async function administer({ broker }: HttpStreams, method: string, request: object): Promise<void> {
  const answer = await fetch(`${broker.url}/millrace.v1alpha1.AccessService/${method}`, {
    method: 'POST',
    headers: { ...JSON_TYPE, authorization: `Bearer ${broker.adminToken}` },
    body: JSON.stringify(request),
  })
  expect(answer.status, await answer.text()).toBe(200)
}

/** Creates the identity `user`. @returns the header that it sends */
async function user(streams: HttpStreams, may: 'READ' | 'APPEND', limits = {}): Promise<{ authorization: string }> {
  const token = newToken()
  const identity = { name: 'user', grants: [{ permission: `PERMISSION_${may}`, topics: 'chats' }], limits }
  await administer(streams, 'CreateIdentity', { identity, tokenHash: Buffer.from(hashToken(token)).toString('base64') })
  return { authorization: `Bearer ${token}` }
}

test('no shared cache may keep an answer', async () => {
  const { send, write } = await startHttpStreams({ settings })
  const start = await write('PUT', 'a', TEXT)
  await write('POST', 'a', TEXT, 'x')
  for (const query of ['offset=-1', `offset=${start}&live=long-poll`]) {
    expect((await send('GET', `a?${query}`)).headers.get('cache-control')).toMatch(/^private,/)
  }
})

test('a fork needs the permission to read its source', async () => {
  const streams = await startHttpStreams({ settings })
  const writer = await user(streams, 'APPEND')
  await streams.write('PUT', 'a', writer)
  const refused = await streams.send('PUT', 'b', { ...writer, 'stream-forked-from': 'a' })
  expect(await errorOf(refused)).toMatchObject({ status: 403, code: 'PERMISSION_DENIED' })
})

test('a producer without the permission is not told that it is fenced', async () => {
  const streams = await startHttpStreams({ settings })
  const reader = await user(streams, 'READ')
  const refused = await streams.send('POST', 'a', { ...reader, ...TEXT, ...producerHeaders(0) }, 'x')
  expect(await errorOf(refused)).toMatchObject({ status: 401, code: 'PERMISSION_DENIED' })
})

test('a revocation ends an idle reader', async () => {
  const streams = await startHttpStreams({ settings })
  await streams.write('PUT', 'a', TEXT)
  const live = await streams.send('GET', 'a?offset=-1&live=sse', await user(streams, 'READ'))
  await administer(streams, 'RevokeIdentity', { name: 'user' })
  expect(await live.text()).toMatch(/^: .*UNAUTHENTICATED/m)
})

test('a long poll gets no data that came after a revocation', async () => {
  const streams = await startHttpStreams({ settings: { 'auth.enabled': true } })
  const end = await streams.write('PUT', 'a', TEXT)
  const reader = await user(streams, 'READ', { reads: 1 })
  const poll = () => streams.send('GET', `a?offset=${end}&live=long-poll`, reader)
  const polls = [poll(), poll()]
  // One is refused, so the other one waits.
  expect((await Promise.race(polls)).status).toBe(429)
  await administer(streams, 'RevokeIdentity', { name: 'user' })
  await streams.write('POST', 'a', TEXT, 'later')
  expect((await Promise.all(polls)).map(({ status }) => status).sort()).toEqual([401, 429])
})

test.each(['', '&live=long-poll', '&live=sse'])('the bytes of a read count for limits: offset=-1%s', async live => {
  const streams = await startHttpStreams({ settings })
  await streams.write('PUT', 'a', TEXT, 'x'.repeat(10_000))
  const reader = await user(streams, 'READ', { bytesPerSecond: 100 })
  const answer = await streams.send('GET', `a?offset=-1${live}`, reader)
  expect(await errorOf(await streams.send('GET', 'a', reader))).toMatchObject({ status: 429 })
  await answer.body?.cancel()
})

test('an error does not repeat a token that was put in the wrong place', async () => {
  const { send, write, broker } = await startHttpStreams({ settings })
  await write('PUT', 'a', TEXT)
  const token = `token=${broker.adminToken}`
  const answers = [
    await send('GET', `a?offset=-1?${token}`),
    await send('GET', `a?offset=-1&live=sse?${token}`),
    await send('PATCH', `a?${token}`),
    await send('PUT', 'b', { 'stream-forked-from': `missing?${token}` }),
  ]
  for (const answer of answers) expect((await errorOf(answer)).message).not.toContain(broker.adminToken)
})
