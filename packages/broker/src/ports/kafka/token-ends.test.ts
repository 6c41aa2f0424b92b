// @module-tag slow
/** Connections and members of accounts, whose tokens end while they are in use. The tests move the node's clock. */
import { APIS, encodeBatch, KafkaError } from '@millrace/kafka'
import type { ProtocolClient } from '@millrace/kafka/testing'
import { type ConsumerConfig, Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { logIn, startKafkaAccounts } from '../../testing/kafka-accounts.ts'
import type { KafkaCaller } from '../../testing/kafka-port.ts'
import { commit, JOIN_AT_ONCE, joinAlone, joinRequest, type Member, subscription } from '../../testing/kafka-teams.ts'
import { TIME_LIMITS } from './connection/time-limits.ts'
import { CoordinatedGroup } from './groups/coordinated-group.ts'
import { NamedTopics } from './handlers/named-topics.ts'

const clock = vi.hoisted(() => ({ aheadMs: 0 }))
vi.mock('@millrace/record/real-timers', async original => ({
  ...(await original<object>()),
  wallMs: () => Date.now() + clock.aheadMs,
}))

const { NONE, COORDINATOR_NOT_AVAILABLE, REQUEST_TIMED_OUT, UNKNOWN_MEMBER_ID, GROUP_AUTHORIZATION_FAILED } = KafkaError
const LIFETIME_MS = 300_000
const POLL = { timeout: 20_000, interval: 10 }
const ORDERS = ['append:orders', 'consume:orders']

async function start(openid: Readonly<Record<string, unknown>> = {}) {
  clock.aheadMs = 0
  const accounts = await startKafkaAccounts(openid)
  const { provider, connect, connectAs, broker } = accounts
  const token = (may = ORDERS, lifetimeSeconds = LIFETIME_MS / 1_000) => provider.token({ may }, { lifetimeSeconds })
  const admin = (await connect(broker.adminToken)).client
  const membersOf = async (groupId: string) =>
    (await admin.ask(APIS.describeGroups, { groups: [groupId] })).groups[0]!.members.length
  return {
    ...accounts,
    admin,
    token,
    membersOf,
    clientOf: async (may = ORDERS) => (await connectAs(token(may))).client,
    /** By default, all tokens so far end. */
    pass(ms = LIFETIME_MS): void {
      clock.aheadMs += ms
      provider.settings.clockOffsetMs = clock.aheadMs
    },
  }
}

const heartbeat = async (client: ProtocolClient, member: Member) => (await client.ask(APIS.heartbeat, member)).errorCode

async function append(client: ProtocolClient): Promise<number> {
  const records = encodeBatch(0, [{ timestamp: 5, key: null, value: Buffer.of(1), headers: [] }])
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
  const { responses } = await client.ask(APIS.produce, { acks: -1, timeoutMs: 20_000, topicData })
  return responses[0]!.partitionResponses[0]!.errorCode
}

async function endOfOrders(client: ProtocolClient): Promise<number> {
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
  return (await client.ask(APIS.listOffsets, { topics })).topics[0]!.partitions[0]!.offset
}

/** Resolves when the coordinator has looked for members that have to go. */
async function untilChecked(): Promise<void> {
  using checks = vi.spyOn(CoordinatedGroup.prototype, 'expelRevoked')
  await vi.waitUntil(() => checks.mock.calls.length > 0, POLL)
}

test('after the end of its token a connection can log in again, and any other request ends it', async () => {
  const { clientOf, token, pass } = await start()
  const [renewing, late] = [await clientOf(), await clientOf()]
  pass()
  await expect(append(late)).rejects.toThrow('closed')
  expect(await logIn(renewing, token())).toMatchObject({ errorCode: NONE })
  expect(await append(renewing)).toBe(NONE)
})

test('requests before a login have the old permissions, and those after it the new ones', async () => {
  const { clientOf, token } = await start()
  const client = await clientOf()
  const authBytes = Buffer.from(`\0x\0${token(['monitor'])}`)
  const answers = await Promise.all([
    append(client),
    client.ask(APIS.saslHandshake, { mechanism: 'PLAIN' }),
    append(client),
    client.ask(APIS.saslAuthenticate, { authBytes }),
    append(client),
  ])
  expect(answers).toMatchObject([NONE, {}, NONE, { errorCode: NONE }, KafkaError.TOPIC_AUTHORIZATION_FAILED])
})

test('an append during which the token ends is stored and answered, or may be sent again', async () => {
  const { clientOf, pass } = await start()
  const { require } = NamedTopics.prototype
  const endAfterCheck = async (last: number) => {
    const client = await clientOf()
    let count = 0
    using _ = vi.spyOn(NamedTopics.prototype, 'require').mockImplementation(function (this: NamedTopics, name) {
      require.call(this, name)
      if (++count === last) pass()
    })
    return await append(client)
  }
  expect([await endAfterCheck(1), await endAfterCheck(2)]).toEqual([REQUEST_TIMED_OUT, NONE])
})

test('a fetch that waits ends with its token, and gets no later record', async () => {
  const { clientOf, pass, admin } = await start()
  const client = await clientOf()
  using opened = vi.spyOn(NamedTopics.prototype, 'partition')
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, partitionMaxBytes: 1_000 }] }]
  const fetching = client.ask(APIS.fetch, { maxWaitMs: 60_000, minBytes: 1, maxBytes: 1_000, topics }, 12)
  await vi.waitUntil(() => opened.mock.calls.length > 0, POLL)
  pass()
  await Promise.all([expect(fetching).rejects.toThrow('closed'), append(admin)])
})

