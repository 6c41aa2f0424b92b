// @module-tag slow
/** Signed tokens and the permission `stream` on a running broker, as browsers and backends use them over HTTP. */
import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { text } from 'node:stream/consumers'
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken, newToken, signerKeyBytes } from '@millrace/credentials'
import { type StreamTokenOptions, signStreamToken } from '@millrace/credentials/sign-stream-token'
import { AccessService, Permission, StreamService } from '@millrace/proto'
import pino from 'pino'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { fromConnectError } from '../base/support/connect-error.ts'
import { type Broker, startBroker } from '../node/start-broker.ts'

const lines: string[] = []
let broker: Broker
let admin: string
let key: KeyObject

beforeAll(async () => {
  const log = pino({ level: 'trace' }, { write: (line: string) => void lines.push(line) })
  // One prefix may have 100 open calls.
  const settings = { 'auth.enabled': true, readIdleMs: 100, 'limits.readStreamsMax': 320, 'limits.takesMax': 1 }
  const topic = { partitions: 1, keys: true }
  broker = await startBroker({ settings, log, topics: { chats: topic, orders: topic } })
  admin = broker.adminToken!
  key = await newSigner('chat')
  for (const path of ['chats/user-7/a', 'chats/user-70/a', 'orders/user-7/a'])
    expect(await status('PUT', `/v1/streams/${path}`, admin)).toBe(201)
})
afterAll(() => broker.close())

const transport = (token: string) =>
  createConnectTransport({
    baseUrl: broker.url,
    httpVersion: '2',
    interceptors: [
      next => call => {
        call.header.set('authorization', `Bearer ${token}`)
        return next(call)
      },
    ],
  })

const identities = () => createClient(AccessService, transport(admin))

async function newSigner(name: string): Promise<KeyObject> {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519')
  const grants = [{ permission: Permission.STREAM, topics: '*/*' }]
  await identities().createIdentity({ identity: { name, grants, signerKey: signerKeyBytes(publicKey) } })
  return privateKey
}

const signed = (changes: Partial<StreamTokenOptions> = {}): Promise<string> =>
  signStreamToken({ key, signer: 'chat', topic: 'chats', prefix: 'user-7/', allow: 'write', ...changes })

/** Sends the path as it is: `fetch` would resolve its dots. */
async function send(method: string, path: string, token?: string, more: object = {}): Promise<IncomingMessage> {
  const headers = { 'content-type': 'text/plain', ...(token && { authorization: `Bearer ${token}` }), ...more }
  const sent = request(broker.url, { method, path, headers, agent: false })
  sent.end(method === 'POST' ? 'hello' : undefined)
  return (await once(sent, 'response'))[0]
}

async function status(...args: Parameters<typeof send>): Promise<number | undefined> {
  const answer = await send(...args)
  await text(answer)
  return answer.statusCode
}

const LIFE = ['PUT', 'POST', 'GET', 'HEAD', 'DELETE']

async function life(path: string, token?: string): Promise<unknown[]> {
  const statuses: unknown[] = []
  for (const method of LIFE) statuses.push(await status(method, `/v1/streams/${path}`, token))
  return statuses
}

const ALLOWED = [201, 204, 200, 200, 204]
const DENIED = LIFE.map(() => 403)

test('a token for writing opens the streams of its prefix, in the header or in the URL, and no others', async () => {
  const token = await signed()
  expect(await life('chats/user-7/new', token)).toEqual(ALLOWED)
  expect(await life(`chats/user-7/url?token=${token}`)).toEqual(ALLOWED)
  for (const path of ['chats/user-70/a', 'chats/user-70/none', 'chats/user-7', 'orders/user-7/a', 'none/user-7/a'])
    expect(await life(path, token), path).toEqual(DENIED)
})

test('a token for reading changes nothing', async () => {
  expect(await life('chats/user-7/a', await signed({ allow: 'read' }))).toEqual([403, 403, 200, 200, 403])
})

test('the permission stream opens its streams, and does not show their topic', async () => {
  const token = newToken()
  const identity = { name: 'backend', grants: [{ permission: Permission.STREAM, topics: 'chats/user-7/*' }] }
  await identities().createIdentity({ identity, tokenHash: hashToken(token) })
  expect(await life('chats/user-7/granted', token)).toEqual(ALLOWED)
  expect(await life('chats/user-70/a', token)).toEqual(DENIED)
  expect(JSON.parse(await text(await send('GET', '/v1/topics', token)))).toMatchObject({ topics: [] })
})

test.each([
  ['user-7%2Fa', 200],
  ['%75ser-7/a', 200],
  ['user-7/../user-70/a', 400],
  ['user-7/%2e%2e/user-70/a', 400],
  ['user-7%2F..%2Fuser-70%2Fa', 400],
  ['user-7/%252e%252e/user-70/a', 404],
  ['user-7%30/a', 403],
  ['user-70/../user-7/a', 403],
  ['/user-7/a', 403],
])('the name %s is checked as it is used: %i', async (name, expected) => {
  expect(await status('GET', `/v1/streams/chats/${name}`, await signed())).toBe(expected)
})

