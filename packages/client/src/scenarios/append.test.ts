import { getEventListeners } from 'node:events'
import { keyHash, MillraceError, partitionOf } from '@millrace/record'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { AppendManyError, bytes, type Client, type ClientOptions, connect, json, type Topic, text } from '../index.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'

let cluster: FakeCluster
let clients: Client[] = []

beforeEach(async () => {
  cluster = await FakeCluster.start({ orders: 3, single: 1 })
})
afterEach(async () => {
  await Promise.all(clients.map(client => client.close()))
  clients = []
  await cluster[Symbol.asyncDispose]()
})

function open(options: ClientOptions = {}): Client {
  const client = connect(cluster.urls, { closeTimeoutMs: 50, ...options })
  clients.push(client)
  return client
}

function single(options: ClientOptions = {}): Topic<string> {
  return open(options).topic('single', { value: text })
}

/** All values of a topic, in order per partition. */
async function stored(topic: string): Promise<string[]> {
  const values: string[] = []
  for await (const batch of open().topic(topic, { value: text }).read({ from: 'earliest' })) {
    values.push(...batch.records.map(record => record.value))
  }
  return values
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i))

test('an append says where it was stored', async () => {
  const orders = open().topic('orders', { value: json<{ n: number }>() })
  const first = await orders.append({ key: 'c-42', value: { n: 1 } })
  expect(first).toEqual({ partition: 0, offset: 0, timestamp: expect.any(Number) })
  expect(await orders.append({ key: 'c-42', value: { n: 2 } })).toMatchObject({ partition: 0, offset: 1 })
})

test('key, headers, content type and time arrive as they were given', async () => {
  const topic = open().topic('single', { value: bytes, key: bytes })
  const key = new Uint8Array([1, 2])
  await topic.append({ key, value: new Uint8Array([3]), headers: { trace: 'abc' }, contentType: 'x/y', createTime: 7 })
  for await (const batch of topic.read({ from: 'earliest' })) {
    const record = batch.records.at(0)!
    expect([...record.key!]).toEqual([1, 2])
    expect([...record.value]).toEqual([3])
    expect(record.header('trace')).toBe('abc')
    expect(record).toMatchObject({ contentType: 'x/y', createTime: 7, topic: 'single', partition: 0, offset: 0 })
  }
})

test('a caller may use its Buffers and its condition again at once', async () => {
  const topic = open().topic('single', { value: bytes, key: bytes })
  const [key, value, hop] = [Buffer.from('key'), Buffer.from('value'), Buffer.from('hop')]
  const expected = { partitionOffset: 0 }
  // Where the topic lies is not known yet: the record waits as it was given.
  const appended = topic.append({ key, value, headers: [{ name: 'hop', value: hop }], expect: expected })
  for (const given of [key, value, hop]) given.fill(0)
  expected.partitionOffset = 7
  await appended
  for await (const batch of topic.read({ from: 'earliest' })) {
    const record = batch.records.at(0)!
    const arrived = [record.key!, record.value].map(stored => String(Buffer.from(stored)))
    expect([...arrived, record.header('hop')]).toEqual(['key', 'value', 'hop'])
  }
})

test('calls in one turn travel together, and the next ones gather until the acknowledgement', async () => {
  const topic = single()
  await topic.append({ value: 'warm' })
  cluster.batchSizes.length = 0
  cluster.ackDelayMs = 500
  const first = Promise.all(numbers(10).map(value => topic.append({ value })))
  await expect.poll(() => cluster.batchSizes).toEqual([10])
  const second: Promise<unknown>[] = []
  for (const value of numbers(5)) {
    second.push(topic.append({ value }))
    await new Promise(resolve => setImmediate(resolve))
  }
  await Promise.all([first, ...second])
  expect(cluster.batchSizes).toEqual([10, 5])
})

test('a full batch does not wait for an acknowledgement', async () => {
  const topic = single({ batchBytesMax: 10_000 })
  await topic.append({ value: 'warm' })
  cluster.batchSizes.length = 0
  const results = await Promise.all(numbers(100).map(() => topic.append({ value: 'x'.repeat(1000) })))
  expect(cluster.batchSizes.length).toBeGreaterThan(8)
  expect(results.map(result => result.offset)).toEqual(numbers(100).map(i => Number(i) + 1))
})

