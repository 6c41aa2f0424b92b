// @module-tag slow
// Clusters that ask who calls: refusals end what was asked for, at once, and nothing shows a token.
import { createServer } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { inspect } from 'node:util'
import { type ErrorCode, MillraceError } from '@millrace/record'
import { firstValueFrom, lastValueFrom } from 'rxjs'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type Client, type ClientStatus, type ConnectOptions, connect, text } from '../index.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

const TOKEN = 'millrace_0123456789abcdef'
/** Without an error at once, a test would time out. */
const PATIENT = { closeTimeoutMs: 50, appendTimeoutMs: 600_000, connectTimeoutMs: 600_000 }

let cluster: FakeCluster
const opened: Client[] = []

beforeEach(async () => {
  cluster = await FakeCluster.start({ orders: 3 })
})
afterEach(async () => {
  await Promise.all(opened.splice(0).map(client => client.close()))
  await cluster[Symbol.asyncDispose]()
})

function open(options: ConnectOptions = {}, urls: readonly string[] = cluster.urls): Client {
  const client = connect(urls, { token: TOKEN, ...PATIENT, ...options })
  opened.push(client)
  return client
}

const orders = (client: Client) => client.topic('orders', { value: text })
/** By the method that is refused. */
const CALLS: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
  'TopicService.CreateTopic': client => client.topics.create('new'),
  'TopicService.DescribeTopic': client => orders(client).append({ value: 'a' }),
  'LogService.AppendStream': client => orders(client).append({ value: 'a' }),
  'LogService.Append': client => orders(client).append({ value: 'a' }),
  'LogService.Read': client => lastValueFrom(orders(client).observe({ from: 'earliest' })),
  'LogService.ListOffsets': client =>
    orders(client)
      .read({ from: { last: 5 } })
      .next(),
  'GroupService.Consume': client => lastValueFrom(orders(client).consume({ group: 'billing' })),
}

describe.each<ErrorCode>(['UNAUTHENTICATED', 'PERMISSION_DENIED'])('%s', code => {
  test.each(Object.keys(CALLS))('from %s ends the call', async refused => {
    cluster.access = ({ method }) => (method === refused ? new MillraceError(code, 'not you') : undefined)
    const client = open(refused === 'LogService.Append' ? { routing: 'any' } : {})
    await expect(CALLS[refused]!(client)).rejects.toMatchObject({ code, message: expect.stringContaining('not you') })
  })

  test('for one batch leaves others alone', async () => {
    cluster.fault = ({ partition }) => (partition === 1 ? new MillraceError(code, 'not there') : undefined)
    const topic = orders(open())
    await expect(topic.append({ partition: 1, value: 'a' })).rejects.toMatchObject({ code, outcome: 'not_stored' })
    await topic.append({ partition: 0, value: 'a' })
  })

  test('ends a worker of a consumer group', async () => {
    cluster.access = ({ method }) => (method === 'GroupService.Consume' ? new MillraceError(code, 'no') : undefined)
    const worker = orders(open())
      .consume({ group: 'billing' })
      .run(() => {})
    await expect(worker.finished).rejects.toMatchObject({ code })
  })
})

test('when a token is revoked, open reads end, and appends are refused', async () => {
  const client = open()
  const topic = orders(client)
  await topic.append({ partition: 0, value: 'a' })
  const read = topic.read({ from: 'earliest', live: true })
  expect((await read.next()).value?.records.at(0)?.value).toBe('a')
  const next = read.next()
  cluster.access = ({ authorization }) =>
    authorization === `Bearer ${TOKEN}` ? new MillraceError('UNAUTHENTICATED', 'revoked') : undefined
  const renewed = orders(open({ token: () => 'another' }))
  for (const partition of [0, 1, 2]) await renewed.append({ partition, value: 'b' })
  await expect(next).rejects.toMatchObject({ code: 'UNAUTHENTICATED', message: 'revoked' })
  await expect(topic.append({ partition: 0, value: 'c' })).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
})

test('a refusal is an answer: nothing asks again and again whether the cluster is back', async () => {
  const client = open()
  const topic = orders(client)
  await topic.append({ partition: 0, value: 'a' })
  for (const { id } of cluster.nodes) await cluster.kill(id)
  const append = topic.append({ partition: 0, value: 'b' })
  append.catch(() => {})
  const state = async (): Promise<string> => (await firstValueFrom(client.status$)).state
  await expect.poll(state).toBe('reconnecting')
  cluster.access = () => new MillraceError('UNAUTHENTICATED', 'revoked')
  for (const { id } of cluster.nodes) await cluster.restart(id)
  await expect(append).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  await expect.poll(state).toBe('connected')
})

