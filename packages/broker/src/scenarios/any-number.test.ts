// @module-tag slow
/**
 * Every number that a caller can send, in every method of every service and in every route: there is an answer, which is
 * no defect, and the node works afterwards.
 */
import { type ClientHttp2Session, connect } from 'node:http2'
import {
  type DescField,
  type DescMessage,
  type DescMethod,
  fromJson,
  type JsonValue,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import {
  AccessService,
  BackupService,
  ClusterService,
  ErasureService,
  FlowService,
  GroupService,
  LogService,
  RebuildService,
  ResultService,
  StreamService,
  TopicService,
} from '@millrace/proto'
import { crc32, encodeRecordSet } from '@millrace/record'
import * as fc from 'fast-check'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { SETTINGS } from '../base/config/settings.ts'
import { type Broker, startBroker } from '../node/start-broker.ts'

const NUMBERS = [-1, 'NaN', 0.5, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 53, 'Infinity'] as const

type Json = { readonly [name: string]: Json | string | number | boolean | readonly Json[] | readonly number[] }
type Answer = { readonly status: number; readonly text: string }

let broker: Broker
let session: ClientHttp2Session
beforeAll(async () => {
  broker = await startBroker({ topics: { keyed: { partitions: 1, keys: true } } })
  session = connect(broker.url)
  await call('PUT', '/v1/streams/keyed/source', 'text/plain', 'one')
})
afterAll(async () => {
  session.close()
  await broker.close()
})

async function call(method: string, path: string, type?: string, body: Uint8Array | string = ''): Promise<Answer> {
  const headers = { ':method': method, ':path': path, ...(type && { 'content-type': type }) }
  const stream = session.request(headers, { endStream: body === '' })
  if (body !== '') stream.end(body)
  let status = 0
  stream.once('response', answer => {
    status = Number(answer[':status'])
  })
  const chunks: Buffer[] = []
  for await (const chunk of stream) chunks.push(chunk as Buffer)
  return { status, text: Buffer.concat(chunks).toString() }
}

const send = (method: string, path: string, body: object) =>
  call(method, path, 'application/json', JSON.stringify(body))

/** Deletions are among the calls. */
beforeEach(async () => {
  await send('POST', '/v1/topics', { name: 'demo', partitions: 1, ifNotExists: true })
  await send('POST', '/v1/topics/demo/groups', { name: 'g' })
})

async function expectWorking(): Promise<void> {
  await send('POST', '/v1/topics', { name: 'after', partitions: 1, ifNotExists: true })
  expect(await call('POST', '/v1/topics/after/records', 'text/plain', 'one')).toMatchObject({ status: 200 })
  const taken = await call('POST', '/v1/topics/after/groups/g/take?waitMs=10000')
  expect(taken.text).toContain('"value":"one"')
  const [receipt] = /(?<="receipt":")[^"]+/.exec(taken.text)!
  expect((await send('POST', '/v1/topics/after/groups/g/settle', { ack: [receipt] })).text).toContain('"settled":1')
}

function expectAnswer({ status, text }: Answer, what: string): void {
  expect(status, `${what}: ${text}`).toBeGreaterThanOrEqual(200)
  expect(status, `${what}: ${text}`).not.toBe(500)
  expect(text, what).not.toMatch(/"code":\s*"(internal|unknown|INTERNAL|CONNECTION_LOST)"/)
}

describe('in calls', () => {
  const methods = [
    LogService,
    TopicService,
    BackupService,
    RebuildService,
    ClusterService,
    GroupService,
    AccessService,
    StreamService,
    ResultService,
    ErasureService,
    FlowService,
  ].flatMap(service =>
    service.methods.map((method): [string, DescMethod] => [`${service.name}/${method.name}`, method]),
  )

  test.each(methods.filter(([, { input }]) => paths(input).length > 0))('%s', async (name, method) => {
    const alone = paths(method.input).flatMap(path => NUMBERS.map(number => set(baseOf(method), path, number)))
    const several = fc
      .subarray([...paths(method.input)], { minLength: 1 })
      .chain(chosen => fc.tuple(...chosen.map(path => fc.constantFrom(...NUMBERS).map(number => ({ path, number })))))
      .map(all => all.reduce((message, { path, number }) => set(message, path, number), baseOf(method)))
    const property = fc.property(several, async message => {
      for (const answer of await callBoth(method, message)) expectAnswer(answer, `${name} ${JSON.stringify(message)}`)
    })
    const examples = alone.map((message): [Json] => [message])
    await fc.assert(property, { examples, numRuns: examples.length + 10 })
    await expectWorking()
  })
})

describe('in routes', () => {
  const topic = '/v1/topics/demo'
  const config = ['partitions', 'replication', 'retentionMs', 'retentionBytes']
  const retries = ['attemptsMax', 'backoffMinMs', 'backoffMaxMs']

  test.each([
    ['GET', `${topic}/records`, ['partition', 'max', 'last', 'from']],
    ['POST', `${topic}/records`, ['partition']],
    ['DELETE', `${topic}/records`, ['partition', 'before']],
    ['GET', `${topic}/flows`, ['max']],
    ['POST', `${topic}/groups/g/take`, ['max', 'waitMs', 'leaseMs']],
  ])('%s %s: parameters', async (method, path, names) => {
    for (const name of names) {
      for (const number of NUMBERS) {
        const others = method === 'DELETE' ? names.filter(other => other !== name).map(other => `&${other}=0`) : []
        const query = `${name}=${number}${others.join('')}`
        expectAnswer(await call(method, `${path}?${query}`, 'text/plain', method === 'POST' ? 'one' : ''), query)
      }
    }
    await expectWorking()
  })

  test.each([
    ['POST', '/v1/topics', config, () => ({ name: `t${made++}` })],
    ['PATCH', topic, config, () => ({})],
    ['POST', `${topic}/groups`, retries, () => ({ name: `g${made++}` })],
    ['PATCH', `${topic}/groups/g`, retries, () => ({})],
    ['POST', `${topic}/groups/g/seek`, ['to', 'partitions'], () => ({ to: 0 })],
    ['POST', `${topic}/groups/g/release`, ['partition', 'offsets'], () => ({})],
  ])('%s %s: members', async (method, path, names, base) => {
    for (const name of names) {
      for (const number of NUMBERS) {
        const isList = name === 'partitions' && path.endsWith('seek') ? true : name === 'offsets'
        const body = { ...base(), [name]: isList ? [number] : number }
        expectAnswer(await send(method, path, body), JSON.stringify(body))
      }
    }
    await expectWorking()
  })

  test('records that name their topics, and what a flow waits for', async () => {
    for (const number of NUMBERS) {
      for (const name of ['partition', 'expect']) {
        const record = { topic: 'keyed', key: 'k', value: 1, [name]: number }
        const what = JSON.stringify(record)
        expectAnswer(await send('POST', '/v1/records', { records: [record, { topic: 'demo', value: 1 }] }), what)
        const ack = [{ receipt: '0-1-0', append: [record] }]
        expectAnswer(await send('POST', `${topic}/groups/g/settle`, { ack }), what)
      }
      const query = `id=f${made++}&after=g:${number}`
      expectAnswer(await call('POST', `${topic}/records?${query}`, 'text/plain', 'last'), query)
    }
    await expectWorking()
  })

  test.each([...NUMBERS, 0, 1])('a record that failed, with delayMs: %s', async delayMs => {
    const group = `${topic}/groups/failing${made++}`
    await call('POST', `${topic}/records`, 'text/plain', 'one')
    const { text } = await call('POST', `${group}/take?waitMs=10000`)
    const [receipt] = /(?<="receipt":")[^"]+/.exec(text)!
    const answer = await send('POST', `${group}/settle`, { nack: [{ receipt, delayMs }] })
    const isValid = typeof delayMs === 'number' && delayMs >= 0 && delayMs < 2 ** 32
    if (isValid) expect(answer.text).toContain('"settled":1')
    else expect(answer.text).toContain('nack.0.delayMs: must be a number from 0 to 4294967295 (49.7 days)')
    await expectWorking()
  })
})

describe('in settings', () => {
  const numeric = SETTINGS.filter(({ kind }) => kind === 'number' || kind === 'size' || kind === 'duration')
  // One connection is what fetch keeps open, and no disk has such a reserve.
  const strict = new Set(['limits.connectionsMax', 'storage.diskReserveBytes'])

  test.each(numeric.filter(({ name }) => !strict.has(name)))('$name', async ({ name }) => {
    for (const value of [-1, Number.NaN, 0.5, 2 ** 31, 2 ** 32, 2 ** 53 - 1, 2 ** 53, Number.POSITIVE_INFINITY]) {
      const started = await startBroker({ topics: { demo: { partitions: 1 } }, settings: { [name]: value } }).catch(
        (error: unknown) => error,
      )
      if (started instanceof Error) {
        expect(started).toMatchObject({ code: 'CONFIG_INVALID', message: expect.stringContaining(name) })
        continue
      }
      await using own = started as Broker
      const records = `${own.url}/v1/topics/demo/records`
      expect((await fetch(records, { method: 'POST', body: 'one' })).status, String(value)).toBe(200)
      expect(await (await fetch(records)).text(), String(value)).toContain('"value":"one"')
    }
  })
})

/** In JSON, and in binary where the number fits. */
async function callBoth({ parent, name, input, methodKind }: DescMethod, message: Json): Promise<readonly Answer[]> {
  const path = `/${parent.typeName}/${name}`
  const json = JSON.stringify(message)
  const isUnary = methodKind === 'unary'
  const answers = [
    await call(
      'POST',
      path,
      isUnary ? 'application/json' : 'application/connect+json',
      isUnary ? json : envelope(json),
    ),
  ]
  let binary: Uint8Array
  try {
    binary = toBinary(input, fromJson(input, message as JsonValue))
  } catch {
    return answers
  }
  const type = isUnary ? 'application/proto' : 'application/connect+proto'
  return [...answers, await call('POST', path, type, isUnary ? binary : envelope(binary))]
}

function envelope(message: Uint8Array | string): Buffer {
  const head = Buffer.alloc(5)
  head.writeUInt32BE(Buffer.byteLength(message), 1)
  return Buffer.concat([head, Buffer.from(message)])
}

const NOT_NUMBERS: ReadonlySet<ScalarType> = new Set([ScalarType.STRING, ScalarType.BYTES, ScalarType.BOOL])

/** The way to each field that is a number, also in messages of messages. */
function paths(type: DescMessage): readonly (readonly DescField[])[] {
  return type.fields.flatMap(field => {
    if (field.fieldKind === 'map') return []
    if (field.message !== undefined) return paths(field.message).map(rest => [field, ...rest])
    return field.scalar === undefined || NOT_NUMBERS.has(field.scalar) ? [] : [[field]]
  })
}

const ONE = encodeRecordSet([{ key: null, value: 'one', createTime: 1 }], { codec: 'none' })
const recordSet = Buffer.from(ONE.bytes).toString('base64')
/** What else a call needs so that its numbers are looked at. */
const NEEDED: Readonly<Record<string, () => Json>> = {
  Append: () => ({ partition: 0, recordSet }),
  AppendStream: () => ({
    recordSet,
    payloadCrc: crc32(ONE.bytes),
    count: 1,
  }),
  AppendAll: () => ({ recordSet, others: [{ topic: 'keyed', recordSet }] }),
  Transfer: () => ({ source: made++, number: 1, recordSet }),
  StartFlow: () => ({ id: `f${made++}`, after: [{ group: 'g', done: 1 }], recordSet }),
  EndFlow: () => ({ id: `f${made++}`, cancels: [{ group: 'g' }] }),
  CloseJobs: () => ({ closed: { topic: 'demo', flows: [{ id: 'f' }] } }),
  // The home does not store an old report.
  ReportJobs: () => ({ fromTopic: 'demo', flows: [{ id: 'f', time: 2 ** 52, groups: [{ group: 'g', counts: {} }] }] }),
  AppendToStream: () => ({
    topic: 'keyed',
    stream: 's',
    producerId: `p${made++}`,
    contentType: 'text/plain',
    body: 'YQ==',
    creates: true,
  }),
  CreateStream: () => ({ topic: 'keyed', stream: `s${made++}`, fork: { source: 'source' } }),
  Consume: () => ({ hello: { protocolMin: 1, protocolMax: 1 }, member: 1, joins: [{ partition: 0 }] }),
  CreateGroup: () => ({ group: `g${made++}` }),
  CreateTopic: () => ({ name: `t${made++}` }),
  SettleRecords: () => ({ settlements: [{ receipt: '0-1-0', outcome: 2 }] }),
}
let made = 0

function baseOf({ name, input }: DescMethod): Json {
  const known: Readonly<Record<string, string>> = { topic: 'demo', name: 'demo', group: 'g' }
  const names = input.fields
    .filter(({ localName, scalar }) => scalar === ScalarType.STRING && known[localName] !== undefined)
    .map(({ localName }): [string, string] => [localName, known[localName]!])
  return { ...Object.fromEntries(names), ...NEEDED[name]?.() }
}

function set(message: Json, [field, ...rest]: readonly DescField[], number: (typeof NUMBERS)[number]): Json {
  const { jsonName, fieldKind } = field!
  const given = message[jsonName]
  const before = (fieldKind === 'list' ? (given as readonly Json[] | undefined)?.[0] : given) as Json | undefined
  const value = rest.length === 0 ? number : set(before ?? {}, rest, number)
  return { ...message, [jsonName]: (fieldKind === 'list' ? [value] : value) as Json }
}