test('a fork needs its source within the prefix', async () => {
  const token = await signed()
  const fork = (source: string) =>
    status('PUT', '/v1/streams/chats/user-7/fork', token, { 'stream-forked-from': source })
  expect(await fork('/v1/streams/chats/user-70/a')).toBe(403)
  expect(await fork('user-70/none')).toBe(403)
  expect(await fork('user-7/../user-70/a')).toBe(400)
  expect(await fork('/v1/streams/orders/user-7/a')).toBe(400)
  const request = { topic: 'chats', stream: 'user-7/fork', fork: { source: 'user-70/a' } }
  const refusal = await createClient(StreamService, transport(token)).createStream(request).catch(fromConnectError)
  expect(refusal).toMatchObject({ code: 'PERMISSION_DENIED' })
  expect(await fork('/v1/streams/chats/user-7/a')).toBe(201)
})

test('a URL counts only with a signed token, and only for streams', async () => {
  const refused = await send('GET', `/v1/streams/chats/user-7/a?token=${admin}`)
  expect([refused.statusCode, await text(refused)]).toEqual([401, expect.stringContaining('must be a signed token')])
  for (const token of [admin, await signed()]) expect(await status('GET', `/v1/topics?token=${token}`)).toBe(401)
})

const EVENTS = '/v1/streams/chats/user-7/a?offset=now&live=sse'

test('an open read ends when its token expires, and the next one is told why', async () => {
  const token = await signed({ ttlMs: 2_000 })
  const logged = lines.length
  const events = await send('GET', `${EVENTS}&token=${token}`)
  expect(events.statusCode).toBe(200)
  expect(await text(events)).toContain('the signed token expired at')
  const again = await send('GET', `${EVENTS}&token=${token}`)
  expect([again.statusCode, await text(again)]).toEqual([401, expect.stringContaining('the signed token expired at')])
  expect(lines.slice(logged).join('')).not.toContain('refusal')
})

test('an open read gets nothing more once its signer is revoked, even if that is made again with another key', async () => {
  const token = await signed({ signer: 'leaked', key: await newSigner('leaked') })
  const events = await send('GET', `${EVENTS}&token=${token}`)
  expect(events.statusCode).toBe(200)
  await identities().revokeIdentity({ name: 'leaked' })
  const newKey = await newSigner('leaked')
  expect(await status('POST', '/v1/streams/chats/user-7/a', await signed({ signer: 'leaked', key: newKey }))).toBe(204)
  const received = await text(events)
  expect(received).toContain('UNAUTHENTICATED')
  expect(received).not.toContain('hello')
  expect(await status('GET', EVENTS, token)).toBe(401)
})

test('one prefix cannot take the open calls of the others', async () => {
  const token = await signed({ prefix: 'user-70/' })
  const path = '/v1/streams/chats/user-70/a'
  const reads = await Promise.all(Array.from({ length: 100 }, () => send('GET', `${path}?offset=now&live=sse`, token)))
  onTestFinished(() => {
    for (const read of reads) read.destroy()
  })
  expect(new Set(reads.map(({ statusCode }) => statusCode))).toEqual(new Set([200]))
  expect(await status('GET', path, await signed({ prefix: 'user-70/', allow: 'read' }))).toBe(429)
  expect(await status('GET', '/v1/streams/chats/user-7/a', await signed())).toBe(200)
  reads[0]!.destroy()
  await expect.poll(() => status('GET', path, token)).toBe(200)
})

test('no token is in the log or in an error, wherever it was put', async () => {
  const token = await signed()
  const long = await signed({ prefix: 'x'.repeat(500) })
  const answers = [
    await send('GET', `/v1/streams/chats/${long}`, token),
    await send('GET', `/v1/streams/chats/user-70/a?token=${token}`),
    await send('GET', `/v1/streams/chats/user-70/a&token=${token}`, token),
    await send('GET', `/v1/streams/chats/user-7/a?offset=${token}&token=${token}`),
    await send('GET', `/v1/streams/chats/user-7/a?token=${token}`, undefined, { origin: 'https://other.example' }),
    await send('GET', `/v1/streams/chats/user-7/a&token=${token}`, undefined, { origin: 'https://other.example' }),
    await send('GET', `/v1/streams/chats/user-7/a?token=${token.slice(0, -1)}`),
  ]
  expect(answers.map(({ statusCode }) => statusCode)).toEqual([403, 403, 403, 400, 403, 403, 401])
  const bodies = await Promise.all(answers.map(answer => text(answer)))
  expect(lines.join('')).toContain('"who":"chat","what":"read stream user-70/a of topic chats"')
  for (const secret of [token, long]) expect([...bodies, ...lines].join('')).not.toContain(secret.slice(-60, -20))
})
