// @module-tag slow
/** What identities may do on a running broker, while they are created, used and revoked. */
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { createClient, type Transport } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken, newToken } from '@millrace/credentials'
import { AccessService, Format, GroupService, LogService, Permission, TopicService } from '@millrace/proto'
import { crc32, encodeRecordSet } from '@millrace/record'
import pino from 'pino'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { CallAccess } from '../access/call-access.ts'
import { fromConnectError } from '../base/support/connect-error.ts'
import { type Broker, startBroker } from '../node/start-broker.ts'

const lines: string[] = []
let broker: Broker
let admin: string

beforeAll(async () => {
  const log = pino({ level: 'trace' }, { write: (line: string) => void lines.push(line) })
  const settings = { 'auth.enabled': true, readIdleMs: 200 }
  broker = await startBroker({ settings, log, topics: { orders: { partitions: 1 }, billing: { partitions: 1 } } })
  admin = broker.adminToken!
})
afterAll(() => broker.close())

const transport = (token?: string, headers: Record<string, string> = {}): Transport =>
  createConnectTransport({
    baseUrl: broker.url,
    httpVersion: '2',
    interceptors: [
      next => request => {
        if (token !== undefined) request.header.set('authorization', `Bearer ${token}`)
        for (const [name, value] of Object.entries(headers)) request.header.set(name, value)
        return next(request)
      },
    ],
  })

const identities = () => createClient(AccessService, transport(admin))

async function identity(name: string, grants: [Permission, string][], limits = {}): Promise<string> {
  const token = newToken()
  const granted = grants.map(([permission, topics]) => ({ permission, topics }))
  await identities().createIdentity({ identity: { name, grants: granted, limits }, tokenHash: hashToken(token) })
  return token
}

const http = (path: string, token: string | undefined, init: RequestInit = {}): Promise<Response> =>
  fetch(`${broker.url}${path}`, { ...init, headers: token === undefined ? {} : { authorization: `Bearer ${token}` } })

const code = async (response: Response | Promise<Response>): Promise<string> => {
  const { error } = (await (await response).json()) as { error?: { code: string } }
  return error?.code ?? 'none'
}

const codeOf = (calling: Promise<unknown>): Promise<string> =>
  calling.then(
    () => 'none',
    error => fromConnectError(error).code,
  )

function batch(id: number, topic: string) {
  const { bytes, count, codec } = encodeRecordSet([{ key: null, value: 'secret-payload', createTime: 1 }], {
    codec: 'none',
  })
  return { id: BigInt(id), topic, partition: 0, recordSet: bytes, payloadCrc: crc32(bytes), count, codec }
}

test('an identity does what it was granted, sees no more, and learns which permission it lacks', async () => {
  const token = await identity('shop', [[Permission.APPEND, 'orders']])
  expect((await http('/v1/topics/orders/records', token, { method: 'POST', body: 'a' })).status).toBe(200)
  const refused = await http('/v1/topics/orders/records', token)
  expect(refused.status).toBe(403)
  expect(await refused.json()).toMatchObject({
    error: { message: 'shop may not read topic orders: it needs read:orders', details: { permission: 'read' } },
  })
  expect(await (await http('/v1/topics', token)).json()).toMatchObject({ topics: [{ name: 'orders' }] })
  const { topics } = await createClient(TopicService, transport(token)).listTopics({})
  expect(topics.map(({ name }) => name)).toEqual(['orders'])
  // Whether a topic exists cannot be told from the refusal.
  const known = await (await http('/v1/topics/billing', token)).text()
  expect(known.replace(/billing/g, 'nothing')).toBe(await (await http('/v1/topics/nothing', token)).text())
})

test('a stream of appends goes on when one of its topics is refused', async () => {
  const token = await identity('mixed', [[Permission.APPEND, 'orders']])
  const results: string[] = []
  async function* requests() {
    yield batch(1, 'orders')
    yield batch(2, 'billing')
    yield batch(3, 'orders')
  }
  for await (const response of createClient(LogService, transport(token)).appendStream(requests())) {
    for (const { result } of response.results) results.push(result.case === 'error' ? result.value.code : 'stored')
  }
  expect(results.toSorted()).toEqual(['PERMISSION_DENIED', 'stored', 'stored'])
})

test('a call that waits for jobs ends with its token, and a job that comes just then is free at once', async () => {
  await createClient(TopicService, transport(admin)).createTopic({ name: 'jobs', config: { partitions: 1 } })
  const take = (token: string, waitMs: number) =>
    http(`/v1/topics/jobs/groups/mail/take?waitMs=${waitMs}&leaseMs=600000`, token, { method: 'POST' })
  const members = async () => {
    const { partitions } = await createClient(GroupService, transport(admin)).describeGroup({
      topic: 'jobs',
      group: 'mail',
    })
    return partitions[0]!.members
  }
  await take(admin, 0)
  for (const name of ['idle', 'overtaken']) {
    const waiting = take(await identity(name, [[Permission.CONSUME, 'jobs']]), 60_000)
    await expect.poll(members).toHaveLength(1)
    await identities().revokeIdentity({ name })
    if (name === 'overtaken') await http('/v1/topics/jobs/records', admin, { method: 'POST', body: 'salaries' })
    else await expect.poll(members).toHaveLength(0)
    expect(await code(waiting)).toBe('UNAUTHENTICATED')
  }
  expect(await (await take(admin, 20_000)).json()).toMatchObject({ records: [{ value: 'salaries', attempt: 1 }] })
})

