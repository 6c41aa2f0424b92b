// @module-tag slow
/** Results, appends to several topics and flows name further topics. None of them opens a topic that is closed to the caller. */
import { randomBytes } from 'node:crypto'
import { create, toBinary } from '@bufbuild/protobuf'
import { createClient, type Transport } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken, newToken } from '@millrace/credentials'
import {
  AccessService,
  FlowService,
  GroupService,
  LogService,
  PartitionCommandSchema,
  Permission,
  ResultService,
  SettledAs,
} from '@millrace/proto'
import { crc32, encodeRecordSet, FEATURE_LEVEL, type FlowName } from '@millrace/record'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { fromConnectError } from '../base/support/connect-error.ts'
import { type Broker, startBroker } from '../node/start-broker.ts'

const { APPEND, CONSUME } = Permission
const DENIED = 'PERMISSION_DENIED'
const HELLO = { protocolMin: 1, protocolMax: FEATURE_LEVEL }

let broker: Broker
let admin: string
/** May append to `open` and `also-open`, and consume `jobs` as `g`. */
let worker: string

beforeEach(async () => {
  const one = { partitions: 1 }
  broker = await startBroker({
    settings: { 'auth.enabled': true },
    topics: { jobs: one, open: one, 'also-open': one, closed: one },
  })
  admin = broker.adminToken!
  worker = newToken()
  const grants = [
    { permission: APPEND, topics: 'open' },
    { permission: APPEND, topics: 'also-open' },
    { permission: CONSUME, topics: 'jobs/g' },
  ]
  const identity = { name: 'worker', grants }
  await createClient(AccessService, transport(admin)).createIdentity({ identity, tokenHash: hashToken(worker) })
  await http(admin, 'POST', 'topics/jobs/records', 'job')
})
afterEach(() => broker.close())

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

async function http(token: string, method: string, path: string, body?: unknown) {
  const headers = { authorization: `Bearer ${token}` }
  const init = { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) }
  const response = await fetch(`${broker.url}/v1/${path}`, init)
  return { status: response.status, text: await response.text() }
}

async function codeOfPost(path: string, body?: unknown): Promise<string> {
  const { status, text } = await http(worker, 'POST', path, body)
  return status === 200 ? 'done' : JSON.parse(text).error.code
}

const codeOf = (calling: Promise<unknown>): Promise<string> =>
  calling.then(
    () => 'done',
    error => fromConnectError(error).code,
  )

const setOf = (partOf?: FlowName, value = 'x'): Uint8Array => encodeRecordSet([{ value, createTime: 1, partOf }]).bytes
const countOf = async (topic: string): Promise<number> =>
  (await http(admin, 'GET', `topics/${topic}/records`)).text.split('\n').length - 1

async function take(): Promise<string> {
  return JSON.parse((await http(worker, 'POST', 'topics/jobs/groups/g/take?waitMs=20s')).text).records[0].receipt
}

/** Where a record goes, and of which flow it is a job. */
interface Address {
  readonly topic: string
  readonly partOf?: FlowName
  readonly value?: string
}

/** Each appends one record as the worker. @returns `done`, or the code of the refusal */
const WAYS: Readonly<Record<string, (address: Address) => Promise<string>>> = {
  'POST /v1/topics/{topic}/records': ({ topic, partOf }) =>
    codeOfPost(`topics/${topic}/records${partOf ? `?partOf=${partOf.topic}/${partOf.id}` : ''}`, 1),
  'POST /v1/records': address =>
    codeOfPost('records', { records: [{ topic: 'open' }, address].map(record => ({ value: 1, ...record })) }),
  'POST …/settle': async address => {
    const receipt = await take()
    const code = await codeOfPost('topics/jobs/groups/g/settle', {
      ack: [{ receipt, append: [{ value: 1, ...address }] }],
    })
    await http(admin, 'POST', 'topics/jobs/groups/g/take-back', {})
    return code
  },
  Append: ({ topic, partOf }) => {
    const body = { case: 'recordSet', value: setOf(partOf) } as const
    return codeOf(createClient(LogService, transport(worker)).append({ topic, partition: 0, body }))
  },
  AppendStream: async ({ topic, partOf }) => {
    const recordSet = setOf(partOf)
    async function* requests() {
      yield { hello: HELLO, id: 1n, topic, recordSet, payloadCrc: crc32(recordSet), count: 1 }
    }
    for await (const { results } of createClient(LogService, transport(worker)).appendStream(requests()))
      for (const { result } of results) return result.case === 'error' ? result.value.code : 'done'
    return 'no answer'
  },
  'AppendAll, in the deciding partition': ({ topic, partOf }) => {
    const others = [{ topic: 'also-open', recordSet: setOf() }]
    return codeOf(createClient(ResultService, transport(worker)).appendAll({ topic, recordSet: setOf(partOf), others }))
  },
  'AppendAll, in another partition': ({ topic, partOf, value }) => {
    const request = { topic: 'also-open', recordSet: setOf(), others: [{ topic, recordSet: setOf(partOf, value) }] }
    return codeOf(createClient(ResultService, transport(worker)).appendAll(request))
  },
  SettleRecords: async ({ topic, partOf, value }) => {
    const results = [{ topic, recordSet: setOf(partOf, value) }]
    const settlements = [{ receipt: await take(), outcome: SettledAs.DONE_WITH_RESULTS, results }]
    const groups = createClient(GroupService, transport(worker))
    const code = await codeOf(groups.settleRecords({ topic: 'jobs', group: 'g', settlements }))
    await http(admin, 'POST', 'topics/jobs/groups/g/take-back', {})
    return code
  },
  StartFlow: async ({ topic, partOf }) => {
    const flows = createClient(FlowService, transport(worker))
    const after = [{ topic: 'jobs', group: 'g', done: 1n }]
    const started = flows.startFlow({ topic, id: 'last', after, recordSet: setOf(partOf) })
    return codeOf(started.then(() => flows.endFlow({ topic, id: 'last', finish: true })))
  },
}

