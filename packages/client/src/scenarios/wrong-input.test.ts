// Inputs that no type checker saw: each is refused at the door, by name, and nothing after it suffers.
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { inspect } from 'node:util'
import { MillraceError } from '@millrace/record'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { bytes, type Client, connect, json, processEach, type Topic, text } from '../index.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { ca } from '../testing/test-certificates.ts'

let cluster: FakeCluster
let client: Client

beforeAll(async () => {
  cluster = await FakeCluster.start({ demo: 1 })
  client = connect(cluster.urls)
})
afterAll(async () => {
  await client.close()
  await cluster[Symbol.asyncDispose]()
})

/** As JavaScript has it. */
const untyped = (value: unknown): never => value as never

const loose = (topic: Topic<string>) => topic.append.bind(topic) as (...given: readonly unknown[]) => Promise<unknown>

async function message(run: () => unknown): Promise<string> {
  try {
    await run()
  } catch (error) {
    expect(error).toBeInstanceOf(MillraceError)
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not_stored' })
    return (error as MillraceError).message
  }
  throw new Error('was not refused')
}

test.each([
  [{ constructor: 5 }, 'option constructor of connect() does not exist; there are routing, appendTimeoutMs'],
  [{ appendTimeout: 5 }, 'option appendTimeout of connect() does not exist; there are routing, appendTimeoutMs'],
  [{ appendTimeoutMs: '5s' }, 'option appendTimeoutMs: "5s" is not a number above 0'],
  [{ attemptTimeoutMs: Number.NaN }, 'option attemptTimeoutMs: NaN is not a number above 0'],
  [{ routing: 'all' }, 'option routing: "all" is not one of leader, any'],
  [{ compression: 'gzip' }, 'option compression: "gzip" is not one of none, zstd'],
])('connect with %j', async (options, expected) => {
  expect(await message(() => connect(cluster.urls, untyped(options)))).toContain(expected)
})

const PEM_BODY = 'MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg'.repeat(4)

test.each([
  [{ token: '' }, 'option token: the token is empty'],
  [{ token: ' \n' }, 'option token: the token is empty'],
  [{ token: 'secret secret' }, 'option token: the token contains spaces'],
  [{ token: 'secret\nsecret' }, 'option token: the token contains spaces, line breaks'],
  [{ token: 'sécret' }, 'or other characters that no token has'],
  [{ token: { secret: 1 } }, 'option token: a token is text, not object'],
  [{ tls: 'ca.pem' }, 'option tls must be an object like'],
  [{ tls: { certificate: 'secret' } }, 'option certificate of tls does not exist; there are ca, cert, key'],
  [{ tls: { ca: 5 } }, 'option tls.ca is neither PEM text nor the path of a file'],
  [{ tls: { ca: '/nowhere/ca.pem' } }, 'option tls.ca: there is no such file: cannot read /nowhere/ca.pem'],
  [{ tls: { cert: ca.cert } }, 'option tls.key is missing'],
  [{ tls: { ca: ca.key } }, 'option tls.ca has a PRIVATE KEY'],
  [{ tls: { cert: ca.cert, key: PEM_BODY } }, 'option tls.key: there is no such file, and this is not PEM text'],
])('connect to https:// with %j', async (options, expected) => {
  const text = await message(() => connect('https://127.0.0.1:7070', untyped(options)))
  expect(text).toContain(expected)
  expect(text).not.toMatch(/s[eé]cret|MIGHAgEA/)
})

test('tls without https://', async () => {
  const tls = { ca: ca.cert }
  expect(await message(() => connect('http://n1.example:7070', { tls }))).toBe(
    'option tls: http://n1.example:7070 is not encrypted; use https://n1.example:7070, or leave tls out',
  )
  const dial = () => expect.unreachable()
  expect(await message(() => connect({ urls: ['https://n1.example'], dial }, { tls }))).toContain('made by `dial`')
})