test('a revocation ends reads that are open, and streams of appends with their next batch', async () => {
  const token = await identity('leaving', [
    [Permission.APPEND, '*'],
    [Permission.READ, '*'],
    [Permission.CONSUME, '*'],
  ])
  const log = createClient(LogService, transport(token))
  const read = log.read({ topic: 'orders', live: true })[Symbol.asyncIterator]()
  expect((await read.next()).value?.event.case).toBe('subscribed')
  const decoded = log.read({ topic: 'orders', live: true, format: Format.RECORDS })[Symbol.asyncIterator]()
  await decoded.next()
  const lineRead = await http('/v1/topics/orders/records?live=true', token)
  const revoked = Promise.withResolvers<void>()
  async function* requests() {
    yield batch(1, 'orders')
    await revoked.promise
    yield batch(2, 'orders')
  }
  const results: string[] = []
  const appending = (async () => {
    for await (const response of log.appendStream(requests()))
      for (const { result } of response.results) results.push(result.case === 'error' ? result.value.code : 'stored')
  })()
  await expect.poll(() => results).toEqual(['stored'])
  await identities().revokeIdentity({ name: 'leaving' })
  revoked.resolve()
  expect(await codeOf(appending)).toBe('UNAUTHENTICATED')
  expect(results).toEqual(['stored'])
  const rest = async (stream: AsyncIterator<unknown>): Promise<void> => {
    while (!(await stream.next()).done);
  }
  expect(await codeOf(rest(read))).toBe('UNAUTHENTICATED')
  expect(await codeOf(rest(decoded))).toBe('UNAUTHENTICATED')
  expect(await lineRead.text()).toContain('"code":"UNAUTHENTICATED"')
  expect(await code(http('/v1/topics', token))).toBe('UNAUTHENTICATED')
})

test('only nodes may call as nodes, whatever a request says of itself', async () => {
  const forwarded = { 'millrace-forwarded': '2' }
  const call = { topic: 'orders', group: 'g', partition: 0 }
  expect(await codeOf(createClient(LogService, transport(undefined, forwarded)).listOffsets(call))).toBe(
    'UNAUTHENTICATED',
  )
  expect(await codeOf(createClient(GroupService, transport(admin, forwarded)).openKeys(call))).toBe('PERMISSION_DENIED')
})

test('limits of an identity', async () => {
  const requests = await identity('busy', [[Permission.READ, 'orders']], { requestsPerSecond: 3 })
  const codes = await Promise.all(Array.from({ length: 8 }, () => code(http('/v1/topics', requests))))
  expect(codes.filter(each => each === 'THROTTLED').length).toBeGreaterThanOrEqual(3)
  const reads = await identity('reader', [[Permission.READ, 'orders']], { reads: 1 })
  const log = createClient(LogService, transport(reads))
  const first = log.read({ topic: 'orders', live: true })[Symbol.asyncIterator]()
  await first.next()
  expect(await codeOf(log.read({ topic: 'orders' })[Symbol.asyncIterator]().next())).toBe('THROTTLED')
  expect(await code(http('/v1/topics/orders/records', reads))).toBe('THROTTLED')
  const connections = await identity('many', [], { connections: 1 })
  const one = createClient(TopicService, transport(connections))
  await one.listTopics({})
  await one.listTopics({})
  expect(await codeOf(createClient(TopicService, transport(connections)).listTopics({}))).toBe('THROTTLED')
  const bytes = await identity('large', [[Permission.APPEND, 'orders']], { bytesPerSecond: 1_000n })
  const append = () => http('/v1/topics/orders/records', bytes, { method: 'POST', body: 'x'.repeat(1_200) })
  expect((await append()).status).toBe(200)
})

test('an append that waits for the limit of its caller is not stored once the caller has gone', async () => {
  await http('/v1/topics', admin, { method: 'POST', body: '{"name":"given-up","partitions":1}' })
  const token = await identity('impatient', [[Permission.APPEND, 'given-up']], { bytesPerSecond: 1_000n })
  const paced = vi.spyOn(CallAccess.prototype, 'paceAppend')
  onTestFinished(() => paced.mockRestore())
  const gone = new AbortController()
  const append = http('/v1/topics/given-up/records', token, {
    method: 'POST',
    body: 'x'.repeat(60_000),
    signal: gone.signal,
  })
  await expect.poll(() => paced.mock.results).toHaveLength(1)
  gone.abort()
  await expect(append).rejects.toThrow('aborted')
  await expect(paced.mock.results[0]!.value).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
  expect(await (await http('/v1/topics/given-up/records', admin)).text()).toBe('')
})