test.each(Object.entries(WAYS))(
  '%s needs the permission for the topic, and for that of its flow',
  async (_, append) => {
    // A topic that does not exist is refused in the same way.
    for (const topic of ['closed', 'missing', 'jobs']) {
      expect(await append({ topic }), topic).toBe(DENIED)
      expect(await append({ topic: 'open', partOf: { topic, id: 'flow' } }), `part of ${topic}`).toBe(DENIED)
    }
    expect(await Promise.all(['open', 'also-open', 'closed', 'jobs'].map(countOf))).toEqual([0, 0, 0, 1])
    expect(await append({ topic: 'open', partOf: { topic: 'also-open', id: 'flow' } })).toBe('done')
    await expect.poll(() => countOf('open'), { timeout: 20_000 }).toBeGreaterThan(0)
  },
)

test.each(['POST /v1/records', 'POST …/settle', 'AppendAll, in another partition', 'SettleRecords'])(
  'the records of %s count towards the limits of the caller',
  async way => {
    worker = newToken()
    const grants = [APPEND, CONSUME].map(permission => ({ permission, topics: '*' }))
    const identity = { name: 'limited', grants, limits: { bytesPerSecond: 1_000n } }
    await createClient(AccessService, transport(admin)).createIdentity({ identity, tokenHash: hashToken(worker) })
    expect(await WAYS[way]!({ topic: 'also-open', value: randomBytes(100_000).toString('hex') })).toBe('done')
    expect(await codeOfPost('topics/open/records', 1)).toBe('THROTTLED')
  },
)

test('a record for later cannot bring a job to the flow of a closed topic', async () => {
  const schedule = async (partOf?: FlowName): Promise<string> => {
    const value = { recordSet: setOf(partOf), schedules: [{ id: 'later', delayMs: 1n }] }
    const command = create(PartitionCommandSchema, { command: { case: 'schedule', value } })
    const body = { case: 'recordSet', value: toBinary(PartitionCommandSchema, command) } as const
    return codeOf(createClient(LogService, transport(worker)).append({ topic: 'open', partition: 0, body }))
  }
  expect(await schedule({ topic: 'closed', id: 'flow' })).toBe('INVALID_ARGUMENT')
  expect(await schedule()).toBe('done')
})

test('the id of a closed topic does not open it under the name of another one', async () => {
  const { id } = JSON.parse((await http(admin, 'GET', 'topics/closed')).text)
  const disguised = { topic: 'open', topicId: BigInt(id), recordSet: setOf() }
  const plain = { topic: 'also-open', recordSet: setOf() }
  const results = createClient(ResultService, transport(worker))
  expect(await codeOf(results.appendAll({ ...plain, others: [disguised] }))).toBe('TOPIC_REPLACED')
  expect(await codeOf(results.appendAll({ ...disguised, others: [plain] }))).toBe('TOPIC_REPLACED')
  expect(await countOf('closed')).toBe(0)
})

test('a caller cannot end a flow of a closed topic, wait for its jobs, or cancel those of another group', async () => {
  await http(admin, 'POST', 'topics/closed/records?id=theirs&after=jobs/g:9', 'last')
  for (const act of ['finish', 'cancel']) expect(await codeOfPost(`topics/closed/flows/theirs/${act}`)).toBe(DENIED)
  expect((await http(admin, 'GET', 'topics/closed/flows/theirs')).text).toContain('"state":"waiting"')
  expect(await codeOfPost('topics/open/records?id=spy&after=closed/g:1', 'last')).toBe(DENIED)

  await http(admin, 'POST', 'topics/closed/groups', { group: 'g' })
  await http(admin, 'POST', 'topics/closed/records?partOf=open/any', 'job')
  const textOf = async (token: string) => (await http(token, 'GET', 'topics/open/flows/any')).text
  await expect.poll(() => textOf(admin), { timeout: 20_000 }).toContain('"closed"')
  expect(await textOf(worker)).not.toContain('"closed"')
  for (const [id, after] of [
    ['other', 'jobs/other:9'],
    ['closed', 'closed/g:9'],
    ['any', 'g:9'],
  ]) {
    await http(admin, 'POST', `topics/open/records?id=${id}&after=${after}`, 'last')
    expect(await codeOfPost(`topics/open/flows/${id}/cancel?jobs=true`), after).toBe(DENIED)
    // As if a node had checked the permission.
    const forged = { topic: 'open', id: id!, cancelJobs: true, cancels: [{ topic: 'jobs', group: 'other' }] }
    expect(await codeOf(createClient(FlowService, transport(worker)).endFlow(forged)), after).toBe(DENIED)
    expect((await http(admin, 'GET', `topics/open/flows/${id}`)).text).toContain('"state":"waiting"')
  }
  expect(await codeOfPost('topics/open/records?id=own&after=jobs/g:9', 'last')).toBe('done')
  expect(await codeOfPost('topics/open/flows/own/cancel?jobs=true')).toBe('done')
})