test('an append behind a fetch is not stored if the end of the token takes its answer along', async () => {
  const { connectAs, token, pass, admin } = await start()
  const { client, socket } = await connectAs(token())
  socket.setNoDelay()
  using opened = vi.spyOn(NamedTopics.prototype, 'partition')
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, partitionMaxBytes: 1_000 }] }]
  const fetching = client.ask(APIS.fetch, { maxWaitMs: 60_000, minBytes: 1_000, maxBytes: 1_000, topics }, 12)
  const answers = Promise.allSettled([fetching, append(client)])
  await vi.waitUntil(() => opened.mock.calls.length > 0, POLL)
  // Takes longer than the append would.
  await joinAlone(admin, 'billing', 'orders')
  pass()
  expect(await answers).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }])
  expect(await endOfOrders(admin)).toBe(0)
})

test('a producer that goes on sending after the end of its token gets the answers so far, for a time', async () => {
  const { connectAs, token, pass, admin, lines } = await start()
  const [slow, deaf] = [await connectAs(token()), await connectAs(token())]
  for (const { socket } of [slow, deaf]) socket.pause()
  const stored = Promise.allSettled([append(slow.client), append(deaf.client)])
  await vi.waitUntil(async () => (await endOfOrders(admin)) === 2, POLL)
  pass()
  const late = Promise.allSettled([append(slow.client), append(deaf.client)])
  await vi.waitUntil(() => lines.filter(line => line.includes('was ended')).length === 2, POLL)
  const sendMore = ({ socket }: KafkaCaller) => new Promise(resolve => socket.write(Buffer.alloc(1_048_576), resolve))
  for (let i = 0; i < 16; i++) await sendMore(slow)
  slow.socket.resume()
  await slow.closed

  const before = { ...TIME_LIMITS }
  onTestFinished(() => void Object.assign(TIME_LIMITS, before))
  TIME_LIMITS.closeMs = 0
  await vi.waitUntil(() => sendMore(deaf), POLL)
  expect(await stored).toMatchObject([{ value: NONE }, { status: 'rejected' }])
  expect(await late).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }])
})

