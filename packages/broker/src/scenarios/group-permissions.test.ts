/** Two teams consume one topic, each with a group of its own, and tokens that end. */
import { ConnectError, createClient, type Transport } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken, newToken } from '@millrace/credentials'
import { AccessService, GroupService, LogService, Permission } from '@millrace/proto'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { fromConnectError } from '../base/support/connect-error.ts'
import { type Broker, startBroker } from '../node/start-broker.ts'

const clock = vi.hoisted(() => ({ aheadMs: 0 }))
vi.mock('../../../record/src/base/real-timers.ts', async original => ({
  ...(await original<object>()),
  wallMs: () => Date.now() + clock.aheadMs,
}))

let broker: Broker
beforeAll(async () => {
  const settings = { 'auth.enabled': true, readIdleMs: 200 }
  broker = await startBroker({ settings, topics: { orders: { partitions: 1 }, returns: { partitions: 1 } } })
})
afterAll(() => broker.close())

const transport = (token: string): Transport =>
  createConnectTransport({
    baseUrl: broker.url,
    httpVersion: '2',
    interceptors: [
      next => request => {
        request.header.set('authorization', `Bearer ${token}`)
        return next(request)
      },
    ],
  })
const identities = () => createClient(AccessService, transport(broker.adminToken!))

async function tokenFor(name: string, grants: [Permission, string][], expireTime?: bigint): Promise<string> {
  const token = newToken()
  const granted = grants.map(([permission, topics]) => ({ permission, topics }))
  const identity = { name, grants: granted, ...(expireTime !== undefined && { expireTime }) }
  await identities().createIdentity({ identity, tokenHash: hashToken(token) })
  return token
}

async function http(token: string, method: string, path: string, body?: unknown) {
  const headers = { authorization: `Bearer ${token}` }
  const init = { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) }
  const response = await fetch(`${broker.url}/v1/topics${path}`, init)
  return { status: response.status, body: (await response.json()) as Record<string, never> }
}

const codeOf = (calling: Promise<unknown>): Promise<string> =>
  calling.then(
    () => 'done',
    error => fromConnectError(error).code,
  )

test('a token for one group takes part in that one, and neither uses nor sees another', async () => {
  const mail = await tokenFor('mail', [[Permission.CONSUME, 'orders/mail']])
  const all = await tokenFor('all', [[Permission.CONSUME, 'orders']])
  expect((await http(all, 'POST', '/orders/groups', { name: 'billing' })).status).toBe(201)
  const refused = await http(mail, 'POST', '/orders/groups/billing/take')
  expect(refused).toMatchObject({
    status: 403,
    body: {
      error: {
        message: 'mail may not consume topic orders as group billing: it needs consume:orders/billing',
        details: { permission: 'consume', topic: 'orders', group: 'billing' },
      },
    },
  })
  const status = async (...call: [string, string, unknown?]) => (await http(mail, ...call)).status
  expect(await status('POST', '/orders/groups/billing/settle', { ack: [] })).toBe(403)
  expect(await status('POST', '/orders/groups', { name: 'billing' })).toBe(403)
  expect(await status('GET', '/orders/groups/billing')).toBe(403)
  expect(await status('GET', '/orders/groups/billing/records')).toBe(403)
  expect(await status('POST', '/returns/groups', { name: 'mail' })).toBe(403)
  expect(await status('POST', '/orders/groups/mail/take')).toBe(200)
  expect(await status('POST', '/orders/groups', { name: 'mail' })).toBe(200)
  expect(await status('GET', '/orders/groups/mail')).toBe(200)
  expect(await status('GET', '/orders/groups/mail/records')).toBe(200)
  expect(await status('GET', '/orders')).toBe(200)
  const names = async (token: string) =>
    (await http(token, 'GET', '/orders/groups')).body.groups as unknown as { name: string }[]
  expect((await names(mail)).map(({ name }) => name)).toEqual(['mail'])
  expect((await names(all)).map(({ name }) => name)).toEqual(['billing', 'mail'])

  const groups = createClient(GroupService, transport(mail))
  const { groups: listed } = await groups.listGroups({})
  expect(listed.map(({ group }) => group)).toEqual(['mail'])
  const billing = { topic: 'orders', group: 'billing' }
  expect(await codeOf(groups.takeRecords(billing))).toBe('PERMISSION_DENIED')
  expect(await codeOf(groups.settleRecords(billing))).toBe('PERMISSION_DENIED')
  expect(await codeOf(groups.createGroup(billing))).toBe('PERMISSION_DENIED')
  expect(await codeOf(groups.describeGroup(billing))).toBe('PERMISSION_DENIED')
  expect(await codeOf(groups.listOpenRecords(billing))).toBe('PERMISSION_DENIED')
  const consume = async (group: string): Promise<string> => {
    const over = new AbortController()
    async function* requests() {
      yield { hello: HELLO, topic: 'orders', group, member: 1n }
      // Later messages name neither.
      yield { grant: 1, ping: 1n }
      await new Promise(resolve => over.signal.addEventListener('abort', resolve))
    }
    try {
      for await (const { pong } of groups.consume(requests(), { signal: over.signal }))
        if (pong === 1n) return 'taking part'
      return 'over'
    } catch (error) {
      return fromConnectError(ConnectError.from(error)).code
    } finally {
      over.abort()
    }
  }
  expect([await consume('mail'), await consume('billing')]).toEqual(['taking part', 'PERMISSION_DENIED'])
})

