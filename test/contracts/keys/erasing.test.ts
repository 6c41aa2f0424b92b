// @module-tag slow
/** Tests the result of `erase`, and erasure by prefix, in the SDK, over HTTP and in the command. */
import { PassThrough, Readable } from 'node:stream'
import { type Broker, startBroker } from '@millrace/broker'
import { bytes, type Client, connect, text } from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { afterAll, beforeAll, describe, expect, expectTypeOf, test, vi } from 'vitest'
import { ERASURE } from '../../../packages/broker/src/features/erasure/feature.ts'
import { runProgram } from '../../../packages/cli/src/program.ts'
import { streamTerminal } from '../../../packages/cli/src/terminal/terminal.ts'
import { ErasureHost } from '../../../packages/topics/src/features/erasure/erasure-host.ts'
import { ConsumerHost } from '../../../packages/topics/src/features/groups/leader/consumer-host.ts'
import { PartitionGroups } from '../../../packages/topics/src/features/groups/leader/partition-groups.ts'

const HOUR_MS = 3_600_000

let broker: Broker
let client: Client

beforeAll(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1 } } })
  client = connect(broker)
})
afterAll(async () => {
  await client.close()
  await broker.close()
})

async function created(name: string, partitions = 3) {
  await client.topics.create(name, { partitions, keys: true })
  return client.topic(name, { value: text })
}

async function post(topic: string, query: string) {
  const response = await fetch(`${broker.url}/v1/topics/${topic}/erase?${query}`, { method: 'POST' })
  return { status: response.status, ...((await response.json()) as { readonly erased?: number }) }
}

async function command(args: readonly string[], input = '') {
  using _ = vi.spyOn(process, 'stdin', 'get').mockReturnValue(Readable.from([input]) as never)
  let output = ''
  const out = new PassThrough().on('data', (chunk: Buffer) => {
    output += chunk
  })
  const terminal = streamTerminal(out as never, out)
  const exitCode = await runProgram(['erase', ...args, '--allow-gaps', '--url', broker.url], terminal)
  await terminal.flush()
  return { exitCode, output }
}

/** The keys of the records that are no tombstones. */
async function keysIn(name: string) {
  const keys = new Set<string | null>()
  for await (const { records } of client.topic(name, { value: text }).read({ from: 'earliest' }))
    for (const { key, isTombstone } of records) if (!isTombstone) keys.add(key)
  return [...keys].sort()
}

/** The key of each record, tombstones included. */
async function recordsOf(name: string) {
  const batches = await Array.fromAsync(client.topic(name, { value: text }).read({ from: 'earliest' }))
  return batches.flatMap(({ records }) => records.map(({ key }) => key)).sort()
}

/** Parks all records of a topic with one partition. */
async function parkAll(name: string, group: string, order: 'key' | 'none') {
  const topic = client.topic(name, { value: text })
  const worker = topic.consume({ group, order, passParked: true }).run((_, delivery) => delivery.park('no such user'))
  const described = async () => (await client.groups.describe(name, group)).partitions[0]!
  await worker.ready
  await expect.poll(async () => (await described()).parked).toBe((await described()).highWatermark)
  await worker.stop()
}

const parkedIn = (name: string, group: string) =>
  Array.fromAsync(client.groups.allOpenRecords(name, group, { state: 'parked' }), ({ offset }) => offset)

/** Stores the tombstones of a prefix, and fails before the jobs are cancelled. */
async function interruptErasure(name: string, prefix: string) {
  const failure = new MillraceError('PERMISSION_DENIED', 'revoked')
  using _ = vi.spyOn(ConsumerHost.prototype, 'cancelAll').mockRejectedValue(failure)
  await expect(client.topic(name, { value: text }).eraseAll({ prefix })).rejects.toMatchObject({ outcome: 'unknown' })
}

/** Lets the node see other requests than were sent, as an earlier version does. */
function changeRequests(name: string, change: (request: object) => object) {
  const row = ERASURE.calls.find(({ method }) => method.name === name) as unknown as {
    run: (context: unknown, request: object, call: unknown) => unknown
  }
  const { run } = row
  return vi.spyOn(row, 'run').mockImplementation((context, request, call) => run(context, change(request), call))
}

const after = { topic: 'jobs', group: 'work', jobs: 1 }

