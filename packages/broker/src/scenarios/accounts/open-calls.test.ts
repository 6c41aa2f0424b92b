// @module-tag slow
/** Calls that are open end with their token, or with its key, and get no record that comes later. */
import { type DescMessage, type MessageShape, toBinary } from '@bufbuild/protobuf'
import type { ConnectError } from '@connectrpc/connect'
import {
  ConsumeResponseSchema,
  Format,
  GroupService,
  LogService,
  ReadResponseSchema,
  TopicService,
} from '@millrace/proto'
import { crc32, encodeRecordSet } from '@millrace/record'
import * as timers from '@millrace/record/real-timers'
import { TestProvider } from '@millrace/test-provider'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { fromConnectError } from '../../base/support/connect-error.ts'
import { AccountNode, trusting } from '../../testing/account-node.ts'

const topic = 'orders'
const LATE = 'a record that comes too late'
const LIFETIME_SECONDS = 600

let provider: TestProvider
let node: AccountNode

async function start(readIdleMs: number): Promise<void> {
  node = await AccountNode.start(trusting(provider, { renewKeysMs: 1_000, clockToleranceMs: 0 }), { readIdleMs })
  await node.client(TopicService, node.adminToken).createTopic({ name: topic, config: { partitions: 1 } })
}

beforeEach(async () => {
  provider = await TestProvider.start({ lifetimeSeconds: LIFETIME_SECONDS })
})
afterEach(async () => {
  vi.restoreAllMocks()
  await Promise.all([node[Symbol.asyncDispose](), provider.close()])
})

function expireTokens(): void {
  vi.spyOn(timers, 'wallMs').mockImplementation(() => Date.now() + LIFETIME_SECONDS * 1_000)
}

/** All that a call has received, as text, with its error at the end. */
async function received<Schema extends DescMessage>(
  schema: Schema,
  messages: AsyncIterable<MessageShape<Schema>>,
  onMessage?: () => void,
): Promise<string> {
  let text = ''
  try {
    for await (const message of messages) {
      text += Buffer.from(toBinary(schema, message)).toString()
      onMessage?.()
    }
    return text
  } catch (error) {
    const { code, message } = fromConnectError(error as ConnectError)
    return `${text} ${code} ${message}`
  }
}

/** Resolves when a read over Connect, one over HTTP, a member of a group and a call that waits for a job are open. */
async function openCalls(token: string): Promise<readonly Promise<string>[]> {
  const reading = Promise.withResolvers<void>()
  const read = node.client(LogService, token).read({ topic, live: true, format: Format.RECORDS })
  const ofRead = received(ReadResponseSchema, read, reading.resolve)
  await reading.promise
  const lines = await node.fetch(`/v1/topics/${topic}/records?live=true`, token)
  expect(lines.status).toBe(200)

  const groups = node.client(GroupService, node.adminToken)
  for (const group of ['stream', 'take']) await groups.createGroup({ topic, group })
  const over = Promise.withResolvers<void>()
  async function* requests() {
    yield { topic, group: 'stream', member: 1n, joins: [{ partition: 0 }], grant: 1 }
    await over.promise
  }
  const ofMember = received(ConsumeResponseSchema, node.client(GroupService, token).consume(requests())).finally(
    over.resolve,
  )
  const take = node.fetch(`/v1/topics/${topic}/groups/take/take?waitMs=60000`, token, { method: 'POST' })
  for (const group of ['stream', 'take'])
    await expect.poll(async () => (await groups.describeGroup({ topic, group })).partitions[0]?.members).toHaveLength(1)
  return [ofRead, lines.text(), ofMember, take.then(response => response.text())]
}

async function appendLate(): Promise<void> {
  const response = await node.fetch(`/v1/topics/${topic}/records`, node.adminToken, { method: 'POST', body: LATE })
  expect(response.status).toBe(200)
}

async function expectEnded(calls: readonly Promise<string>[], token: string, cause: string): Promise<void> {
  for (const text of await Promise.all(calls)) {
    expect(text).toContain('UNAUTHENTICATED')
    expect(text).toContain(cause)
    expect(text).not.toContain(LATE)
    node.hides(token, text)
  }
}

test('quiet calls end with their token, which the log does not call a refusal', async () => {
  await start(200)
  const token = provider.token()
  const calls = await openCalls(token)
  expireTokens()
  await expectEnded(calls, token, 'the token expired at')
  expect(node.lines.filter(({ audit }) => audit === 'refusal')).toEqual([])
  await node.refuses(token, 'the token expired at')
})

test('a record that comes after the end of the token is not sent', async () => {
  await start(60_000)
  const token = provider.token()
  const calls = await openCalls(token)
  expireTokens()
  await appendLate()
  await expectEnded(calls, token, 'the token expired at')
})

test('calls end when the key of their token is withdrawn, and those of other keys go on', async () => {
  const [token, leaked] = [provider.token(), provider.keys.current]
  provider.keys.add()
  await start(200)
  const calls = await openCalls(token)
  const other = await node.fetch(`/v1/topics/${topic}/records?live=true&max=1`, provider.token())
  provider.keys.withdraw(leaked)
  await expectEnded(calls, token, 'has withdrawn the key')
  await appendLate()
  expect(await other.text()).toContain(LATE)
})

test('a stream of appends stores nothing after the end of its token', async () => {
  await start(60_000)
  const { bytes, count, codec } = encodeRecordSet([{ key: null, value: 'a', createTime: 1 }], { codec: 'none' })
  const batch = { topic, partition: 0, recordSet: bytes, payloadCrc: crc32(bytes), count, codec }
  const stored = Promise.withResolvers<void>()
  async function* requests() {
    yield { id: 1n, ...batch }
    await stored.promise
    expireTokens()
    yield { id: 2n, ...batch }
  }
  let error: unknown
  try {
    for await (const { results } of node.client(LogService, provider.token()).appendStream(requests()))
      if (results.length > 0) stored.resolve()
  } catch (thrown) {
    error = fromConnectError(thrown as ConnectError)
  }
  expect(error).toMatchObject({
    code: 'UNAUTHENTICATED',
    details: { expireTime: expect.toSatisfy(ms => Number.isInteger(ms) && ms % 1_000 === 0) },
  })
  const records = await (await node.fetch(`/v1/topics/${topic}/records?from=earliest`, node.adminToken)).text()
  expect(records.match(/"value":"a"/g)).toHaveLength(1)
})