test('a token ends by itself, with its streams, and the list says when, and when it was used', async () => {
  const expireTime = BigInt(Date.now() + 3_600_000)
  const token = await tokenFor('guest', [[Permission.READ, 'orders']], expireTime)
  await tokenFor('unused', [[Permission.READ, 'orders']])
  const read = createClient(LogService, transport(token)).read({ topic: 'orders', live: true })[Symbol.asyncIterator]()
  expect((await read.next()).value?.event.case).toBe('subscribed')
  expect((await http(token, 'GET', '/orders')).status).toBe(200)
  clock.aheadMs = 3_600_000
  const rest = async (): Promise<void> => {
    while (!(await read.next()).done);
  }
  expect(await codeOf(rest())).toBe('UNAUTHENTICATED')
  expect(await http(token, 'GET', '/orders')).toMatchObject({
    status: 401,
    body: { error: { message: expect.stringContaining('the token of guest ended at 20') } },
  })
  const days = async () => {
    const { identities: list, usesSinceTime } = await identities().listIdentities({})
    const guest = list.find(({ name }) => name === 'guest')
    const unused = list.find(({ name }) => name === 'unused')
    return {
      since: Number(usesSinceTime) / 86_400_000,
      guest: guest?.lastUsedDay,
      end: guest?.expireTime,
      unused: unused?.lastUsedDay,
    }
  }
  const today = expect.toSatisfy(day => Math.abs(Number(day) - Date.now() / 86_400_000) < 1.1)
  await expect.poll(days).toEqual({ since: today, guest: today, end: expireTime, unused: undefined })
})

const HELLO = { protocolMin: 1, protocolMax: 1 }

