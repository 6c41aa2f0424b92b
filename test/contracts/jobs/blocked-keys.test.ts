// @module-tag slow
/** A blocked key delays only itself, and can be paused, listed, retried and resumed through the SDK and over HTTP. */
import { type Broker, startBroker } from '@millrace/broker'
import { bytes, type Client, connect, type GroupDelivery, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { CONSUMER_LIMITS } from '../../../packages/topics/src/features/groups/tables/consumer-limits.ts'
import { MemoryAccount } from '../../../packages/topics/src/memory/memory-account.ts'
import { addPartitions } from '../keys/add-partitions.ts'

const HOUR_MS = 3_600_000
/** These two have the same CRC-32. */
const [ANN, TWIN] = ['plumless', 'buckeroo']
const LIMITS = { ...CONSUMER_LIMITS }

let broker: Broker
let client: Client
let hooks: Topic<string>
beforeEach(async () => {
  broker = await startBroker({ topics: { hooks: { partitions: 1, keys: true }, growing: { partitions: 1 } } })
  client = connect(broker)
  hooks = client.topic('hooks', { value: text })
})
afterEach(async () => {
  await client.close()
  await broker.close()
  Object.assign(CONSUMER_LIMITS, LIMITS)
})

const append = (...keys: string[]) => hooks.appendMany(keys.map((key, i) => ({ key, value: `${key}${i}` })))
const others = (count: number) => Array.from({ length: count }, (_, i) => `other-${i % 50}`)
const idle = () => broker.idle('hooks', 'g')
const partition = async () => (await client.groups.describe('hooks', 'g')).partitions[0]!

/** @returns the values of the records that the handler has left unsettled, and so are done */
function work(handle: (delivery: GroupDelivery<string>) => unknown = () => undefined, options: object = {}): string[] {
  const done: string[] = []
  hooks.consume({ group: 'g', ...options }).run(
    async (record, delivery) => {
      await handle(delivery)
      if (!delivery.settled) done.push(record.valueBytes === null ? 'tombstone' : record.value)
    },
    { concurrency: 8, onFailure: () => undefined },
  )
  return done
}

// biome-ignore lint/suspicious/noExplicitAny: the tests match parts of the answers
async function http(method: string, path: string, body?: object): Promise<any> {
  const init = { method, ...(body !== undefined && { body: JSON.stringify(body) }) }
  return await (await fetch(`${broker.url}/v1/topics/hooks/groups/g/${path}`, init)).json()
}

describe('with a window of 100 offsets', () => {
  beforeEach(() => void Object.assign(CONSUMER_LIMITS, { offsetsAheadMax: 100 }))

  test('other keys pass one that waits for a retry, and its records then follow in order', async () => {
    let isDown = true
    const done = work(delivery => isDown && delivery.record.key === ANN && delivery.nack({ delayMs: HOUR_MS }))
    await append(ANN, ANN, ...others(400), ANN, ...others(400))
    await idle()
    expect(done).toHaveLength(800)
    expect(await partition()).toMatchObject({ unsettled: 3, deferred: 2, full: false })
    expect(await http('GET', 'keys')).toMatchObject({ keys: [{ key: ANN, reason: 'retry', records: 2, offset: 1 }] })
    isDown = false
    expect(await client.groups.retryNow('hooks', 'g', { key: TWIN })).toBe(0)
    expect(await client.groups.retryNow('hooks', 'g', { key: ANN })).toBe(1)
    await idle()
    expect(done.slice(800)).toEqual([`${ANN}0`, `${ANN}1`, `${ANN}402`])
  })

  test('other keys pass one that waits for its rate', async () => {
    const done = work(undefined, { keyRatePerSecond: 0.001 })
    await append(...Array(400).fill(ANN), 'bob')
    await expect.poll(() => done).toEqual([`${ANN}0`, 'bob400'])
    expect(await http('GET', 'keys')).toMatchObject({ keys: [{ key: ANN, reason: 'rate', records: 399 }] })
  })

  test('other keys pass one that has used up its share of parked records', async () => {
    Object.assign(CONSUMER_LIMITS, { offsetsAheadMax: 4_000 })
    const done = work(delivery => delivery.record.key === ANN && delivery.park('gone'), { passParked: true })
    await append(...Array(20_000).fill(ANN), 'bob')
    // The share is used up after thousands of parkings, each in its own round trip, so the test follows their progress.
    for (let parked = 1_024; parked <= LIMITS.openMax / 2; parked += 1_024)
      await expect.poll(async () => (await partition()).parked).toBeGreaterThanOrEqual(parked)
    await expect.poll(() => done).toEqual(['bob20000'])
    await expect.poll(() => http('GET', 'keys')).toMatchObject({ keys: [{ key: ANN, reason: 'failures' }] })
  })

  test('other records pass a long handler without a key', async () => {
    const gate = Promise.withResolvers<void>()
    const done = work(({ record }) => record.offset === 0 && gate.promise, { order: 'none' })
    await hooks.appendMany(Array(500).fill({ value: 'job' }))
    await expect.poll(() => done.length).toBe(499)
    gate.resolve()
  })

  test('callers of take that never wait get the records behind a paused key', async () => {
    await client.groups.ensure('hooks', 'g')
    await client.groups.pause('hooks', 'g', { key: ANN })
    await append(...Array(300).fill(ANN), 'bob')
    await expect.poll(async () => (await http('POST', 'take')).records).toMatchObject([{ key: 'bob' }])
  })

  test.for(['resume', 'erase', 'memory'])(
    'at the bound of memory the key is named, and the remedy works: %s',
    async remedy => {
      Object.assign(CONSUMER_LIMITS, { deferredAlways: 10 })
      const share = vi
        .spyOn(MemoryAccount.prototype, 'exceedsShare')
        .mockImplementation(kind => kind === 'deferredRecords')
      onTestFinished(() => share.mockRestore())
      await client.groups.ensure('hooks', 'g')
      await client.groups.pause('hooks', 'g', { key: ANN })
      await append(...Array(400).fill(ANN), 'bob')
      const done = work()
      const afterPause = () => broker.advanceTime(10_000).then(partition)
      await expect.poll(afterPause).toMatchObject({ full: true, blockingKey: { key: ANN, reason: 'paused' } })
      const status = await fetch(`${broker.url}/millrace.v1alpha1.ClusterService/NodeStatus`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: '{}',
      })
      expect(await status.text()).toMatch(/KEYS_BLOCK_GROUP.*group g .* hooks\/0.*Unblock or erase/)
      expect(done).toEqual([])
      if (remedy === 'resume') await client.groups.resume('hooks', 'g', { key: ANN })
      else if (remedy === 'erase') await hooks.erase(ANN)
      else share.mockRestore()
      await expect.poll(() => done).toContain('bob400')
    },
  )
})