test('a worker above its bytes per second gets its records in time, and can settle them; the next ones have to wait', async () => {
  const records = '/v1/topics/billing/records'
  for (let i = 0; i < 5; i++) await http(records, admin, { method: 'POST', body: 'x'.repeat(10_000) })
  const limits = { bytesPerSecond: 1_000n }
  const worker = await identity('worker', [[Permission.CONSUME, 'billing']], limits)
  const call = async (path: string, body?: object) => {
    const init = { method: 'POST', ...(body !== undefined && { body: JSON.stringify(body) }) }
    const response = await http(`/v1/topics/billing/groups/mail/${path}`, worker, init)
    return (await response.json()) as { records: { receipt: string }[]; error?: { code: string } }
  }
  const taken = (await call('take?max=5&leaseMs=20000')).records
  expect(taken).toHaveLength(5)
  const ack = taken.map(({ receipt }) => receipt)
  expect(await call('settle', { ack })).toEqual({ settled: 5, lost: [] })
  expect((await call('take')).error?.code).toBe('THROTTLED')
})

test.each([
  ['served directly', {}],
  ['served by connect-es', { timeoutMs: 60_000 }],
])('a member that waits for its bytes per second hears that the node is there: %s', async (how, options) => {
  const name = how.replaceAll(' ', '-')
  await createClient(TopicService, transport(admin)).createTopic({ name, config: { partitions: 1 } })
  await http(`/v1/topics/${name}/records`, admin, { method: 'POST', body: 'x'.repeat(100_000) })
  const worker = await identity(name, [[Permission.CONSUME, name]], { bytesPerSecond: 1_000n })
  const over = new AbortController()
  async function* requests() {
    yield { topic: name, group: 'mail', member: 1n, joins: [{ partition: 0 }], grant: 1 }
    await once(over.signal, 'abort')
  }
  const groups = createClient(GroupService, transport(worker))
  let hasRecord = false
  for await (const { events } of groups.consume(requests(), { ...options, signal: over.signal })) {
    // The record has used up the next 100 s.
    if (hasRecord) break
    hasRecord = events.some(({ event }) => event.case === 'handedOut')
  }
  over.abort()
  expect(hasRecord).toBe(true)
})

test('a topic names only those groups behind an erasure that the caller may see', async () => {
  await http('/v1/topics', admin, { method: 'POST', body: '{"name":"people","partitions":1,"keys":true}' })
  for (const name of ['crm', 'mail'])
    await http('/v1/topics/people/groups', admin, { method: 'POST', body: JSON.stringify({ name }) })
  await http('/v1/topics/people/erase?key=ann', admin, { method: 'POST' })
  const token = await identity('crm', [[Permission.CONSUME, 'people/crm']])
  expect(await (await http('/v1/topics/people', admin)).json()).toMatchObject({ groupsBehind: ['crm', 'mail'] })
  expect(await (await http('/v1/topics/people', token)).json()).toMatchObject({ groupsBehind: ['crm'] })
  await http('/v1/topics/people', admin, { method: 'DELETE' })
})

test('the log has administrative calls and refusals, and never a token or a record', async () => {
  await http('/v1/topics', admin, { method: 'POST', body: '{"name":"audited","partitions":1,"keys":true}' })
  await http('/v1/topics/audited/erase?key=secret-payload', admin, { method: 'POST' })
  await http('/v1/topics/audited/records?key=secret-payload-2', admin, { method: 'POST', body: 'address' })
  await http('/v1/topics/audited/erase?prefix=secret-payload', admin, { method: 'POST' })
  await createClient(TopicService, transport(admin)).deleteTopic({ name: 'audited' })
  const wrong = newToken()
  await http('/v1/topics', wrong)
  const audit = lines.map(line => JSON.parse(line)).filter(line => line.audit !== undefined)
  const from = '127.0.0.1'
  const act = { audit: 'act', who: 'admin', from, outcome: 'done' }
  expect(audit).toContainEqual(expect.objectContaining({ ...act, what: 'POST /v1/topics', topic: 'audited' }))
  expect(audit).toContainEqual(expect.objectContaining({ ...act, what: 'TopicService/DeleteTopic', topic: 'audited' }))
  expect(audit).toContainEqual(expect.objectContaining({ ...act, keySha256: hash('sha256', 'secret-payload') }))
  expect(audit).toContainEqual(expect.objectContaining({ ...act, keysSha256: [hash('sha256', 'secret-payload-2')] }))
  expect(audit).toContainEqual(expect.objectContaining({ audit: 'refusal', who: '', from, code: 'UNAUTHENTICATED' }))
  const all = lines.join('')
  expect(all).not.toContain('millrace_')
  expect(all).not.toContain('secret-payload')
  expect(all).not.toContain(hashToken(wrong).toString('hex'))
})
