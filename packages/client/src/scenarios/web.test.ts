import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { type Client, connect, json, type Topic, text, values } from '../web.ts'

let cluster: FakeCluster
let client: Client
let topic: Topic<string>

beforeEach(async () => {
  cluster = await FakeCluster.start({ single: 1 }, { http1: true })
  client = connect(cluster.urls)
  topic = client.topic('single', { value: text })
})
afterEach(async () => {
  vi.unstubAllGlobals()
  await client.close()
  await cluster[Symbol.asyncDispose]()
})

test('a node of an earlier version never gives the records of other keys', async () => {
  await topic.append({ key: 'other', value: 'x' })
  const refusal = { code: 'UNSUPPORTED', message: expect.stringContaining('all nodes have to be upgraded first') }
  await expect(topic.read({ key: 'k', from: 'earliest' }).next()).rejects.toMatchObject(refusal)
  await expect(topic.latest('k')).rejects.toMatchObject(refusal)
})

test('appends by unary calls, idempotent and in order', async () => {
  const results = await Promise.all(['a', 'b', 'c'].map(value => topic.append({ key: 'k', value })))
  expect(results.map(result => result.offset)).toEqual([0, 1, 2])
  expect(await topic.append({ value: 'd', headers: { trace: '1' } })).toMatchObject({ offset: 3 })
  const sequences = cluster.partition('single', 0).entries.map(entry => entry.sequence)
  expect(sequences).toEqual(sequences.map((_, i) => i))
})

test('reads records that the broker has decoded', async () => {
  await topic.appendMany(['a', 'b', 'c'].map(value => ({ key: 'k', value, headers: { trace: value } })))
  await topic.append({ value: 'd' })
  const seen: object[] = []
  for await (const batch of topic.read({ from: { partition: 0, offset: 1 } })) {
    for (const record of batch.records) {
      const { offset, key, value, contentType } = record
      seen.push({ offset, key, value, contentType, trace: record.header('trace') })
    }
  }
  const contentType = 'text/plain; charset=utf-8'
  expect(seen).toEqual([
    { offset: 1, key: 'k', value: 'b', contentType, trace: 'b' },
    { offset: 2, key: 'k', value: 'c', contentType, trace: 'c' },
    { offset: 3, key: null, value: 'd', contentType, trace: undefined },
  ])
})

test('a worker ends at once, and says what works instead', async () => {
  const worker = topic.consume({ group: 'billing' }).run(() => undefined)
  const message = expect.stringContaining('POST /v1/topics/single/groups/billing/take')
  await expect(worker.finished).rejects.toMatchObject({ code: 'UNSUPPORTED', message })
  await worker.stop()
  const deliveries = topic.consume({ group: 'billing' })
  await expect(deliveries.forEach(() => {})).rejects.toMatchObject({ code: 'UNSUPPORTED', message })
  expect(() => client.consume([topic], { group: 'billing' })).toThrow(expect.objectContaining({ code: 'UNSUPPORTED' }))
})

test('observes live', async () => {
  const seen: string[] = []
  const subscription = topic
    .observe({ from: 'earliest' })
    .pipe(values())
    .subscribe(value => seen.push(value))
  await topic.append({ value: 'a' })
  await topic.append({ value: 'b' })
  await expect.poll(() => seen).toEqual(['a', 'b'])
  subscription.unsubscribe()
})

test('a refused append rejects with the reason', async () => {
  const numbers = client.topic('single', { value: json<number>() })
  await numbers.append({ value: 1, expect: { partitionOffset: 0 } })
  await expect(numbers.append({ value: 2, expect: { partitionOffset: 0 } })).rejects.toMatchObject({
    code: 'EXPECTATION_FAILED',
    outcome: 'not_stored',
  })
})

test('the token is sent with each call', async () => {
  const seen = new Set<string | null>()
  cluster.access = ({ authorization }) => void seen.add(authorization)
  const known = connect(cluster.urls, { token: () => 'Bearer millrace_abc\n' })
  await known.topic('single', { value: text }).append({ value: 'a' })
  for await (const _ of known.topic('single', { value: text }).read({ from: 'earliest' }));
  await known.close()
  expect([...seen]).toEqual(['Bearer millrace_abc'])
})