test('a join that outlasts its token is to be repeated, and an append behind it is answered', async () => {
  const { clientOf, pass, admin, membersOf } = await start()
  const leader = await joinAlone(admin, 'billing', 'orders')
  const [first, other] = [await clientOf(), await clientOf()]
  const { memberId } = await other.ask(APIS.joinGroup, joinRequest('billing', subscription('orders')))
  const request = joinRequest('billing', subscription('orders'), { memberId })
  const answers = Promise.all([first.ask(APIS.joinGroup, request), append(first)])
  await vi.waitUntil(async () => (await endOfOrders(admin)) === 1, POLL)
  await vi.waitUntil(async () => (await membersOf('billing')) === 2, POLL)
  pass()
  await untilChecked()
  const { generationId } = await admin.ask(APIS.joinGroup, { ...request, memberId: leader.memberId })
  expect(await answers).toMatchObject([{ errorCode: COORDINATOR_NOT_AVAILABLE }, NONE])
  expect(await (await clientOf()).ask(APIS.joinGroup, request)).toMatchObject({ errorCode: NONE, generationId })
})

test('a member keeps its place with a new token, on its connection or another one, until it is revoked', async () => {
  const { clientOf, token, pass, provider, revoke, membersOf } = await start()
  const client = await clientOf()
  const member = await joinAlone(client, 'billing', 'orders')
  pass()
  await untilChecked()
  await logIn(client, token())
  expect(await heartbeat(client, member)).toBe(NONE)
  pass()
  await untilChecked()
  const next = await clientOf()
  expect([await heartbeat(next, member), await commit(next, member, 'orders')]).toEqual([NONE, NONE])
  pass()
  await revoke(provider.account())
  await vi.waitUntil(async () => (await membersOf('billing')) === 0, POLL)
})

test('a member whose token is not renewed loses its place after its session timeout', async () => {
  const { clientOf, pass, membersOf } = await start()
  const client = await clientOf()
  const request = joinRequest('billing', subscription('orders'), { sessionTimeoutMs: 500 })
  const { errorCode, memberId, generationId } = await client.ask(APIS.joinGroup, request, JOIN_AT_ONCE)
  expect(errorCode).toBe(NONE)
  pass()
  await expect(heartbeat(client, { groupId: 'billing', memberId, generationId })).rejects.toThrow('closed')
  await vi.waitUntil(async () => (await membersOf('billing')) === 0, POLL)
})

test('a withdrawn key ends connections, and a member comes back with a token of the new one', async () => {
  const { clientOf, provider } = await start({ renewKeysMs: 1_000 })
  const client = await clientOf()
  const member = await joinAlone(client, 'billing', 'orders')
  provider.keys.replace(provider.keys.current)
  await vi.waitUntil(async () => (await heartbeat(client, member).catch(() => 'closed')) === 'closed', POLL)
  await untilChecked()
  expect(await heartbeat(await clientOf(), member)).toBe(NONE)
})

test('a token gets nothing from a member of its account that may consume more', async () => {
  const { clientOf } = await start()
  const [strong, weak] = [await clientOf(['consume:orders', 'consume:news']), await clientOf(['consume:news'])]
  const member = await joinAlone(strong, 'billing', 'orders')
  const joined = await weak.ask(APIS.joinGroup, joinRequest('billing', subscription('news')))
  expect([joined.errorCode, await heartbeat(weak, member)]).toEqual([GROUP_AUTHORIZATION_FAILED, UNKNOWN_MEMBER_ID])
  expect((await weak.ask(APIS.describeGroups, { groups: ['billing'] })).groups).toMatchObject([{ members: [] }])
  expect(await heartbeat(strong, member)).toBe(NONE)
})

test('a member has the permissions of its last token when another one brings a topic', async () => {
  const { clientOf, connect, broker, membersOf } = await start()
  const [strong, weak] = [await clientOf(['consume:orders', 'consume:news']), await clientOf(['consume:news'])]
  const bringOrders = async (groupId: string) =>
    await (await connect(broker.adminToken)).client.ask(APIS.joinGroup, joinRequest(groupId, subscription('orders')))
  const [weakened, strengthened] = [await joinAlone(strong, 'a', 'news'), await joinAlone(weak, 'b', 'news')]
  expect([await heartbeat(weak, weakened), await heartbeat(strong, strengthened)]).toEqual([NONE, NONE])
  await Promise.all([bringOrders('a'), bringOrders('b')])
  expect([await membersOf('a'), await membersOf('b')]).toEqual([0, 1])
})