describe('while as many batches as possible are in flight', () => {
  const values = Array.from({ length: 400 }, () => 'x'.repeat(10_000))
  const appendAll = (topic: Topic<string>): Promise<unknown> =>
    Promise.all(values.map(value => topic.append({ value })))

  test('the last one grows, and is stored in order', async () => {
    const topic = single()
    await topic.append({ value: 'warm' })
    cluster.batchSizes.length = 0
    cluster.ackDelayMs = 5
    await appendAll(topic)
    // What came first was sent as soon as it was worth it.
    expect(cluster.batchSizes.slice(0, 5)).toEqual([27, 27, 27, 27, 27])
    expect(Math.max(...cluster.batchSizes)).toBe(104)
    expect(await stored('single')).toEqual(['warm', ...values])
  })

  test('it stays as it is where answers take long: a slow link has to get each through in time', async () => {
    const topic = single({ attemptTimeoutMs: 200 })
    cluster.ackDelayMs = 60
    await topic.append({ value: 'warm' })
    cluster.batchSizes.length = 0
    await appendAll(topic)
    expect(Math.max(...cluster.batchSizes)).toBe(27)
  })
})

test('records without a key fill one batch after the other, over all partitions', async () => {
  const topic = open().topic('orders', { value: text })
  const partitions = new Set<number>()
  for (let i = 0; i < 6; i++) {
    const results = await Promise.all(numbers(4).map(value => topic.append({ value })))
    expect(new Set(results.map(result => result.partition)).size).toBe(1)
    partitions.add(results[0]!.partition)
  }
  expect(partitions.size).toBe(3)
})

test('appendMany: one promise, results in order', async () => {
  const topic = open().topic('orders', { value: text })
  const results = await topic.appendMany(numbers(500).map(value => ({ key: value, value })))
  expect(new Set(results.map(result => `${result.partition}:${result.offset}`)).size).toBe(500)
  expect(await topic.appendMany([])).toEqual([])
})

describe('an appendMany that fails says what became of each record', () => {
  test('where one is refused at once', async () => {
    const topic = open().topic('orders', { value: text })
    await topic.append({ value: 'first', partition: 2 })
    const bad = topic.appendMany([
      { value: 'a', partition: 0 },
      { value: 'b', partition: 9 },
      { value: 'c', partition: 0 },
    ])
    const error = await bad.catch((reason: unknown) => reason)
    expect(error).toBeInstanceOf(AppendManyError)
    expect(error).toMatchObject({
      code: 'UNKNOWN_PARTITION',
      outcome: 'unknown',
      details: { stored: 1, notStored: 2 },
      results: [{ partition: 0, offset: 0 }, { code: 'UNKNOWN_PARTITION' }, { code: 'UNKNOWN_PARTITION' }],
    })
    expect(new MillraceError('INTERNAL', 'x')).not.toBeInstanceOf(AppendManyError)
  })

  test('where a partition refuses', async () => {
    const topic = open().topic('orders', { value: text })
    cluster.fault = ({ partition }) => (partition === 1 ? new MillraceError('UNSUPPORTED', 'not here') : undefined)
    const bad = topic.appendMany([0, 1, 2, 1].map(partition => ({ value: 'x', partition })))
    const refused = { code: 'UNSUPPORTED', outcome: 'not_stored' }
    await expect(bad).rejects.toMatchObject({ results: [{ offset: 0 }, refused, { offset: 0 }, refused] })
  })
})

describe('refused at once, and not stored', () => {
  test.each([
    ['a record that is too large', { value: 'x'.repeat(1_048_577) }, 'RECORD_TOO_LARGE'],
    ['a partition that is not there', { value: 'x', partition: 3 }, 'UNKNOWN_PARTITION'],
    ['an undefined value', { value: undefined as unknown as string }, 'INVALID_ARGUMENT'],
    ['a value of another type', { value: 5 as unknown as string }, 'INVALID_ARGUMENT'],
  ])('%s', async (_, input, code) => {
    await expect(single().append(input)).rejects.toMatchObject({ code, outcome: 'not_stored' })
  })

  test('an unknown topic', async () => {
    const append = open().topic('nowhere', { value: text }).append({ value: 'x' })
    await expect(append).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC', outcome: 'not_stored' })
  })

  test('an invalid name', () => {
    expect(() => open().topic('no/name', { value: text })).toThrow(/letter, digit or _ first/)
  })
})