test('works with a fetch that knows the redirect modes follow and manual only, as at the edge', async () => {
  const { fetch } = globalThis
  vi.stubGlobal('fetch', (url: string, init: RequestInit) =>
    init.redirect === 'error' ? Promise.reject(new TypeError('Invalid redirect value')) : fetch(url, init),
  )
  await topic.append({ value: 'a' })
  await using read = topic.read({ from: 'earliest' })
  expect((await read.next()).value?.nextOffset).toBe(1)
})

test.for([307, 0])('a redirect with status %i is not followed, and named', async status => {
  const modes = new Set<unknown>()
  vi.stubGlobal('fetch', async (_: string, init: RequestInit) => {
    modes.add(init.redirect)
    return { status }
  })
  await expect(client.topics.list()).rejects.toThrow('answers with a redirect')
  expect([...modes]).toEqual(['manual'])
})

test('certificates are those of the browser', () => {
  const refused = expect.objectContaining({ code: 'UNSUPPORTED', message: expect.stringContaining('option tls') })
  expect(() => connect('https://127.0.0.1:7070', { tls: { ca: 'ca.pem' } })).toThrow(refused)
})

test('there is no compression', () => {
  expect(() => connect('http://127.0.0.1:7070', { compression: 'zstd' })).toThrow(/compression/)
})

describe('what a browser loads', () => {
  const sources = fileURLToPath(new URL('../../..', import.meta.url))
  const entries: Readonly<Record<string, string>> = {
    '@millrace/credentials/secret-text': join(sources, 'credentials/src/secret-text.ts'),
    '@millrace/credentials/tls-sources': join(sources, 'credentials/src/tls-sources.ts'),
    '@millrace/record': join(sources, 'record/src/index.ts'),
    '@millrace/record/real-timers': join(sources, 'record/src/base/real-timers.ts'),
    '#crc32': join(sources, 'record/src/platform/crc32-portable.ts'),
    '#zstd': join(sources, 'record/src/platform/zstd-portable.ts'),
    '@millrace/proto': join(sources, 'proto/src/index.ts'),
    '@millrace/proto/letter-failure': join(sources, 'proto/src/letter-failure.ts'),
    '@millrace/proto/plain-flow': join(sources, 'proto/src/plain-flow.ts'),
  }

  const AT_RUN_TIME = /^(?:import|export)\s(?!type\s)[^;]*?from\s+["']([^"']+)["']/gms
  const FOR_TYPES = /^(?:import|export)\s[^;]*?from\s+["']([^"']+)["']/gms

  /** Everything that is imported, from our sources on. */
  function imports(file: string, pattern: RegExp, seen: Map<string, string> = new Map()): Map<string, string> {
    const statements = readFileSync(file, 'utf8').matchAll(pattern)
    for (const [, name = ''] of statements) {
      const target = name.startsWith('.') ? join(dirname(file), name) : (entries[name] ?? name)
      if (seen.has(target)) continue
      seen.set(target, file)
      if (target.endsWith('.ts')) imports(target, pattern, seen)
    }
    return seen
  }

  test('has nothing of Node in it', () => {
    const loaded = imports(join(sources, 'client/src/web.ts'), AT_RUN_TIME)
    const outside = [...loaded.keys()].filter(name => !name.endsWith('.ts')).toSorted()
    expect(outside).toEqual([
      '@bufbuild/protobuf',
      '@bufbuild/protobuf/codegenv2',
      '@bufbuild/protobuf/reflect',
      '@bufbuild/protobuf/wkt',
      '@connectrpc/connect',
      '@connectrpc/connect-web',
      'rxjs',
    ])
  })

  test('needs no types of Node', () => {
    const known = [...imports(join(sources, 'client/src/web.ts'), FOR_TYPES)]
    expect(known.length).toBeGreaterThan(50)
    expect(known.filter(([name]) => name.startsWith('node:') || name === '@millrace/credentials')).toEqual([])
  })
})