describe('erase', () => {
  test('says whether it has found the key', async () => {
    const people = await created('found')
    expectTypeOf(people.erase).returns.toExtend<Promise<void>>()
    expectTypeOf(people.stream('chat').erase).returns.toExtend<Promise<void>>()
    await people.append({ key: 'ann', value: 'address' })
    await people.schedule({ id: 'later', key: 'bob', value: 'reminder', delayMs: HOUR_MS })
    await people.schedule({ id: 'flow', key: 'cy', value: 'report', after })
    await people.stream('chat').append('hello')
    await people.stream('chat').delete()
    for (const found of [true, false]) {
      for (const key of ['ann', 'bob', 'cy']) expect(await people.erase(key), key).toEqual({ found })
      expect(await people.stream('chat').erase()).toEqual({ found })
    }
    expect(await post('found', 'key=an')).toMatchObject({ status: 202, found: false })
    const { output } = await command(['found', 'anne', '--now', '--wait'])
    expect(output).toContain('"anne" was not found')
    expect(output).not.toContain('no replica has')
  })

  test('does not take the silence of an earlier node for a no', async () => {
    const people = await created('mixed')
    await people.append({ key: 'ann', value: 'address', partition: 1 })
    await people.append({ key: 'bob', value: 'address', partition: 0 })
    const { prepare } = ErasureHost.prototype
    let earlier: ErasureHost | undefined
    using _ = vi.spyOn(ErasureHost.prototype, 'prepare').mockImplementation(async function (
      this: ErasureHost,
      ...args
    ) {
      const prepared = await prepare.apply(this, args)
      // The partition of the first erased key answers like an earlier node.
      if (prepared.isFound) earlier ??= this
      return this === earlier ? { ...prepared, isFound: undefined as never } : prepared
    })
    expect(await people.erase('ann')).toEqual({ found: undefined })
    expect(await people.erase('bob')).toEqual({ found: true })
    expect(await post('mixed', 'key=cy')).not.toHaveProperty('found')
    expect((await command(['mixed', 'cy'])).output).not.toContain('not found')
  })

  test('takes a binary key and the empty key by all three ways', async () => {
    await created('binary')
    const topic = client.topic('binary', { key: bytes, value: text })
    for (const key of [Buffer.of(0xfb, 0xff, 0), Buffer.of()]) {
      const encoded = key.toString('base64')
      const ways = [
        () => topic.erase(key),
        () => post('binary', `key=${encoded}&keyEncoding=base64`),
        async () => JSON.parse((await command(['binary', encoded, '--key-encoding', 'base64', '--json'])).output),
      ]
      for (const erase of ways) {
        await topic.append({ key, value: 'address' })
        expect(await erase()).toMatchObject({ found: true })
        expect((await topic.latest(key))?.isTombstone).toBe(true)
      }
      const status = await fetch(`${broker.url}/v1/topics/binary/erasure?key=${encoded}&keyEncoding=base64`)
      expect(await status.json()).toHaveProperty('erasedAt')
    }
    expect(await post('binary', 'key=a!&keyEncoding=base64')).toMatchObject({ status: 400 })
    expect(await post('binary', 'key=ab&keyEncoding=hex')).toMatchObject({ status: 400 })
    expect(await command(['binary', 'a!', '--key-encoding', 'base64'])).toMatchObject({ exitCode: 2 })
  })

  test('of an unused key removes the copies of results, and keeps the own records of their topic', async () => {
    const [invoices, people] = [await created('invoices'), await created('people')]
    await client.appendAll([
      invoices.record({ key: 'ann', value: 'invoice' }),
      people.record({ key: 'ann', value: 'address' }),
    ])
    const { output } = await command(['people', 'ann', '--now', '--wait'])
    const [, advice] = /may hold copies.*millrace erase (.*)/.exec(output)!
    await command([...advice!.split(' '), '--now', '--wait'])
    expect((await people.erasure('ann')).copies).toEqual([])
    expect((await invoices.latest('ann'))?.value).toBe('invoice')
  })

  test('of a stream does not count its wait against appendTimeoutMs', async () => {
    await created('queued', 1)
    await using impatient = connect(broker, { appendTimeoutMs: 50 })
    const { prepare } = ErasureHost.prototype
    const resumed = Promise.withResolvers<void>()
    using held = vi.spyOn(ErasureHost.prototype, 'prepare').mockImplementation(async function (
      this: ErasureHost,
      ...args
    ) {
      await resumed.promise
      return prepare.apply(this, args)
    })
    const streams = Array.from({ length: 20 }, (_, i) => impatient.topic('queued', { value: text }).stream(`chat-${i}`))
    const erased = Promise.allSettled(streams.map(stream => stream.erase()))
    await expect.poll(() => held.mock.calls.length, { interval: 200 }).toBe(8)
    resumed.resolve()
    expect((await erased).filter(({ status }) => status === 'rejected')).toEqual([])
  })
})