test('a full buffer refuses at once; writable() waits', async () => {
  const client = open({ bufferBytesMax: 10_000 })
  const topic = client.topic('single', { value: text })
  cluster.ackDelayMs = 50
  const accepted = numbers(9).map(() => topic.append({ value: 'x'.repeat(1000) }))
  await expect(topic.append({ value: 'x'.repeat(1000) })).rejects.toMatchObject({
    code: 'BUFFER_FULL',
    outcome: 'not_stored',
    retryable: true,
  })
  await client.writable()
  await topic.append({ value: 'x'.repeat(1000) })
  await Promise.all(accepted)
  expect((await stored('single')).length).toBe(10)
})

test('an empty buffer takes a call of any size; otherwise all of it is refused', async () => {
  const topic = open({ bufferBytesMax: 10_000 }).topic('orders', { value: text })
  const records = numbers(30).map(value => ({ value: value.padEnd(1000, '.'), partition: Number(value) % 3 }))
  const first = topic.appendMany(records)
  await expect(topic.appendMany(records)).rejects.toMatchObject({
    code: 'BUFFER_FULL',
    outcome: 'not_stored',
    message: expect.stringContaining('flush()'),
  })
  expect(await first).toHaveLength(30)
  expect(await stored('orders')).toHaveLength(30)
})

describe('conditional appends', () => {
  test('by the offset of the partition', async () => {
    const topic = single()
    await topic.append({ value: 'a', expect: { partitionOffset: 0 } })
    await expect(topic.append({ value: 'b', expect: { partitionOffset: 0 } })).rejects.toMatchObject({
      code: 'EXPECTATION_FAILED',
      outcome: 'not_stored',
    })
    await topic.append({ value: 'c' })
    expect(await stored('single')).toEqual(['a', 'c'])
  })

  test('by a key they are not sent to nodes of an earlier version, which would ignore the condition', async () => {
    await expect(single().append({ key: 'k', value: 'a', expect: { keyOffset: 'none' } })).rejects.toMatchObject({
      code: 'UNSUPPORTED',
      outcome: 'not_stored',
      message: expect.stringMatching(/millrace topics alter single --keys.*all nodes have to be upgraded/),
    })
    expect(await stored('single')).toEqual([])
  })
})

describe('a refused batch fails alone', () => {
  test('and those behind it keep their order', async () => {
    const topic = single({ batchBytesMax: 1000 })
    cluster.fault = request =>
      Buffer.from(request.recordSet).includes('poison') ? new MillraceError('UNSUPPORTED', 'not this one') : undefined
    const values = numbers(20).map(value => (value === '7' ? 'poison' : value).padEnd(600, '.'))
    const results = await Promise.allSettled(values.map(value => topic.append({ value })))
    const failed = results.flatMap((result, i) => (result.status === 'rejected' ? [i] : []))
    expect(failed).toEqual([7])
    expect(await stored('single')).toEqual(values.filter((_, i) => i !== 7))
  })
})

