// @module-tag turbofan
/**
 * Every method and route answers requests with long lists and large texts, on a node with little memory, and the node serves
 * others meanwhile. The requests are made from the descriptors and the table of routes, so new ones are covered.
 * A normal run sends a fixed sample; `TEST_ALL=1` sends all, and `TURNS=20` reports the 20 longest turns.
 */
import { once } from 'node:events'
import { type ClientHttp2Session, connect } from 'node:http2'
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest'
import { ROUTES } from '../../../packages/broker/src/ports/http/routes/route-table.ts'
import {
  emptyRecords,
  LARGE,
  LARGE_STREAMS,
  type LargeRequest,
  largeRequests,
  METHODS,
} from '../../../packages/broker/src/testing/large-requests.ts'
import { isExhaustive } from '../../../packages/log-store/src/testing/sample.ts'
import { appendOne, createTopic } from '../base/testkit.ts'
import { largeBodies, largeRouteCalls, type RouteCall } from './large-route-calls.ts'
import { startWatchedNode, type WatchedNode } from './watched-node.ts'

/** No error repeats a large request. */
const ERROR_BYTES_MAX = 24_000
const RECORDS = 100
const AT_ONCE = 30
/** A normal run sends one in so many requests. The step is odd, since the two encodings alternate. */
const STEP = 11
const JSON_TYPE = { 'content-type': 'application/json' }

let node: WatchedNode
let session: ClientHttp2Session
let knownFaults = 0

beforeAll(async () => {
  node = await startWatchedNode({ kafka: false })
  session = connect(node.cluster.urls[0]!)
  const post = (path: string, body: object) =>
    node.cluster.fetch(path, { method: 'POST', headers: JSON_TYPE, body: JSON.stringify(body) })
  const plainTopics = [LARGE.topic, 'routes', 'lines']
  for (const topic of plainTopics) await createTopic(node.cluster, topic, 1)
  await post('/v1/topics', { name: LARGE_STREAMS, partitions: 1, keys: true })
  for (const topic of [...plainTopics, LARGE_STREAMS]) await post(`/v1/topics/${topic}/groups`, { group: LARGE.group })
  const value = JSON.stringify({ total: 7, numbers: Array.from({ length: 150_000 }, (_, at) => at) })
  for (let i = 0; i < RECORDS; i++) await appendOne(node.cluster, LARGE.topic, value)
}, 180_000)

afterEach(() => {
  const faults = node.faults.slice(knownFaults)
  knownFaults += faults.length
  expect(faults).toEqual([])
})

afterAll(async () => {
  process.stdout.write(node.report(Number(process.env.TURNS ?? 5)))
  session.destroy()
  await node[Symbol.asyncDispose]()
})

/**
 * Selects at least one request of a list. The lists of all methods begin and end with the same kinds of request, so each
 * sample starts at another position.
 */
function sampleOf<T>(all: readonly T[], shift: number): readonly T[] {
  const first = shift % Math.min(STEP, all.length)
  return isExhaustive() ? all : all.filter((_, at) => at % STEP === first)
}

type Method = (typeof METHODS)[number]