describe.each(['key', 'none'] as const)('with the order %s', order => {
  test('a handler pauses its key, which resumes with that record; a key with the same hash continues', async () => {
    let isDisabled = true
    const attempts: number[] = []
    const done = work(
      delivery => {
        attempts.push(delivery.attempt)
        return isDisabled && delivery.record.key === ANN && delivery.pauseKey()
      },
      { order, ...(order === 'none' && { keyConcurrency: 1 }) },
    )
    const [first] = await append(ANN, ANN, TWIN, 'bob', ANN, TWIN)
    await idle()
    expect(done.toSorted()).toEqual(['bob3', `${TWIN}2`, `${TWIN}5`])
    expect(await client.groups.find('hooks', 'g', first!)).toEqual({ state: 'ahead', before: 0, paused: true })
    const paused = await client.groups.pausedKeys('hooks', 'g')
    expect(paused).toMatchObject([{ key: ANN, reason: 'paused', records: 3, pausedTime: expect.any(Number) }])
    isDisabled = false
    await client.groups.resume('hooks', 'g', paused[0]!)
    await idle()
    expect(done.slice(3)).toEqual([`${ANN}0`, `${ANN}1`, `${ANN}4`])
    expect(new Set(attempts)).toEqual(new Set([1]))
  })

  test('lists, retries and drops by key compare the whole key', async () => {
    let isFailing = true
    const done = work(delivery => isFailing && delivery.park('no'), { order, passParked: true })
    await append(ANN, TWIN, ANN, 'bob')
    await idle()
    const listed = async (options: object) =>
      (await client.groups.openRecords('hooks', 'g', options)).records.map(({ key, offset }) => `${key} ${offset}`)
    expect(await listed({ key: ANN })).toEqual([`${ANN} 0`, `${ANN} 2`])
    expect(await client.groups.drop('hooks', 'g', { key: TWIN })).toBe(1)
    isFailing = false
    expect(await http('POST', 'retry', { key: ANN })).toMatchObject({ released: 2 })
    await idle()
    expect([done.toSorted(), await listed({})]).toEqual([[`${ANN}0`, `${ANN}2`], ['bob 3']])
  })
})

test('the parked records of a paused key go first when it resumes', async () => {
  let isFailing = true
  const done = work(delivery => isFailing && delivery.park('no'))
  await append(ANN, ANN)
  await idle()
  await client.groups.pause('hooks', 'g', { key: ANN })
  await hooks.append({ key: ANN, value: 'later' })
  isFailing = false
  await client.groups.retry('hooks', 'g', { key: ANN })
  await idle()
  expect(done).toEqual([])
  await client.groups.resume('hooks', 'g', { key: ANN })
  await idle()
  expect(done).toEqual([`${ANN}0`, `${ANN}1`, 'later'])
})