test.each([
  [() => 'secret secret', 'the token contains spaces'],
  [() => JSON.parse('secret'), 'the function that should return it throws SyntaxError'],
  [() => readFileSync('/nowhere/secret'), 'the function that should return it throws Error (ENOENT)'],
  [() => ({ token: 'secret' }), 'a token is text, not object'],
  [async () => ({ token: 'secret' }), 'a token is text, not object'],
  [async () => 'secret secret', 'the token contains spaces'],
])('a function for the token: %s', async (token, expected) => {
  const asking = connect(cluster.urls, { token: untyped(token) })
  for (const call of [() => asking.topics.list(), () => asking.topic('demo', { value: text }).append({ value: 'a' })]) {
    const error = await call().catch((reason: unknown) => reason)
    expect(error).toMatchObject({ code: 'INVALID_ARGUMENT', message: expect.stringContaining(expected) })
    expect(inspect(error, { depth: 20 })).not.toMatch(/: .*secret/)
  }
  await asking.close()
})

test('connect to nothing', async () => {
  expect(await message(() => connect(untyped(undefined)))).toContain('connect needs a URL like')
})

test.each([undefined, {}, { value: 'json' }])('a topic with %j for a codec', async options => {
  expect(await message(() => client.topic('demo', untyped(options)))).toContain('option value needs a codec')
})

test.each([
  [undefined, 'append takes an object'],
  ['x', 'append takes an object'],
  [{ key: 'x' }, 'value: undefined; for a tombstone, pass null and use nullable(codec)'],
  [{ value: 'x', headers: { a: 5 } }, 'headers: the value of a is neither text nor bytes'],
  [{ value: 'x', headers: [{ name: 'a' }] }, 'headers: the value of a is neither text nor bytes'],
  [{ value: 'x', headers: [null] }, 'headers: the value of undefined is neither text nor bytes'],
  [{ value: 'x', headers: new Map([['a', 5]]) }, 'headers: the value of a is neither text nor bytes'],
  [{ value: 'x', headers: new Date(0) }, 'is not an object with names and values'],
  [{ value: 'x', headers: 'a: b' }, 'headers: a: b is not an object with names and values'],
  [{ value: 'x', expect: { offset: 1 } }, 'expect: {"offset":1} is neither'],
  [{ value: 'x', expect: { partitionOffset: -1 } }, 'expect: {"partitionOffset":-1} is neither'],
  [{ value: 'x', expect: { partitionOffset: 1.5 } }, 'is neither'],
  [{ value: 'x', expect: { keyOffset: 'any' } }, 'is neither'],
  [{ value: 'x', expect: {} }, 'expect: {} is neither'],
])('append(%j), and the next append is stored', async (input, expected) => {
  const topic = client.topic('demo', { value: text })
  expect(await message(() => topic.append(untyped(input)))).toContain(expected)
  await topic.append({ value: 'fine' })
})

test.each<[string, (topic: Topic<string>) => unknown, string]>([
  ['append', topic => loose(topic)({ value: 'x' }, { partition: 0 }), 'option partition: append() takes it as'],
  ['appendMany', topic => topic.appendMany([], untyped({ partitions: 0 })), 'option partitions of appendMany()'],
  ['appendMany', topic => topic.appendMany([untyped({ value: 'x', signal: {} })]), 'signal: appendMany() takes one'],
  ['append', topic => topic.append(untyped({ value: 'x', timestamp: 5 })), 'option timestamp of append()'],
  ['schedule', topic => topic.schedule(untyped({ value: 'x', cron: '0 3 * * *', tz: 'UTC' })), 'there are value, key'],
  ['processEach', () => processEach(() => 1, untyped({ by: 'keys' })), 'by: "keys" is none of'],
])('an option that %s does not have there', async (_, call, expected) => {
  expect(await message(() => call(client.topic('demo', { value: text })))).toContain(expected)
})

test.each([
  [text, 'the text codec accepts strings, not number; convert it, or pass { PART: json() } to client.topic()'],
  [bytes, 'the bytes codec accepts Uint8Array, not number; convert it, or pass { PART: json() } to client.topic()'],
  [{ ...text }, "the codec's encode() must return a string or Uint8Array, not number"],
])('a key or value of the wrong type names the remedy (codec %#)', async (codec, expected) => {
  for (const part of ['key', 'value']) {
    const topic = client.topic('demo', { value: text, [part]: codec })
    const refusal = await message(() => topic.append({ value: 'x', [part]: 5 }))
    expect(refusal).toBe(`${part}: ${expected.replace('PART', part)}`)
  }
})