test('a member that names no topic goes on with a token that may consume as much, and no other', async () => {
  const { clientOf, connectAs, provider } = await start()
  const request = joinRequest('election', Buffer.from('anything'), { protocolType: 'election' })
  const { memberId, generationId } = await (await clientOf()).ask(APIS.joinGroup, request, JOIN_AT_ONCE)
  const member = { groupId: 'election', memberId, generationId }
  const bob = (await connectAs(provider.token({ sub: 'bob', may: ORDERS }))).client
  expect(await heartbeat(bob, member)).toBe(UNKNOWN_MEMBER_ID)
  expect(await heartbeat(await clientOf(['consume:news']), member)).toBe(UNKNOWN_MEMBER_ID)
  expect(await heartbeat(await clientOf(['consume:orders']), member)).toBe(NONE)
  expect(await heartbeat(await clientOf(['consume:orders', 'consume:news']), member)).toBe(NONE)
})

test('a group with positions in a closed topic stays closed while its member is between two tokens', async () => {
  const { clientOf, connectAs, provider, pass } = await start()
  const client = await clientOf(['consume:orders', 'consume:news'])
  await commit(client, await joinAlone(client, 'moved', 'news'), 'orders')
  pass()
  const bob = (await connectAs(provider.token({ sub: 'bob', may: ['consume:news'] }))).client
  const { errorCode } = await bob.ask(APIS.joinGroup, joinRequest('moved', subscription('news')))
  expect(errorCode).toBe(GROUP_AUTHORIZATION_FAILED)
})

/**
 * A producer and a group of kafkajs, while several tokens end.
 *
 * @param reauthenticationThreshold kafkajs times a session by a clock that does not move here. So it logs in before each
 *   request if this is the whole lifetime, and never again if it is 0
 */
async function runKafkajs(reauthenticationThreshold: number, group: Pick<ConsumerConfig, 'rebalanceTimeout'> = {}) {
  const { broker, token, pass, lines } = await start()
  const retry = { retries: 20, initialRetryTime: 10, maxRetryTime: 100 }
  const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: token() }) } as const
  const kafka = new Kafka({
    brokers: [broker.kafka],
    logLevel: logLevel.NOTHING,
    reauthenticationThreshold,
    sasl,
    retry,
  })
  const producer = kafka.producer({ retry })
  const consumer = kafka.consumer({ groupId: 'billing', heartbeatInterval: 20, maxWaitTimeInMs: 50, retry, ...group })
  onTestFinished(async () => void (await Promise.all([producer.disconnect(), consumer.disconnect()])))
  const [seen, sent]: [string[], string[]] = [[], []]
  let joins = 0
  consumer.on(consumer.events.GROUP_JOIN, () => joins++)
  await Promise.all([producer.connect(), consumer.connect()])
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(`${message.value} at ${message.offset}`) })
  for (let i = 0; i < 40; i++) {
    await producer.send({ topic: 'orders', messages: [{ value: `${i}` }] })
    sent.push(`${i} at ${i}`)
    if (i % 5 < 4) continue
    await vi.waitUntil(() => seen.at(-1)?.startsWith(`${i} `), POLL)
    pass(0.4 * LIFETIME_MS)
  }
  return { seen, sent, joins, closed: lines.filter(line => line.includes('was ended')) }
}

test('kafkajs logs in again: nothing is lost or doubled, and its group does not rebalance', async () => {
  const { sent, ...outcome } = await runKafkajs(LIFETIME_MS)
  expect(outcome).toEqual({ seen: sent, joins: 1, closed: [] })
})

test('a client that does not log in again connects again, and every record is stored once and read', async () => {
  // A consumer of kafkajs restarts when it has lost its only broker, and reads again what it had not committed. It cannot
  // leave the group on a connection whose token has ended, so the next join waits for its former self until this timeout.
  const { seen, sent, closed } = await runKafkajs(0, { rebalanceTimeout: 500 })
  expect([...new Set(seen)]).toEqual(sent)
  expect(closed.join()).toContain('the token expired')
})