test('pages list each paused key once', async () => {
  await client.groups.ensure('hooks', 'g')
  for (const key of others(25)) await client.groups.pause('hooks', 'g', { key })
  const ids: string[] = []
  for (let next = ''; next !== undefined; ) {
    const page = await http('GET', `keys?reason=paused&max=3&after=${next}`)
    ids.push(...page.keys.map(({ id }: { id: string }) => id))
    next = page.next
  }
  expect(ids).toEqual((await client.groups.pausedKeys('hooks', 'g')).map(({ id }) => id).sort())
  expect(ids).toHaveLength(25)
})

test('an erasure ends the pause, and the tombstone arrives', async () => {
  const done = work()
  await client.groups.ensure('hooks', 'g')
  await client.groups.pause('hooks', 'g', { key: ANN })
  await append(ANN, ANN)
  await idle()
  await hooks.erase(ANN)
  await expect.poll(() => done).toEqual(['tombstone'])
  expect(await client.groups.pausedKeys('hooks', 'g')).toEqual([])
})

test('a paused key also waits in partitions that are added later', async () => {
  const keys = others(8)
  const growing = client.topic('growing', { value: text })
  const done: unknown[] = []
  await client.groups.ensure('growing', 'g')
  for (const key of keys) await client.groups.pause('growing', 'g', { key })
  await addPartitions(client, 'growing', 4)
  await growing.consume({ group: 'g' }).run(({ key }) => void done.push(key)).ready
  await growing.appendMany(keys.map(key => ({ key, value: 'job' })))
  const waiting = async () =>
    (await (await fetch(`${broker.url}/v1/topics/growing/groups/g/keys`)).json()) as { keys: { records: number }[] }
  await expect.poll(async () => (await waiting()).keys.filter(({ records }) => records > 0)).toHaveLength(8)
  expect(done).toEqual([])
  for (const key of keys) await client.groups.resume('growing', 'g', { key })
  await expect.poll(() => done.length).toBe(8)
})

test('a caller of take pauses a key by its receipt, and an operator resumes a binary key', async () => {
  const key = Uint8Array.of(0xff, 0)
  await client.topic('hooks', { key: bytes, value: bytes }).append({ key, value: key })
  const { records } = await http('POST', 'take?waitMs=5000')
  expect(await http('POST', 'settle', { pauseKey: [records[0].receipt] })).toEqual({ settled: 1, lost: [] })
  expect((await http('POST', 'take')).records).toEqual([])
  const named = { key: '/wA=', keyEncoding: 'base64' }
  await expect.poll(() => http('GET', 'keys?reason=paused')).toMatchObject({ keys: [{ ...named, records: 1 }] })
  expect(await http('POST', 'pause', named)).toEqual({ changed: false })
  expect(await http('POST', 'resume', named)).toEqual({ changed: true })
  expect((await http('POST', 'take?waitMs=5000')).records).toMatchObject([{ offset: 0, attempt: 1 }])
})

describe('bad input changes nothing', () => {
  test('a key that is undefined does not select all keys', async () => {
    await client.groups.ensure('hooks', 'g')
    for (const call of ['pause', 'resume', 'retry', 'drop', 'retryNow'] as const)
      await expect(client.groups[call]('hooks', 'g', { key: undefined } as never)).rejects.toThrow(/key: must be text/)
    expect(await http('POST', 'pause', {})).toMatchObject({ error: { message: 'key: is missing' } })
    expect((await client.groups.describe('hooks', 'g')).paused).toBe(false)
  })

  test.for([
    { order: 'partition', key: ANN, reason: /has the order "partition"/ },
    { order: 'key', key: undefined, reason: /has no key/ },
    { order: 'key', key: ANN, reason: /has 0 paused keys/ },
  ] as const)('a refused pauseKey() fails the attempt: $reason', async ({ order, key, reason }) => {
    Object.assign(CONSUMER_LIMITS, { pausedKeysMax: 0 })
    const failures: unknown[] = []
    const onFailure = (error: unknown) => void failures.push(error)
    hooks.consume({ group: 'g', order, attemptsMax: 1 }).run((_, delivery) => void delivery.pauseKey(), { onFailure })
    await hooks.append({ key, value: 'job' })
    await expect
      .poll(partition)
      .toMatchObject({ pausedKeys: 0, parkedRecords: [{ error: expect.stringMatching(reason) }] })
    await expect.poll(() => failures).toMatchObject([{ message: expect.stringMatching(reason) }])
    if (key !== undefined) await expect(client.groups.pause('hooks', 'g', { key })).rejects.toThrow(reason)
  })
})