describe('retries never duplicate and keep the order', () => {
  test.each(['lose-before-store', 'lose-after-store'] as const)('connections that %s', async fault => {
    const topic = single({ batchBytesMax: 2000 })
    let batches = 0
    cluster.fault = () => (++batches % 7 === 3 ? fault : undefined)
    const values = numbers(300).map(value => value.padEnd(100, '.'))
    await Promise.all(values.map(value => topic.append({ value })))
    expect(await stored('single')).toEqual(values)
  })

  test('a leader that moves while batches are in flight', async () => {
    const topic = single({ batchBytesMax: 2000 })
    const partition = cluster.partition('single', 0)
    const values = numbers(400).map(value => value.padEnd(100, '.'))
    const appends: Promise<unknown>[] = []
    for (const [i, value] of values.entries()) {
      appends.push(topic.append({ value }))
      if (i % 50 === 49) {
        partition.leader = (partition.leader % 3) + 1
        await new Promise(resolve => setTimeout(resolve, 3))
      }
    }
    await Promise.all(appends)
    expect(await stored('single')).toEqual(values)
  })

  test('a leader that is killed, and another one takes over', async () => {
    const topic = single({ batchBytesMax: 2000 })
    const partition = cluster.partition('single', 0)
    const values = numbers(200).map(value => value.padEnd(100, '.'))
    await topic.append({ value: values[0]! })
    const appends = values.slice(1).map(value => topic.append({ value }))
    await cluster.kill(partition.leader)
    partition.leader = 2
    await Promise.all(appends)
    expect(await stored('single')).toEqual(values)
  })

  test('a stream that does not answer', async () => {
    const topic = single({ attemptTimeoutMs: 100 })
    let attempts = 0
    cluster.fault = () => (++attempts === 1 ? 'silence' : undefined)
    expect(await topic.append({ value: 'a' })).toMatchObject({ offset: 0 })
    expect(attempts).toBe(2)
    expect(await stored('single')).toEqual(['a'])
  })

  test('a forgotten producer begins a new epoch automatically', async () => {
    const topic = single()
    await topic.append({ value: 'a' })
    const partition = cluster.partition('single', 0)
    partition.forgottenBefore = partition.entries.length
    await topic.append({ value: 'b' })
    expect(await stored('single')).toEqual(['a', 'b'])
  })

  test('a producer whose first batch was stored, not answered and forgotten: unknown, and no duplicate', async () => {
    const topic = single()
    const partition = cluster.partition('single', 0)
    cluster.fault = ({ producer }) => {
      if (producer?.retry) partition.forgottenBefore = partition.entries.length
      return producer?.retry ? undefined : 'lose-after-store'
    }
    await expect(topic.append({ value: 'a' })).rejects.toMatchObject({ code: 'PRODUCER_UNKNOWN', outcome: 'unknown' })
    cluster.fault = () => undefined
    await topic.append({ value: 'b' })
    expect(await stored('single')).toEqual(['a', 'b'])
  })
})

describe('outcomes', () => {
  test('no answer within appendTimeoutMs: unknown', async () => {
    const topic = single({ appendTimeoutMs: 1_000 })
    await topic.append({ value: 'a' })
    cluster.fault = () => 'silence'
    await expect(topic.append({ value: 'b' })).rejects.toMatchObject({ code: 'APPEND_TIMEOUT', outcome: 'unknown' })
  })

  test('never sent: not stored', async () => {
    const topic = single({ appendTimeoutMs: 200 })
    for (const node of cluster.nodes) await cluster.kill(node.id)
    await expect(topic.append({ value: 'b' })).rejects.toMatchObject({ code: 'UNREACHABLE', outcome: 'not_stored' })
  })

  test('refused each time: not stored, and the error says how', { tags: ['slow'] }, async () => {
    const topic = single({ appendTimeoutMs: 2_000 })
    await topic.append({ value: 'a' })
    cluster.fault = () => new MillraceError('DISK_FULL', 'no room on node 1')
    // If the time ends during an attempt, the outcome is rightly unknown. So the append is made again then.
    await expect
      .poll(() => topic.append({ value: 'b' }).catch(error => error))
      .toMatchObject({
        code: 'APPEND_TIMEOUT',
        outcome: 'not_stored',
        message: expect.stringContaining('no room on node 1'),
        cause: { code: 'DISK_FULL' },
      })
  })

  test('a leader that has gone: not stored, and the error names its address', { tags: ['slow'] }, async () => {
    const topic = single({ appendTimeoutMs: 2_000 })
    await topic.append({ value: 'a' })
    const { url } = cluster.node(1)
    for (const node of cluster.nodes) await cluster.kill(node.id)
    // Sent before the client has noticed.
    await topic.append({ value: 'b' }).catch(() => {})
    await expect(topic.append({ value: 'c' })).rejects.toMatchObject({
      code: 'APPEND_TIMEOUT',
      outcome: 'not_stored',
      message: expect.stringContaining(url),
      cause: { code: 'UNREACHABLE' },
    })
  })

  test('a signal before sending: not stored, and the others of its batch are', async () => {
    const topic = single()
    await topic.append({ value: 'a' })
    cluster.ackDelayMs = 500
    const first = topic.append({ value: 'b' })
    await expect.poll(() => cluster.batchSizes).toEqual([1, 1])
    const abort = new AbortController()
    const gone = topic.append({ value: 'c', signal: abort.signal })
    const kept = topic.append({ value: 'd' })
    abort.abort()
    await expect(gone).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
    expect((await Promise.all([first, kept])).map(result => result.offset)).toEqual([1, 2])
    expect(await stored('single')).toEqual(['a', 'b', 'd'])
  })

  test('a signal after sending: unknown', async () => {
    const topic = single()
    await topic.append({ value: 'a' })
    cluster.ackDelayMs = 500
    const abort = new AbortController()
    const gone = topic.append({ value: 'b', signal: abort.signal })
    await expect.poll(() => cluster.batchSizes).toEqual([1, 1])
    abort.abort()
    await expect(gone).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'unknown' })
  })

  test('a signal cancels appendMany while the client closes', async () => {
    for (const node of cluster.nodes) await cluster.kill(node.id)
    const client = open()
    const abort = new AbortController()
    const gone = client.topic('single', { value: text }).appendMany([{ value: 'a' }], { signal: abort.signal })
    const closed = client.close()
    await expect(client.topic('single', { value: text }).append({ value: 'b' })).rejects.toThrow('the client is closed')
    abort.abort()
    await expect(gone).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
    await closed
  })
})