test('a function is asked at each call', async () => {
  const seen: (string | null)[] = []
  cluster.access = ({ authorization }) => void seen.push(authorization)
  const tokens = ['first', undefined, 'third\n']
  const client = open({ token: () => tokens.shift() })
  for (let i = 0; i < 3; i++) await client.topics.list()
  expect(seen).toEqual(['Bearer first', null, 'Bearer third'])
})

test('where a node cannot check tokens for the moment, others are asked', async () => {
  cluster.access = ({ node }) =>
    node === 1 ? new MillraceError('NO_LEADER', 'cannot tell who may do what') : undefined
  const client = open()
  const topic = orders(client)
  for (const partition of [0, 1, 2]) await topic.append({ partition, value: 'a' })
  const values: string[] = []
  // Without what the first client has learned.
  const read = orders(open()).read({ from: 'earliest' })
  for await (const { records } of read) values.push(...records.map(({ value }) => value))
  expect(values).toEqual(['a', 'a', 'a'])
  await client.topics.create('new')
})

test('a proxy that refuses the caller', async () => {
  const server = createServer((_, response) => response.writeHead(401).end())
  server.on('session', session => session.on('error', () => {}))
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const client = open({}, [`http://127.0.0.1:${(server.address() as AddressInfo).port}`])
  await expect(client.topics.list()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  await expect(orders(client).append({ value: 'a' })).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  await client.close()
  server.close()
})

test.each([
  ['of a file that Windows PowerShell wrote', () => Buffer.from(`\uFEFF${TOKEN}\r\n`, 'utf16le').toString()],
  ['in quotes', () => `"${TOKEN}"\n`],
])('a token %s counts like a clean one', async (_, read) => {
  const sent = new Set<string | null>()
  cluster.access = ({ authorization }) => void sent.add(authorization)
  for (const token of [read(), read]) await orders(open({ token })).append({ value: 'a' })
  expect([...sent]).toEqual([`Bearer ${TOKEN}`])
})

test('a password in an address is not shown', async () => {
  const [url = ''] = cluster.urls
  const client = open({ appendTimeoutMs: 500, connectTimeoutMs: 500 }, [url.replace('//', '//ann:secret@')])
  await orders(client).append({ value: 'a' })
  for (const { id } of cluster.nodes) await cluster.kill(id)
  const refused = await orders(client)
    .append({ value: 'a' })
    .catch((error: unknown) => error)
  expect(refused).toBeInstanceOf(MillraceError)
  expect(inspect(refused, { depth: 9 })).not.toContain('secret')
  expect(() => connect('ftp://ann:secret@host')).toThrow('"ftp://host" is not a URL')
  expect(() => connect(`millrace_${'a'.repeat(43)}`)).toThrow('the address, which is not shown, is not a URL')
})

test('neither the client nor an error nor a status shows the token', async () => {
  const shown: unknown[] = []
  const note = (value: unknown): void => {
    shown.push(inspect(value, { depth: 20, showHidden: true, getters: true }), JSON.stringify(value), String(value))
  }
  const client = open({ appendTimeoutMs: 500, connectTimeoutMs: 500, attemptTimeoutMs: 500 })
  const statuses: ClientStatus[] = []
  client.status$.subscribe(status => statuses.push(status))
  const callAll = async (): Promise<void> => {
    const results = await Promise.allSettled(
      Object.values(CALLS)
        .slice(0, 6)
        .map(call => call(client)),
    )
    for (const result of results) if (result.status === 'rejected') note(result.reason)
  }
  await orders(client).append({ value: 'a' })
  cluster.access = () => new MillraceError('UNAUTHENTICATED', 'not you')
  await callAll()
  for (const { id } of cluster.nodes) await cluster.kill(id)
  await callAll()
  inspect(client)
  for (const value of [client, orders(client), client.topics, client.groups, client.status$, statuses]) {
    shown.push(inspect(value, { depth: 20, showHidden: true }))
  }
  expect(statuses.map(({ state }) => state)).toContain('reconnecting')
  expect(shown.length).toBeGreaterThan(30)
  expect(shown.join('\n')).not.toContain(TOKEN)
})