test('null in a stream names the remedy', async () => {
  const validate = () => ({ issues: [{ message: 'expected a string' }] })
  const strict = json<string>({ '~standard': { version: 1, vendor: 'test', validate } })
  const append = (value: typeof text) => client.topic('demo', { value }).stream('s').append(untyped(null))
  expect(await message(() => append(strict))).toContain('make its schema nullable')
  expect(await message(() => append(text))).toContain('null needs json()')
})

test.each(['delayMs', 'at', 'cron', 'everyMs', 'after'])('%s in an append points to topic.schedule', async name => {
  const topic = client.topic('demo', { value: text })
  const plain = { value: 'x' }
  const later = { ...plain, [name]: 0 }
  for (const call of [
    () => topic.append(later),
    () => loose(topic)(plain, { [name]: 0 }),
    () => topic.appendMany([later]),
    () => topic.appendMany([later], { atomic: true }),
    () => topic.appendMany([plain], { [name]: 0 }),
  ])
    expect(await message(call)).toContain(`topic.schedule({ value, ${name} })`)
  const advice = name === 'after' ? 'id: record() with after needs one' : `topic.schedule({ value, ${name} })`
  for (const input of [later, Object.create(later)]) expect(await message(() => topic.record(input))).toContain(advice)
  await topic.append({ ...plain, [name]: undefined })
})

test('a record that was read may be appended, also as a copy, and with its index', async () => {
  const topic = client.topic('demo', { value: text })
  const { value: batch } = await topic.read({ from: await topic.append({ value: 'x' }) }).next()
  const [read] = batch!.records
  const records = [read!, { ...read!, value: 'y' }, { ...read!.toJSON(), value: 'z', headers: {} }]
  await Promise.all(records.map((record, ...others) => loose(topic)(record, ...others)))
  await topic.appendMany(records)
})

test('appendMany of no array', async () => {
  const topic = client.topic('demo', { value: text })
  expect(await message(() => topic.appendMany(untyped('x')))).toContain('takes an array')
})

test.each([
  [undefined, 'from is missing'],
  [{}, 'from is missing'],
  [{ from: 5 }, 'from 5 is invalid'],
  [{ from: {} }, 'from {} is invalid'],
  [{ from: 'begin' }, "neither 'earliest' nor 'latest'"],
])('read(%j)', async (options, expected) => {
  const topic = client.topic('demo', { value: text })
  expect(await message(() => topic.read(untyped(options)))).toContain(expected)
})

test.each([
  [{ partition: 3 }, 'option partition of a topic does not exist; there are partitions,'],
  [{ partitions: 0 }, 'partitions: 0 is no whole number from 1 to 1024'],
  [{ partitions: '3' }, 'partitions: "3" is no whole number from 1 to 1024'],
  [{ retentionMs: 1.5 }, 'retentionMs: 1.5 is no whole number from 0 on'],
])('a topic with %j', async (config, expected) => {
  expect(await message(() => client.topics.ensure('new', untyped(config)))).toContain(expected)
})

test('calls of a client that is closed', async () => {
  const closed = connect(cluster.urls)
  await closed.topics.list()
  await closed.close()
  await expect(closed.topics.list()).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
  await expect(closed.cluster()).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
})

test('the URL of a route for curl', async () => {
  const [url] = cluster.urls
  const lost = connect(`${url}/v1/topics`)
  await expect(lost.topic('demo', { value: text }).append({ value: 'x' })).rejects.toMatchObject({
    code: 'UNSUPPORTED',
    outcome: 'not_stored',
    message: `${url}/v1/topics does not implement this call: the URL of a node has no path, so try ${url}`,
  })
  await lost.close()
})

test('a port that speaks something else', async () => {
  const server = createServer((_request, response) => response.end())
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const lost = connect(`http://127.0.0.1:${port}`)
  await expect(lost.topics.list()).rejects.toMatchObject({
    code: 'UNREACHABLE',
    message: expect.stringContaining(`no broker answers: http://127.0.0.1:${port}`),
  })
  await lost.close()
  server.close()
})