describe('flush and close', () => {
  test('flush waits for what was appended before', async () => {
    const client = open()
    const topic = client.topic('orders', { value: text })
    let settled = 0
    for (const value of numbers(50)) void topic.append({ key: value, value }).then(() => settled++)
    await topic.flush()
    expect(settled).toBe(50)
    await client.flush()
  })

  test('flush waits for no append that its caller has given up', async () => {
    for (const node of cluster.nodes) await cluster.kill(node.id)
    const client = open()
    const abort = new AbortController()
    const append = client.topic('single', { value: text }).append({ value: 'a', signal: abort.signal })
    const flushed = client.flush()
    abort.abort()
    await expect(append).rejects.toMatchObject({ code: 'CANCELLED', outcome: 'not_stored' })
    await flushed
  })

  test('flush gives up, and the appends go on', async () => {
    const topic = single()
    cluster.ackDelayMs = 100
    const append = topic.append({ value: 'a' })
    await expect(topic.flush({ timeoutMs: 20 })).rejects.toMatchObject({ code: 'APPEND_TIMEOUT', outcome: 'unknown' })
    await append
  })

  test('a closed client has settled everything and refuses more', async () => {
    const client = open()
    const topic = client.topic('single', { value: text })
    await topic.append({ value: 'a' })
    cluster.fault = () => 'silence'
    const append = topic.append({ value: 'b' })
    const settled = expect(append).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'unknown' })
    await client.close()
    await settled
    await expect(topic.append({ value: 'c' })).rejects.toMatchObject({ code: 'SHUTTING_DOWN', outcome: 'not_stored' })
  })
})

// Everything at once, with what the log says at the end as the judge.
test.each([1, 2, 3])('under faults of all kinds: outcomes are true, order per key is kept (run %i)', async run => {
  const topic = open({ batchBytesMax: 3000, attemptTimeoutMs: 150, appendTimeoutMs: 1500 }).topic('orders', {
    value: text,
  })
  let dice = run * 7919
  const roll = (sides: number): number => {
    dice = (dice * 48_271) % 0x7fff_ffff
    return dice % sides
  }
  cluster.fault = () => {
    const fault = roll(60)
    if (fault === 0) return 'lose-before-store'
    if (fault === 1) return 'lose-after-store'
    if (fault === 2) return new MillraceError('THROTTLED', 'slow down')
    if (fault === 3) return new MillraceError('LEADERSHIP_LOST', 'the leader stepped down')
    if (fault === 4) return new MillraceError('UNSUPPORTED', 'never')
    return fault === 5 ? 'silence' : undefined
  }
  const moving = setInterval(() => {
    const partition = cluster.partition('orders', roll(3))
    partition.leader = roll(3) + 1
  }, 20)
  const results = new Map<string, string>()
  const appends: Promise<void>[] = []
  for (let i = 0; i < 600; i++) {
    const value = `${i}`.padEnd(80, '.')
    const append = topic.append({ key: `k${i % 11}`, value })
    appends.push(
      append.then(
        () => void results.set(value, 'stored'),
        (error: MillraceError) => void results.set(value, error.outcome),
      ),
    )
    if (i % 20 === 19) await new Promise(resolve => setTimeout(resolve, 5))
  }
  await Promise.all(appends)
  clearInterval(moving)
  cluster.fault = () => undefined
  const seen = new Map<string, number>()
  const perKey = new Map<string, number>()
  for await (const batch of open().topic('orders', { value: text }).read({ from: 'earliest' })) {
    for (const { key, value } of batch.records) {
      seen.set(value, (seen.get(value) ?? 0) + 1)
      expect(Number.parseInt(value, 10)).toBeGreaterThan(perKey.get(key!) ?? -1)
      perKey.set(key!, Number.parseInt(value, 10))
    }
  }
  for (const [value, result] of results) {
    const count = seen.get(value) ?? 0
    if (result === 'stored') expect(count).toBe(1)
    else expect(count).toBeLessThanOrEqual(result === 'unknown' ? 1 : 0)
  }
  expect([...results.values()].filter(result => result === 'stored').length).toBeGreaterThan(200)
  expect(results.size).toBe(600)
})