/** @returns the size of the answer, and its error; '' if there is none */
async function call(method: Method, encoding: LargeRequest['encoding'], message: Uint8Array) {
  const isUnary = method.methodKind === 'unary'
  const stream = session.request({
    ':method': 'POST',
    ':path': `/${method.parent.typeName}/${method.name}`,
    'content-type': `application/${isUnary ? '' : 'connect+'}${encoding}`,
  })
  const envelope = Buffer.alloc(isUnary ? 0 : 5)
  if (!isUnary) envelope.writeUInt32BE(message.length, 1)
  stream.end(Buffer.concat([envelope, message]))
  const [headers] = (await once(stream, 'response')) as [Readonly<Record<string, unknown>>]
  let bytes = 0
  let tail: Buffer = Buffer.of()
  stream.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    if (isUnary && headers[':status'] === 200) return
    tail = Buffer.concat([tail, chunk]).subarray(-2 * ERROR_BYTES_MAX)
  })
  await once(stream, 'end')
  if (isUnary) return { bytes, error: headers[':status'] === 200 ? '' : tail.toString() }
  return { bytes, error: /\{"error":\{"code".*$/s.exec(tail.toString())?.[0] ?? '' }
}

function methodNamed(name: string): Method {
  return METHODS.find(method => method.name === name)!
}

const json = (request: object): Uint8Array => Buffer.from(JSON.stringify(request))

it('large records are read and searched', async () => {
  const { topic } = LARGE
  const records = Array.from({ length: RECORDS }, (_, offset) => ({ offset }))
  const read = () => call(methodNamed('GetRecords'), 'json', json({ topic, records }))
  expect((await node.watch('GetRecords, whole values', read, true)).bytes).toBeGreaterThan(RECORDS * 1_000_000)
  const calls: readonly (readonly [string, string, object])[] = [
    ['GetRecords', 'as lines', { records: records.slice(0, 10), asLines: true }],
    ['SearchRecords', 'whole values', { recordsMax: 1_000, valueBytesMax: 4_000_000_000 }],
    ['SearchRecords', 'a long list', { terms: Array(100).fill('numbers = 149999') }],
    ['SearchRecords', 'many words', { terms: Array(100).fill('149999') }],
    ['SearchRecords', 'many ranges', { ranges: Array(200).fill({ end: 50 }) }],
    ['TakeRecords', 'many records', { group: LARGE.group, recordsMax: 1_000 }],
    ['Read', 'decoded records', { format: 'FORMAT_RECORDS', recordsMax: 10, from: { earliest: true } }],
  ]
  for (const [name, what, request] of calls) {
    const send = () => call(methodNamed(name), 'json', json({ topic, ...request }))
    expect((await node.watch(`${name}, ${what}`, send)).error).toBe('')
  }
})

it.each(METHODS)('$parent.name/$name answers large requests', async method => {
  for (const { name, encoding, body, list } of sampleOf(largeRequests(method), METHODS.indexOf(method))) {
    const what = `${method.name}, ${name}, ${encoding}`
    const message = body()
    const { error } = await node.watch(what, () => call(method, encoding, message))
    expect.soft(error.length, what).toBeLessThan(ERROR_BYTES_MAX)
    expect.soft(error, what).not.toMatch(/"code":"(internal|unknown)"/)
    if (list === undefined) continue
    const refusal = new RegExp(`${list.name}: (\\d+ is above the limit of|at most) \\d+`)
    expect.soft(refusal.test(error), `${what}: ${error.slice(0, 300)}`).toBe(list.isAbove)
  }
})

async function expectAnswer({ name, path, ...options }: RouteCall): Promise<number> {
  const response = await node.watch(name, () => node.cluster.fetch(path, options))
  expect.soft(response.status, name).toBeLessThan(500)
  if (!response.ok) expect.soft((await response.text()).length, name).toBeLessThan(ERROR_BYTES_MAX)
  return response.status
}

it('an append over HTTP takes as many lines as a batch may have', async () => {
  for (const { status, ...sent } of largeBodies('lines')) expect.soft(await expectAnswer(sent), sent.name).toBe(status)
})

it('many small requests that become many objects are answered, or told to wait', async () => {
  const post = (path: string, type: string, body: string | Uint8Array) => () =>
    node.cluster.fetch(path, { method: 'POST', headers: { 'content-type': type }, body })
  const append = methodNamed('Append')
  const calls = {
    lines: post('/v1/topics/lines/records', 'text/plain', '\n'.repeat(65_537)),
    records: post(`/${append.parent.typeName}/Append`, 'application/proto', emptyRecords('unknown')),
  }
  for (const [name, send] of Object.entries(calls)) {
    const answers = await node.watch(`${AT_ONCE} calls with ${name}`, () =>
      Promise.all(Array.from({ length: AT_ONCE }, send)),
    )
    for (const { status } of answers) expect([404, 413, 429]).toContain(status)
  }
})

/** What deletes comes last, and the topic after its group. */
const routes = [
  ...ROUTES.filter(({ method }) => method !== 'DELETE'),
  ...ROUTES.filter(({ method }) => method === 'DELETE').reverse(),
]

it.each(routes)('$method $path answers large requests', async route => {
  // A topic without `keys` answers an erasure and a read by key with 501.
  const needsKeys = route.path.endsWith('/erase') || (route.method === 'GET' && /\/(records?|latest)$/.test(route.path))
  const topic = needsKeys ? LARGE_STREAMS : 'routes'
  const names = { topic, group: LARGE.group, id: 'one', stream: 'one' }
  const calls = await largeRouteCalls(node.cluster, route, names)
  for (const sent of sampleOf(calls, routes.indexOf(route))) await expectAnswer(sent)
})