describe('eraseAll', () => {
  test('reaches every kind of key, counts each once, and leaves the others', async () => {
    const topic = await created('all')
    const many = (kind: string) => Array.from({ length: 300 }, (_, i) => `c-4/${kind}-${i}`)
    await topic.appendMany([...many('kept'), 'c-42'].map(key => ({ key, value: 'address', partition: 0 })))
    await topic.append({ key: 'c-4/erased', value: 'address' })
    await topic.erase('c-4/erased', { now: true })
    await expect.poll(() => topic.erasure('c-4/erased')).toMatchObject({ state: 'done' })
    await topic.appendMany([...many('kept'), 'c-4'].map(key => ({ key, value: 'again', partition: 2 })))
    await Promise.all(
      [...many('scheduled'), 'c-5'].map(key => topic.schedule({ id: key, key, value: 'later', delayMs: HOUR_MS })),
    )
    await Promise.all(['c-4/flow', 'c-6'].map(key => topic.schedule({ id: key, key, value: 'report', after })))
    await topic.stream('c-4/deleted').append('secret')
    await topic.stream('c-4/deleted').delete()
    await topic.stream('c-4/expired').create({ ttlMs: 1_000 })
    await topic.stream('c-4/expired').append('secret')
    await broker.advanceTime(60_000)
    const unflushed = topic.stream('c-4/pending').append('secret')

    expect(await topic.eraseAll({ prefix: 'c-4/', now: true })).toBe(604)
    await unflushed
    await expect.poll(() => topic.erasure('c-4/pending')).toMatchObject({ state: 'done' })
    expect(await keysIn('all')).toEqual(['c-4', 'c-42'])
    expect(await Array.fromAsync(topic.schedules.list(), ({ key }) => key)).toEqual(['c-5'])
    expect(await Array.fromAsync(client.flows.list('all', { state: 'waiting' }), ({ id }) => id)).toEqual(['c-6'])
    expect((await topic.latest('c-4/flow'))?.isTombstone).toBe(true)
    expect(await topic.eraseAll({ prefix: 'c-4/' })).toBe(0)
  })

  test('refuses an empty prefix by all three ways, and a topic without keys', async () => {
    const topic = await created('empty')
    for (const input of [{ prefix: '' }, { prefix: new Uint8Array() }, {}, undefined])
      await expect(topic.eraseAll(input as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
    expect(await post('empty', 'prefix=')).toMatchObject({ status: 400 })
    expect(await post('empty', 'prefix=a&key=a')).toMatchObject({ status: 400 })
    expect(await command(['empty', '--prefix', '', '--yes'])).toMatchObject({ exitCode: 2 })
    const refusal = { code: 'UNSUPPORTED', outcome: 'not_stored' }
    await expect(client.topic('jobs', { value: text }).eraseAll({ prefix: 'a' })).rejects.toMatchObject(refusal)
  })

  test.for(['SDK', 'HTTP'])('repeats the steps whose leader was lost, by %s', async way => {
    const topic = await created(`lost-${way}`)
    await topic.appendMany(Array.from({ length: 200 }, (_, i) => ({ key: `c-${i}`, value: 'address' })))
    const lost = new MillraceError('LEADERSHIP_LOST', 'the leader has changed')
    const { store } = ErasureHost.prototype
    using _list = vi.spyOn(ErasureHost.prototype, 'list').mockRejectedValueOnce(lost)
    using _store = vi.spyOn(ErasureHost.prototype, 'store').mockImplementationOnce(async function (
      this: ErasureHost,
      ...args
    ) {
      await store.apply(this, args)
      throw lost
    })
    expect(way === 'SDK' ? await topic.eraseAll({ prefix: 'c-' }) : (await post(topic.name, 'prefix=c-')).erased).toBe(
      200,
    )
  })

  test.for(['SDK', 'HTTP'])('has an unknown outcome when the repeat of a lost step is refused, by %s', async way => {
    const topic = await created(`refused-${way}`, 1)
    await topic.append({ key: 'c-1', value: 'address' })
    const { store } = ErasureHost.prototype
    using _store = vi.spyOn(ErasureHost.prototype, 'store').mockImplementationOnce(async function (
      this: ErasureHost,
      ...args
    ) {
      await store.apply(this, args)
      await fetch(`${broker.url}/v1/topics/${topic.name}`, { method: 'DELETE' })
      throw new MillraceError('LEADERSHIP_LOST', 'the leader has changed')
    })
    const failed =
      way === 'SDK' ? topic.eraseAll({ prefix: 'c-' }).catch(error => ({ error })) : post(topic.name, 'prefix=c-')
    expect(await failed).toMatchObject({ error: { code: 'UNKNOWN_TOPIC', outcome: 'unknown' } })
  })

  test.for(['SDK', 'HTTP'])('says how far it got when a later batch fails, by %s', async way => {
    const topic = await created(`partly-${way}`, 1)
    await topic.appendMany(Array.from({ length: 200 }, (_, i) => ({ key: `c-${i}`, value: 'address' })))
    const { list } = ErasureHost.prototype
    const failing = vi.spyOn(ErasureHost.prototype, 'list').mockImplementation(function (this: ErasureHost, ...args) {
      return this.state.find(Buffer.from('c-0')) === undefined
        ? list.apply(this, args)
        : Promise.reject(new MillraceError('PERMISSION_DENIED', 'revoked'))
    })
    const failed =
      way === 'SDK' ? topic.eraseAll({ prefix: 'c-' }).catch(error => ({ error })) : post(topic.name, 'prefix=c-')
    expect(await failed.finally(() => failing.mockRestore())).toMatchObject({
      error: { code: 'PERMISSION_DENIED', outcome: 'unknown', message: expect.stringContaining('erased so far: 128') },
    })
    expect(await topic.eraseAll({ prefix: 'c-' })).toBe(72)
  })

  test.for(['SDK', 'HTTP', 'command'])('finishes an interrupted call, by %s', async way => {
    const { name } = await created(`repeated-${way}`, 1)
    const topic = client.topic(name, { value: text })
    await topic.appendMany(['c-1/a', 'c-2/a', 'c-1/b'].map(key => ({ key, value: 'address' })))
    await parkAll(name, 'send', 'key')
    await interruptErasure(name, 'c-1/')
    expect(await parkedIn(name, 'send')).toEqual([0, 1, 2])
    if (way === 'SDK') await topic.eraseAll({ prefix: 'c-1/' })
    else if (way === 'HTTP') await post(name, 'prefix=c-1/')
    else await command([name, '--prefix', 'c-1/'])
    expect(await parkedIn(name, 'send')).toEqual([1])
  })

  test.for(['all', 'latest'] as const)('finishes a call whose records are purged, with keep %s', async keep => {
    const { name } = await created(`purged-${keep}`, 1)
    const topic = client.topic(name, { value: text })
    await topic.appendMany(['c-1/a', 'c-2/a', 'c-2/a'].map(key => ({ key, value: 'address' })))
    await parkAll(name, 'send', 'key')
    await interruptErasure(name, 'c-1/')
    await client.topics.alter(name, { keep })
    await command([name, 'unused', '--now', '--wait'])
    const offsets = async () =>
      (await Array.fromAsync(topic.read({ from: 'earliest' }))).flatMap(({ records }) => records.map(one => one.offset))
    await expect.poll(offsets).toEqual(keep === 'all' ? [1, 2, 3, 4] : [2, 3, 4])

    await topic.eraseAll({ prefix: 'c-1/' })
    // The job of the other customer stays parked, even if compaction has removed its record.
    expect(await parkedIn(name, 'send')).toEqual([1, 2])
    // The failure reason of the cancelled job is still in the files.
    expect(await topic.erasure('c-1/a')).toMatchObject({ state: 'pending' })
  })

  test('reads the open jobs of other keys once, and again after a failed or unfinished call', async () => {
    const topic = await created('searched', 1)
    await topic.appendMany(['c-1/a', 'c-2/a', 'c-3/a'].map(key => ({ key, value: 'address' })))
    await parkAll(topic.name, 'send', 'key')
    await topic.appendMany(Array.from({ length: 300 }, (_, i) => ({ key: `d-${i}`, value: 'address' })))
    await topic.appendMany(['e', 'f'].map(key => ({ key, value: 'address' })))
    using stores = vi.spyOn(ErasureHost.prototype, 'store')
    using listings = vi.spyOn(PartitionGroups.prototype, 'openRecords')
    await topic.eraseAll({ prefix: 'd-' })
    // Each of the three batches lists the open jobs for its own keys.
    expect([stores.mock.calls.length, listings.mock.calls.length]).toEqual([3, 4])

    await interruptErasure(topic.name, 'c-1/')
    await topic.eraseAll({ prefix: 'e' })
    expect(await parkedIn(topic.name, 'send')).toEqual([1, 2])

    const resumed = Promise.withResolvers<void>()
    using held = vi.spyOn(ConsumerHost.prototype, 'cancelAll').mockReturnValueOnce(resumed.promise as never)
    const unfinished = topic.eraseAll({ prefix: 'c-2/' })
    await expect.poll(() => held.mock.calls.length).toBe(1)
    await post(topic.name, 'prefix=f')
    const parked = await parkedIn(topic.name, 'send')
    resumed.resolve()
    await unfinished
    expect(parked).toEqual([2])
  })

  test.for(['prepare', 'store'] as const)('does not report waiting records as erased if %s fails', async step => {
    const topic = await created(`waiting-${step}`)
    await topic.schedule({ id: 'later', key: 'c-1/later', value: 'address', delayMs: HOUR_MS })
    await topic.schedule({ id: 'flow', key: 'c-1/flow', value: 'address', after })
    const states = () => Promise.all(['c-1/later', 'c-1/flow'].map(async key => (await topic.erasure(key)).state))
    const failing = vi.spyOn(ErasureHost.prototype, step)
    failing.mockRejectedValue(new MillraceError('PERMISSION_DENIED', 'revoked'))
    await expect(topic.eraseAll({ prefix: 'c-1/' }).finally(() => failing.mockRestore())).rejects.toThrow('revoked')
    await command([topic.name, 'unused', '--now', '--wait'])
    expect(await states()).toEqual(['none', 'none'])

    expect(await topic.eraseAll({ prefix: 'c-1/', now: true })).toBe(2)
    expect(await Array.fromAsync(topic.schedules.list())).toEqual([])
    expect(await Array.fromAsync(client.flows.list(topic.name, { state: 'waiting' }))).toEqual([])
    await topic.schedule({ id: 'new', key: 'c-1/later', value: 'new address', delayMs: HOUR_MS })
    await expect.poll(states).toEqual(['done', 'done'])
    expect(await recordsOf(topic.name)).toEqual(['c-1/flow', 'c-1/later', 'unused'])
  })

  test('stores one tombstone for a key whose scheduled record an earlier node has cancelled', async () => {
    const topic = await created('earlier')
    const keys = ['c-1/a', 'c-1/b', 'c-1/c']
    for (const key of keys) await topic.schedule({ id: key, key, value: 'address', delayMs: HOUR_MS })
    using _ = changeRequests('PrepareErasure', request => ({ ...request, announcedTime: undefined }))
    expect(await topic.eraseAll({ prefix: 'c-1/' })).toBe(3)
    expect(await recordsOf(topic.name)).toEqual(keys)
  })

  test('in the command purges and waits even if it finds no key', async () => {
    const topic = await created('waited')
    await topic.append({ key: 'c-1/a', value: 'address' })
    await topic.eraseAll({ prefix: 'c-1/' })
    expect(await command(['waited', '--prefix', 'c-1/', '--now', '--wait'])).toMatchObject({ exitCode: 0 })
    expect(await topic.erasure('c-1/a')).toMatchObject({ state: 'done' })
  })

  test('in the command never ends early if an earlier node is asked about the purge', async () => {
    const topic = await created('refused')
    await topic.append({ key: 'c-1/a', value: 'address' })
    using _ = changeRequests('DescribeErasure', request => {
      if (!('time' in request)) return request
      throw new MillraceError('INVALID_ARGUMENT', 'the request cannot be decoded: x from JSON: key "time" is unknown')
    })
    const erase = () => command(['refused', '--prefix', 'c-1/', '--yes', '--now', '--wait'])
    expect(await erase()).toMatchObject({ exitCode: 0 })
    expect(await topic.erasure('c-1/a')).toMatchObject({ state: 'done' })
    expect(await erase()).toMatchObject({ exitCode: 1, output: expect.stringContaining('cannot report its end') })
  })

  test('in the command shows the count and some keys, and then asks', async () => {
    const topic = await created('asked')
    const keys = [...Array.from({ length: 20 }, (_, i) => `c-4/${i}`), 'c-42', 'd']
    await topic.appendMany(keys.flatMap(key => [0, 1].map(partition => ({ key, value: 'address', partition }))))
    for (const answer of ['', 'n\n']) {
      const { exitCode, output } = await command(['asked', '--prefix', 'c-4'], answer)
      expect(output).toMatch(/has 21 keys.*"c-4\/0".*….*"c-42".*cannot be undone/s)
      expect(exitCode).toBe(2)
    }
    expect((await topic.latest('c-42'))?.isTombstone).toBe(false)
    expect((await command(['asked', '--prefix', 'c-4/', '--now', '--wait'], 'yes\n')).output).toMatch(
      /erased 20 keys\n$/,
    )
    expect(await keysIn('asked')).toEqual(['c-42', 'd'])
    expect((await command(['asked', '--prefix', 'c', '--yes', '--json'])).output).toMatch(/"erased":1}\n$/)
  })
})