describe('where the first node that answers holds no replica', () => {
  beforeEach(() => {
    cluster.strangers.add(1)
    for (const partition of cluster.topics.get('orders')!) partition.leader = 3
  })

  test('replicas are asked who leads, for appends and reads', async () => {
    const orders = open().topic('orders', { value: text })
    const placed = await Promise.all([0, 1, 2].map(partition => orders.append({ partition, value: 'a' })))
    expect(placed.map(({ offset }) => offset)).toEqual([0, 0, 0])
    expect(await stored('orders')).toEqual(['a', 'a', 'a'])
  })

  test('a replica that is down is not asked indefinitely', async () => {
    await cluster.kill(2)
    const orders = open().topic('orders', { value: text })
    expect(await orders.append({ partition: 1, value: 'a' })).toMatchObject({ offset: 0 })
    expect(await orders.append({ partition: 0, value: 'a' })).toMatchObject({ offset: 0 })
  })
})

test('a record that is taken back leaves the others, however far apart their times are', async () => {
  const topic = single()
  await topic.append({ value: 'warm' })
  const dayMs = 86_400_000
  const abort = new AbortController()
  const appended = [0, 20, 40].map(day => {
    const signal = day === 20 ? abort.signal : undefined
    return topic.append({ value: `day ${day}`, createTime: day * dayMs, signal })
  })
  abort.abort()
  const [first, second, third] = await Promise.allSettled(appended)
  expect(second).toMatchObject({ status: 'rejected', reason: { code: 'CANCELLED' } })
  const values = await stored('single')
  for (const [result, value] of [
    [first, 'day 0'],
    [third, 'day 40'],
  ] as const) {
    expect(result).toMatchObject({ status: 'fulfilled', value: { offset: values.indexOf(value) } })
  }
})

test('waiting for room in the buffer leaves no listener behind', async () => {
  const client = open({ bufferBytesMax: 2_000 })
  const topic = client.topic('single', { value: text })
  const { signal } = new AbortController()
  for (let round = 0; round < 3; round++) {
    const append = topic.append({ value: 'x'.repeat(1_500) })
    await client.writable({ signal })
    await append
  }
  expect(getEventListeners(signal, 'abort')).toEqual([])
})

test('a partitioner that throws refuses the record, whether the topic is known or not', async () => {
  const partitioner = (): number => {
    throw new Error('no such region')
  }
  const topic = open().topic('orders', { value: text, partitioner })
  for (let round = 0; round < 2; round++) {
    await expect(topic.append({ key: 'k', value: 'x' })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      outcome: 'not_stored',
      message: expect.stringContaining('no such region'),
    })
  }
})

test('a key goes to its new partition when all that went to the old one is stored', async () => {
  cluster.ackDelayMs = 50
  const topic = single({ topicAgeMaxMs: 5 })
  const key = ['a', 'b', 'c', 'd'].find(name => partitionOf(keyHash(Buffer.from(name)), 2) === 1)!
  const events: string[] = []
  cluster.fault = ({ partition }) => void events.push(`sent to ${partition}`)
  const appends: Promise<unknown>[] = []
  for (let i = 0; !events.includes('stored in 1'); i++) {
    if (i === 10) cluster.addTopic('single', 2)
    appends.push(topic.append({ key, value: 'x' }).then(({ partition }) => events.push(`stored in ${partition}`)))
    await new Promise(resolve => setTimeout(resolve, 5))
  }
  await Promise.all(appends)
  expect(events.indexOf('sent to 1')).toBeGreaterThan(events.lastIndexOf('stored in 0'))
})