test('keys are shown only to those who may read them, and only managers pause them', async () => {
  const admin = broker.adminToken!
  const group = '/returns/groups/refunds'
  await http(admin, 'POST', '/returns/groups', { name: 'refunds' })
  await http(admin, 'POST', '/returns/records?key=ann', 'parked')
  const { receipt } = (await http(admin, 'POST', `${group}/take?waitMs=20s`)).body.records![0]
  await http(admin, 'POST', `${group}/settle`, { park: [receipt] })
  await http(admin, 'POST', `${group}/pause`, { key: 'ann' })

  const mayDo = async (name: string, grant: Permission) => {
    const token = await tokenFor(name, [[grant, 'returns']])
    const sees = async (path: string, text: RegExp) => text.test(JSON.stringify(await http(token, 'GET', group + path)))
    const may = async (method: string, path: string, body?: object) =>
      (await http(token, method, group + path, body)).status !== 403
    return {
      seesKey: [
        await sees('', /ann/),
        await sees('/records', /ann/),
        await sees('/record?partition=0&offset=0', /ann/),
      ],
      seesId: (await sees('/keys', /"id":"\w/)) || (await may('GET', '/keys?reason=paused&after=8')),
      filters: await may('GET', '/records?key=ann'),
      retries: await may('POST', '/retry-now', { key: 'ann' }),
      pauses: await may('POST', '/pause', { key: 'ann' }),
    }
  }
  const nothing = { seesKey: [false, false, false], seesId: false, filters: false, retries: false, pauses: false }
  const sees = { ...nothing, seesKey: [true, true, true], seesId: true }
  expect(await mayDo('appender', Permission.APPEND)).toEqual(nothing)
  expect(await mayDo('consumer', Permission.CONSUME)).toEqual(sees)
  expect(await mayDo('reader', Permission.READ)).toEqual({ ...sees, filters: true })
  expect(await mayDo('manager', Permission.MANAGE)).toEqual({ ...nothing, seesId: true, pauses: true })
})

test('naming a topic for dead letters needs append there and consume here, and a job by its key needs read', async () => {
  const deadLetters = { topic: 'returns' }
  await http(broker.adminToken!, 'POST', '/orders/groups', { name: 'letters' })
  const statuses = async (name: string, ...grants: [Permission, string][]) => {
    const token = await tokenFor(name, [[Permission.MANAGE, 'orders'], ...grants])
    const groups = createClient(GroupService, transport(token))
    const asked = { topic: 'orders', group: 'letters', options: { settings: { deadLetters } } }
    const codes = [
      await codeOf(groups.createGroup(asked)),
      await codeOf(groups.takeRecords(asked)),
      await codeOf(groups.alterGroup({ ...asked, settings: { deadLetters } })),
    ]
    const removed = await http(token, 'PATCH', '/orders/groups/letters', { deadLetters: null })
    const byKey = await http(token, 'GET', '/orders/groups/letters/record?latestOf=ann')
    return [...new Set(codes), removed.status, byKey.status]
  }
  const append: [Permission, string] = [Permission.APPEND, 'returns']
  const consume: [Permission, string] = [Permission.CONSUME, 'orders']
  expect(await statuses('no-consume', append)).toEqual(['PERMISSION_DENIED', 200, 403])
  expect(await statuses('no-append', consume)).toEqual(['PERMISSION_DENIED', 200, 403])
  expect(await statuses('both', append, consume)).toEqual(['done', 200, 403])
})

test('failure reasons are shown only to those who may see records, and only they can filter by them', async () => {
  const admin = broker.adminToken!
  await http(admin, 'POST', '', { name: 'signups', partitions: 1 })
  for (const list of ['park', 'nack']) {
    await http(admin, 'POST', '/signups/records', 'ann@example.com')
    const { records } = (await http(admin, 'POST', '/signups/groups/mail/take?waitMs=20s')).body
    const { receipt } = records![0]!
    const failure = { receipt, reason: 'no mailbox ann@example.com', delayMs: 600_000 }
    await http(admin, 'POST', '/signups/groups/mail/settle', { [list]: [failure] })
  }
  const { APPEND, CONSUME, MANAGE, READ } = Permission
  for (const permission of [APPEND, MANAGE, READ, CONSUME]) {
    const token = await tokenFor(`reasons-${permission}`, [[permission, 'signups']])
    const maySee = permission === READ || permission === CONSUME
    for (const path of ['', '/records', '/record?partition=0&offset=0', '/record?partition=0&offset=1']) {
      const { status, body } = await http(token, 'GET', `/signups/groups/mail${path}`)
      expect([status, JSON.stringify(body).includes('ann@')], `${permission} ${path}`).toEqual([200, maySee])
    }
    expect((await http(token, 'GET', '/signups/groups/mail/records?reason=guess')).status).toBe(maySee ? 200 : 403)
    for (const action of ['retry', 'drop'])
      expect((await http(token, 'POST', `/signups/groups/mail/${action}`, { reason: 'guess' })).status).toBe(403)
    if (permission === MANAGE)
      expect((await http(token, 'POST', '/signups/groups/mail/retry', { parkedBefore: 1 })).status).toBe(200)
  }
})
