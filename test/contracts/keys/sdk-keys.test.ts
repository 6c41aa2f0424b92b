/** Keys in both SDKs: the newest record, the history of one key, and conditions. Against a broker in this process. */

import { type Broker, startBroker } from '@millrace/broker'
import * as sdk from '@millrace/client'
import * as web from '@millrace/client/web'
import { firstValueFrom } from 'rxjs'
import { afterAll, afterEach, beforeAll, describe, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

type Texts = sdk.Topic<string | null>
type Received = sdk.ReceivedRecord<string | null>

const value = sdk.nullable(sdk.text)
const REFUSED = { code: 'EXPECTATION_FAILED', outcome: 'not_stored' }

let broker: Broker
let made = 0
beforeAll(async () => {
  broker = await startBroker()
})
afterEach(() => void vi.restoreAllMocks())
afterAll(() => broker.close())

async function newTopic(client: sdk.Client, partitions = 1, keys = true): Promise<Texts> {
  const name = `t${made++}`
  await client.topics.create(name, { partitions, keys })
  return client.topic(name, { value })
}

async function all(topic: Texts, options: Partial<sdk.ReadOptions<string>> = {}): Promise<Received[]> {
  const found: Received[] = []
  for await (const { records } of topic.read({ from: 'earliest', ...options })) found.push(...records)
  return found
}

const valuesOf = async (topic: Texts, options?: Partial<sdk.ReadOptions<string>>) =>
  (await all(topic, options)).map(record => record.value)

/** For each call its offset, or the details of its error. */
const outcomes = (calls: readonly Promise<sdk.Appended | sdk.Appended[]>[]) =>
  Promise.all(
    calls.map(call =>
      call.then(
        result => (Array.isArray(result) ? result.map(({ offset }) => offset) : result.offset),
        ({ code, outcome, details }: sdk.MillraceError) => `${code} ${outcome} ${details.actual}`,
      ),
    ),
  )

/** Returns a key's default partition in a topic with three partitions. */
const ownPartition = (key: string): number => sdk.defaultPartitioner(new TextEncoder().encode(key), 3)
const otherPartition = (key: string): number => (ownPartition(key) + 1) % 3

describe.for([
  ['millrace', sdk],
  ['millrace/web', web],
] as const)('%s', ([, entry]) => {
  let client: sdk.Client
  beforeAll(() => {
    client = entry.connect(broker)
  })
  afterAll(() => client.close())

  test('latest gives the newest record, also a tombstone, and a position behind it', async () => {
    const topic = await newTopic(client)
    expect(await topic.latest('a')).toBeUndefined()
    await topic.appendMany(['a', 'b', 'a', ''].map((key, i) => ({ key, value: `${i}`, headers: { n: `${i}` } })))
    const last = (await topic.latest('a'))!
    expect([last.key, last.value, last.offset, last.header('n')]).toEqual(['a', '2', 2, '2'])
    expect((await topic.latest(''))?.value).toBe('3')
    await topic.append({ key: 'a', value: null })
    expect((await topic.latest('a'))?.isTombstone).toBe(true)
    expect(await valuesOf(topic, { from: last.position })).toEqual(['3', null])
  })

  test('a history has gaps, and goes on behind any of its positions', async () => {
    const topic = await newTopic(client, 3)
    const key = (i: number): string => (i % 4 === 1 ? 'k' : `other-${i}`)
    await topic.appendMany(Array.from({ length: 20 }, (_, i) => ({ key: key(i), value: `${i}` })))
    const history = await all(topic, { key: 'k', batchBytesMax: 1 })
    expect(history.map(record => record.value)).toEqual(['1', '5', '9', '13', '17'])
    expect(await valuesOf(topic, { key: 'k', from: history[2]!.position })).toEqual(['13', '17'])
    expect(await valuesOf(topic, { key: 'k', from: { offset: history[3]!.offset } })).toEqual(['13', '17'])
    expect(await valuesOf(topic, { key: 'k', partitions: [otherPartition('k')] })).toEqual([])
    expect(await valuesOf(topic, { key: 'absent' })).toEqual([])
  })

  test('a history over several partitions ends with the record that latest gives', async () => {
    const topic = await newTopic(client, 3)
    for (let round = 0; round < 6; round++) {
      // At once, so that some have the same timestamp.
      await topic.appendMany([0, 1, 2].map(i => ({ key: 'k', partition: (i + round) % 3, value: `${round}.${i}` })))
      const history = await all(topic, { key: 'k' })
      expect(history).toHaveLength(3 * round + 3)
      expect(history.at(-1)!.value).toBe((await topic.latest('k'))!.value)
    }
  })

  test('an observer of a key catches up although the newest records have other keys, and gets new ones', async () => {
    const topic = await newTopic(client, 3)
    await topic.append({ key: 'k', value: 'old' })
    await topic.appendMany([0, 1, 2].map(partition => ({ key: 'other', partition, value: 'x' })))
    const seen: unknown[] = []
    const source = topic.observe({ key: 'k', from: 'earliest' })
    const subscription = source.pipe(entry.values()).subscribe(each => seen.push(each))
    await source.caughtUp
    expect(seen).toEqual(['old'])
    await topic.appendMany(['other', 'k'].map(key => ({ key, partition: otherPartition('k'), value: `new ${key}` })))
    await expect.poll(() => seen).toEqual(['old', 'new k'])
    subscription.unsubscribe()
  })

  test('of conditions that come at once, each caller hears about its own, and the order is kept', async () => {
    const topic = await newTopic(client)
    await topic.appendMany(['a', 'b', 'a'].map(key => ({ key, value: 'old' })))
    const under = (key: string, keyOffset: number | 'none') => topic.append({ key, value: key, expect: { keyOffset } })
    const two = (key: string) =>
      topic.appendMany(
        [1, 2].map(n => ({ key, value: `${key}${n}` })),
        { expect: { keyOffset: 'none' } },
      )
    const calls = [under('a', 0), two('c'), two('b'), under('d', 'none'), under('d', 'none'), under('a', 2)]
    expect(await outcomes([...calls, topic.append({ value: 'plain' }), under('e', 'none')])).toEqual([
      'EXPECTATION_FAILED not_stored 2',
      [3, 4],
      'EXPECTATION_FAILED not_stored 1',
      5,
      'EXPECTATION_FAILED not_stored 5',
      6,
      7,
      8,
    ])
    expect((await valuesOf(topic)).slice(3)).toEqual(['c1', 'c2', 'd', 'a', 'plain', 'e'])
  })

  test('writers that contend for counters lose no step', async () => {
    const topic = await newTopic(client, 3)
    const raise = async (key: string): Promise<void> => {
      for (;;) {
        const last = await topic.latest(key)
        const append = topic.append({ key, value: `${Number(last?.value ?? 0) + 1}`, expect: { after: last } })
        if (await append.catch(error => void expect(error).toMatchObject(REFUSED))) return
      }
    }
    await Promise.all(Array.from({ length: 15 }, (_, i) => raise(`k${i % 5}`)))
    for (let i = 0; i < 5; i++) expect(await valuesOf(topic, { key: `k${i}` })).toEqual(['1', '2', '3'])
  })
})

test('options that name no type of keys fit a topic with any keys', () => {
  expectTypeOf<sdk.ReadOptions>().toExtend<sdk.ReadOptions<Uint8Array>>()
  expectTypeOf<sdk.ObserveOptions>().toExtend<sdk.ObserveOptions<Uint8Array>>()
})

describe('conditions', () => {
  let client: sdk.Client
  beforeAll(() => {
    client = sdk.connect(broker)
  })
  afterAll(() => client.close())

  test('after takes a result, a record or a delivery, and appends where that lies', async () => {
    const topic = await newTopic(client, 3)
    const partition = otherPartition('k')
    const next = (after: sdk.RecordPlace | sdk.Delivery<unknown>) =>
      topic.append({ key: 'k', value: 'x', expect: { after } })
    const first = await topic.append({ key: 'k', value: 'x', partition })
    expect(await next(first)).toMatchObject({ partition, offset: 1 })
    await expect(next(first)).rejects.toMatchObject({ ...REFUSED, details: { expected: 0, actual: 1 } })
    await next((await topic.latest('k'))!)
    const delivery = await firstValueFrom(topic.observe({ key: 'k', from: { partition, offset: 2 } }))
    expect(await next(delivery)).toMatchObject({ partition, offset: 3 })
  })

  test('after: undefined looks at all partitions, but not for a repeat', async () => {
    const topic = await newTopic(client, 3)
    const partition = otherPartition('k')
    await topic.append({ key: 'k', value: 'elsewhere', partition })
    const refused = topic.append({ key: 'k', value: 'no', expect: { after: undefined } })
    const behind = topic.append({ key: 'k', id: 'first', value: 'own' })
    await expect(refused).rejects.toMatchObject({ ...REFUSED, details: { expected: 'none', actual: 0, partition } })
    await behind
    const repeat = await topic.append({ key: 'k', id: 'first', value: 'own', expect: { after: undefined } })
    expect(repeat).toMatchObject({ partition: ownPartition('k'), offset: 0, duplicate: true })
    expect((await valuesOf(topic)).toSorted()).toEqual(['elsewhere', 'own'])
  })

  test('after: undefined keeps its place in the order, and close waits for it', async () => {
    const { name } = await newTopic(client, 3)
    const own = sdk.connect(broker)
    const topic = own.topic(name, { value })
    const calls = [
      topic.append({ key: 'k', value: 'a', expect: { after: undefined } }),
      topic.append({ key: 'k', value: 'b' }),
    ]
    await own.close()
    expect(await outcomes(calls)).toEqual([0, 1])
  })

  test('a repeat by ids gets its places, and a call that is known in part is refused', async () => {
    const topic = await newTopic(client)
    const call = (...ids: string[]) =>
      topic.appendMany(
        ids.map(id => ({ key: 'k', id, value: id })),
        { expect: { after: undefined } },
      )
    await call('a', 'b')
    expect(await call('a', 'b')).toMatchObject([0, 1].map(offset => ({ offset, duplicate: true })))
    await expect(call('b', 'c')).rejects.toMatchObject({
      ...REFUSED,
      message: expect.stringContaining('neither new nor a retry'),
      details: { partlyKnown: true, notStored: 2 },
    })
  })

  test('batches have at most 64 KiB, but a call under a condition is never cut', async () => {
    const topic = await newTopic(client)
    const records = (key: string, count: number) =>
      Array.from({ length: count }, () => ({ key, value: 'x'.repeat(10_000) }))
    await topic.appendMany(records('a', 12))
    await topic.appendMany(records('b', 20), { expect: { after: undefined } })
    const sizes: number[] = []
    for await (const batch of topic.read({ from: 'earliest', batchBytesMax: 1 })) sizes.push(batch.records.length)
    expect(sizes).toEqual([6, 6, 20])
    await expect(topic.appendMany(records('c', 220), { expect: { after: undefined } })).rejects.toMatchObject({
      code: 'RECORD_TOO_LARGE',
      outcome: 'not_stored',
      message: expect.stringContaining('stored as one batch'),
    })
    expect(await topic.latest('c')).toBeUndefined()
  })

  test('a refusal leaves the others whole, however far apart their times are', async () => {
    const topic = await newTopic(client)
    await topic.append({ key: 'b', value: 'old' })
    const calls = ['a', 'b', 'c'].map((key, i) =>
      topic.append({ key, value: key, createTime: i * 20 * 86_400_000, expect: { keyOffset: 'none' } }),
    )
    expect(await outcomes(calls)).toEqual([1, 'EXPECTATION_FAILED not_stored 0', 2])
  })

  test('wrong input is refused at once, and stores nothing', async () => {
    const [topic, other] = [await newTopic(client), await newTopic(client)]
    for (const each of [topic, other]) await each.append({ key: 'k', value: 'x' })
    const [last, foreign] = [await topic.latest('k'), await other.latest('k')]
    const record = { key: 'k', value: 'y' }
    const none = { expect: { after: undefined } }
    const calls: [string, () => unknown][] = [
      ['another key', () => topic.append({ key: 'j', value: 'y', expect: { after: last } })],
      [`a record of ${other.name}`, () => topic.append({ ...record, expect: { after: foreign } })],
      ['of partition 0, not of 1', () => topic.append({ ...record, partition: 1, expect: { after: last } })],
      ['an offset is keyOffset', () => topic.append({ ...record, expect: { after: 0 as never } })],
      ['after takes a record', () => topic.append({ ...record, expect: { after: null as never } })],
      ['is neither', () => topic.append({ ...record, expect: { keyOffset: undefined as never } })],
      ['must have a key', () => topic.append({ value: 'y', ...none })],
      ['the same key', () => topic.appendMany([record, { key: 'j', value: 'y' }], none)],
      ['one partition', () => topic.appendMany([record, { ...record, partition: 0 }], none)],
      ['value: undefined', () => topic.appendMany([record, { key: 'k' } as never], none)],
      ['in its options', () => topic.appendMany([{ ...record, ...none }])],
      ['option expect', () => topic.schedule({ ...record, delayMs: 0, ...none })],
      ['must not be null', () => topic.read({ key: null as never, from: 'earliest' })],
      ['must not be undefined', () => topic.latest(undefined as never)],
      ['use latest(key)', () => topic.observe({ key: 'k', from: { last: 1 } })],
    ]
    for (const [words, call] of calls) {
      const expected = { code: 'INVALID_ARGUMENT', outcome: 'not_stored', message: expect.stringContaining(words) }
      await expect((async () => await call())(), words).rejects.toMatchObject(expected)
    }
    expect(await valuesOf(topic)).toEqual(['x'])
  })

  test('a topic without keys says how to get them, and a running client notices when it has', async () => {
    const topic = await newTopic(client, 1, false)
    await topic.append({ key: 'k', value: 'a' })
    const append = () => topic.append({ key: 'k', value: 'b', expect: { keyOffset: 0 } })
    const message = expect.stringContaining(`millrace topics alter ${topic.name} --keys`)
    for (const call of [append, () => topic.latest('k'), () => all(topic, { key: 'k' })])
      await expect(call()).rejects.toMatchObject({ code: 'UNSUPPORTED', outcome: 'not_stored', message })
    await using other = sdk.connect(broker)
    await other.topics.alter(topic.name, { keys: true })
    await append()
    expect(await valuesOf(topic, { key: 'k' })).toEqual(['a', 'b'])
  })

  test('a record of a topic that was deleted is no condition for the one that has its name now', async () => {
    const topic = await newTopic(client, 3)
    await topic.append({ key: 'k', value: 'a' })
    const last = await topic.latest('k')
    await using other = sdk.connect(broker)
    await other.topics.delete(topic.name)
    await other.topics.create(topic.name, { partitions: 3, keys: true })
    const append = (after: Received | undefined) => topic.append({ key: 'k', value: 'b', expect: { after } })
    for (const after of [undefined, last])
      await expect(append(after)).rejects.toMatchObject({ code: 'TOPIC_REPLACED', outcome: 'not_stored' })
    expect(await append(undefined)).toMatchObject({ offset: 0 })
  })

  test('what latest says of a topic that was made again is a condition for that one', async () => {
    const topic = await newTopic(client)
    await topic.append({ key: 'k', value: 'a' })
    await using other = sdk.connect(broker)
    await other.topics.delete(topic.name)
    await other.topics.create(topic.name, { partitions: 3, keys: true })
    await other.topic(topic.name, { value }).append({ key: 'k', value: 'b', partition: 2 })
    const after = await topic.latest('k')
    expect(await topic.append({ key: 'k', value: 'c', expect: { after } })).toMatchObject({ partition: 2, offset: 1 })
  })
})

describe('on a way that fails', () => {
  /** Gives the first call of this method to `fault`, which may pass it on. */
  function failOnce(method: string, fault: (send: () => Promise<Response>) => Promise<Response>): void {
    const { fetch: real } = globalThis
    let isDue = true
    vi.spyOn(globalThis, 'fetch').mockImplementation((url, init) => {
      if (!isDue || !String(url).endsWith(`/${method}`)) return real(url, init)
      isDue = false
      // What is under way arrives, also when the client has given it up.
      return fault(() => real(url, { ...init, signal: null }))
    })
  }

  const lost = (): Promise<never> => Promise.reject(new TypeError('the connection is lost'))

  function webClient(options?: sdk.ConnectOptions): sdk.Client {
    const client = web.connect(broker, options)
    onTestFinished(() => client.close())
    return client
  }

  test('an append whose answer is lost is stored once, and not refused by its own record', async () => {
    const topic = await newTopic(webClient())
    failOnce('Append', send => send().then(lost))
    expect(await topic.append({ key: 'k', value: 'a', expect: { after: undefined } })).toMatchObject({ offset: 0 })
    expect(await valuesOf(topic)).toEqual(['a'])
  })

  test.for([['b'], ['a', 'b', 'c']])(
    'a refusal after a lost attempt is certain, also if that arrives late: %j',
    async keys => {
      const topic = await newTopic(webClient())
      await topic.append({ key: 'b', value: 'old' })
      let late: (() => Promise<Response>) | undefined
      failOnce('Append', send => {
        late = send
        return lost()
      })
      const results = await outcomes(keys.map(key => topic.append({ key, value: key, expect: { keyOffset: 'none' } })))
      const refused = 'EXPECTATION_FAILED not_stored 0'
      expect(results).toEqual(keys.length === 1 ? [refused] : [1, refused, 2])
      expect((await late!()).ok).toBe(false)
      await topic.append({ value: 'next' })
      expect(await valuesOf(topic)).toEqual(['old', ...keys.filter(key => key !== 'b'), 'next'])
    },
  )

  test('many look-ups at once share a few calls, and each gets its own answer', async () => {
    const topic = await newTopic(webClient(), 3)
    const calls = vi.spyOn(globalThis, 'fetch')
    const keys = Array.from({ length: 400 }, (_, i) => `k${i}`)
    // No answer has room for all of the large ones.
    const stored = keys.map((key, i) => (i % 2 === 1 ? undefined : key.repeat(i % 50 === 0 ? 30_000 : 1)))
    await Promise.all(
      keys.flatMap((key, i) =>
        i % 2 === 1 ? [] : topic.append({ key, value: stored[i]!, expect: { after: undefined } }),
      ),
    )
    const found = keys.map(key => topic.latest(key))
    await expect(topic.latest('x'.repeat(70_000))).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect((await Promise.all(found)).map(record => record?.value)).toEqual(stored)
    expect(calls.mock.calls.filter(([url]) => String(url).endsWith('/Latest')).length).toBeLessThan(60)
  })

  test('calls whose callers have all given up end, and do not hold up later look-ups', async () => {
    const topic = await newTopic(webClient())
    const signals: AbortSignal[] = []
    const silent = vi.spyOn(globalThis, 'fetch').mockImplementation((_, init) => {
      const signal = init!.signal!
      signals.push(signal)
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))
    })
    const abort = new AbortController()
    const given = Promise.allSettled([...'abcd'].map(key => topic.latest(key, { signal: abort.signal })))
    await vi.waitFor(() => expect(signals).toHaveLength(4))
    silent.mockRestore()
    const later = topic.latest('e')
    abort.abort()
    await given
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true, true])
    expect(await later).toBeUndefined()
  })

  test('latest asks again', async () => {
    const topic = await newTopic(webClient())
    await topic.append({ key: 'k', value: 'a' })
    failOnce('Latest', lost)
    expect((await topic.latest('k'))?.value).toBe('a')
  })

  test('a caller that gives up while the other partitions are asked lets those behind it go on', async () => {
    // From level 17 on, the node asks them.
    const nodes = await startMemoryNodes(2, {}, { knownLevel: () => 16 })
    onTestFinished(async () => void (await Promise.all(nodes.map(one => one.close()))))
    const node = nodes[0]!
    await using client = web.connect(node.url)
    await expect.poll(() => node.topics.featureLevel).toBe(16)
    const topic = await newTopic(client, 3)
    const abort = new AbortController()
    const answered = Promise.withResolvers<void>()
    failOnce('Latest', async send => {
      await new Promise(setImmediate)
      abort.abort()
      await answered.promise
      return await send()
    })
    const first = topic.append({ key: 'k', value: 'a', expect: { after: undefined }, signal: abort.signal })
    expect(await outcomes([first, topic.append({ key: 'k', value: 'b' })])).toEqual([
      'CANCELLED not_stored undefined',
      0,
    ])
    answered.resolve()
  })
})
