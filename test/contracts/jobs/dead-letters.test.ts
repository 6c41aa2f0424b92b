// @module-tag slow
/** Dead letters through the SDK and over HTTP, and where they meet other features. */
import { type Broker, startBroker } from '@millrace/broker'
import { bytes, type Client, connect, json, type NewGroupOptions, nullable, type Topic, text } from '@millrace/client'
import { LIMITS, MillraceError } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ConsumerHost } from '../../../packages/topics/src/features/groups/leader/consumer-host.ts'
import { LetterReader } from '../../../packages/topics/src/features/groups/letters/letter-reader.ts'
import { OutboxSender } from '../../../packages/topics/src/features/results/leader/outbox-sender.ts'
import { ResultsHost } from '../../../packages/topics/src/features/results/leader/results-host.ts'

let broker: Broker
let client: Client
let jobs: Topic<string | null>
beforeEach(async () => {
  const topics = {
    jobs: { partitions: 1, keys: true },
    failed: { partitions: 3, keys: true },
    plain: { partitions: 2 },
  }
  broker = await startBroker({ topics })
  client = connect(broker)
  jobs = client.topic('jobs', { value: nullable(text) })
})
afterEach(async () => {
  vi.restoreAllMocks()
  await client.close()
  await broker.close()
})

const KEEP = { deadLetters: { topic: 'failed' } }
const DROP = { deadLetters: { topic: 'failed', drop: true } }
const partition = async () => (await client.groups.describe('jobs', 'g')).partitions[0]!

/** Fails each record whose value does not begin with `ok`. */
function work(options: NewGroupOptions) {
  return jobs.consume({ group: 'g', attemptsMax: 2, backoffMinMs: 1, ...options }).run(
    ({ value }) => {
      if (!value?.startsWith('ok')) throw new Error(`cannot ${value?.slice(0, 10)}`)
    },
    { logFailures: false },
  )
}

async function recordsOf(name: string) {
  const all = []
  for await (const { records } of client.topic(name, { value: text }).read({ from: 'earliest' })) all.push(...records)
  return all
}

async function letters() {
  await expect.poll(async () => (await partition()).waiting + (await partition()).handedOut).toBe(0)
  await broker.idle('jobs', 'g')
  return await recordsOf('failed')
}

async function parked(count: number) {
  await expect.poll(async () => (await partition()).parked).toBe(count)
}

test('a parked record gets one letter with its contents and the reason, and another when it is parked again', async () => {
  work(KEEP)
  await jobs.append({ key: 'ann', value: 'ok' })
  await jobs.append({ key: 'ann', id: 'pay-1', value: 'pay', headers: { trace: 't1' }, createTime: 5 })
  await parked(1)
  const [letter, ...others] = await letters()
  expect(others).toEqual([])
  expect(letter).toMatchObject({ key: 'ann', value: 'pay', id: undefined, createTime: 5 })
  expect(letter!.header('trace')).toBe('t1')
  const place = { topic: 'jobs', group: 'g', partition: 0, offset: 1 }
  const time = expect.closeTo(Date.now(), -5)
  expect(letter!.failure).toEqual({ ...place, id: 'pay-1', attempts: 2, deaths: 0, error: 'cannot pay', time })
  expect((await client.topic('failed', { value: text }).latest('ann'))?.value).toBe('pay')
  expect(await partition()).toMatchObject({ parked: 1, lettersWaiting: 0 })
  await client.groups.retry('jobs', 'g')
  await expect.poll(async () => (await letters()).length).toBe(2)
})

test('records that were parked before the setting get letters, without a worker', async () => {
  const worker = work({ attemptsMax: 1 })
  await jobs.appendMany(Array.from({ length: 3_000 }, (_, i) => ({ key: `k${i}`, value: `job ${i}`.padEnd(300) })))
  await parked(3_000)
  await worker.stop()
  expect(await client.groups.alter('jobs', 'g', DROP)).toMatchObject(DROP)
  expect(new Set((await letters()).map(({ key }) => key)).size).toBe(3_000)
  expect(await partition()).toMatchObject({ parked: 0, unsettled: 0 })
  expect(await client.groups.find('jobs', 'g', { latestOf: 'k7' })).toEqual({ state: 'done', outcome: 'dropped' })
  expect(await client.groups.alter('jobs', 'g', { attemptsMax: 3 })).toMatchObject(DROP)
  expect(await client.groups.alter('jobs', 'g', { deadLetters: null })).not.toHaveProperty('deadLetters')
})

test('an undecodable value gets a letter, and a tombstone stays parked without one', async () => {
  client
    .topic('jobs', { value: json() })
    .consume({ group: 'g', ...DROP })
    .run((record, delivery) => (record.isTombstone ? delivery.park('gone') : record.value), { logFailures: false })
  await jobs.appendMany([
    { key: 'a', value: null },
    { key: 'b', value: '{' },
  ])
  await expect.poll(async () => (await letters()).map(({ value }) => value)).toEqual(['{'])
  expect(await partition()).toMatchObject({ parked: 1, lettersWaiting: 0 })
})

test('a letter that returns to its source and fails again has only the newest failure', async () => {
  work(DROP)
  await client
    .topic('failed', { value: text })
    .consume({ group: 'again' })
    .run(({ key, value, headers, failure }, delivery) =>
      delivery.ack({ append: failure!.offset === 0 ? [jobs.record({ key, value, headers })] : [] }),
    ).ready
  await jobs.append({ key: 'ann', value: 'pay' })
  await expect.poll(async () => (await letters()).map(({ failure }) => failure?.offset)).toEqual([0, 1])
  expect((await letters())[1]!.headers).toHaveLength(1)
})

test('a record at a size limit gets its letter without any failure', async () => {
  work(DROP)
  const headers = { 'millrace-failure': '{"error":"old"}' }
  await jobs.append({ key: 'a', value: 'x'.repeat(LIMITS.recordBytesMax - 40), headers })
  await expect.poll(async () => (await letters()).length).toBe(1)
  expect((await letters()).map(({ value, failure }) => [value.length, failure])).toEqual([
    [LIMITS.recordBytesMax - 40, undefined],
  ])
})

test('a letter without a key goes to the partition of its job, modulo the count', async () => {
  await client.topics.create('wide', { partitions: 4 })
  const wide = client.topic('wide', { value: text })
  wide.consume({ group: 'g', deadLetters: { topic: 'plain' } }).run((_, delivery) => delivery.park('no'))
  await wide.append({ value: 'three', partition: 3 })
  await expect.poll(() => recordsOf('plain')).toMatchObject([{ partition: 1, value: 'three' }])
})

test('a letter is no job of the flow of its record', async () => {
  await work(DROP).ready
  await jobs.append({ key: 'a', value: 'pay', partOf: { topic: 'plain', id: 'f' } })
  await expect.poll(letters).toMatchObject([{ value: 'pay', partOf: undefined }])
})

test('a wrong target is refused, and changes nothing', async () => {
  await client.groups.ensure('jobs', 'g', KEEP)
  const refusals = { jobs: /own topic/, missing: /does not exist/, plain: /lacks keys/ }
  for (const [topic, why] of Object.entries(refusals)) {
    const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringMatching(why) }
    await expect(client.groups.alter('jobs', 'g', { attemptsMax: 1, deadLetters: { topic } })).rejects.toMatchObject(
      refusal,
    )
    await expect(jobs.consume({ group: 'h', deadLetters: { topic } }).run(() => {}).finished).rejects.toMatchObject(
      refusal,
    )
  }
  for (const deadLetters of ['failed', {}, { topic: 'failed', drop: 1 }, { topic: 'failed', dorp: true }])
    await expect(client.groups.ensure('jobs', 'h', { deadLetters } as never)).rejects.toThrow(/deadLetters/)
  expect(await client.groups.list('jobs')).toMatchObject([{ attemptsMax: 10, ...KEEP }])
})

test('letters wait for a deleted topic, say why, and delay no other key', async () => {
  await work(DROP).ready
  await client.topics.delete('failed')
  await jobs.appendMany(['pay', 'ok'].map(value => ({ key: 'ann', value })))
  await jobs.append({ key: 'bob', value: 'ok' })
  await client.groups.wait('jobs', 'g', { latestOf: 'bob' })
  const lettersReason = expect.stringContaining('topic failed does not exist')
  await expect.poll(partition).toMatchObject({ parked: 1, lettersWaiting: 1, lettersReason })
  // Until its letter drops the job, an operator can still retry it.
  expect(await client.groups.find('jobs', 'g', { partition: 0, offset: 1 })).toMatchObject({ behindParked: 0 })
  await client.topics.create('failed')
  await expect.poll(partition).toMatchObject({ lettersReason: expect.stringContaining('lacks keys') })
  await client.topics.alter('failed', { keys: true })
  await expect.poll(() => recordsOf('failed')).toMatchObject([{ value: 'pay' }])
  await client.groups.wait('jobs', 'g', { latestOf: 'ann' })
  await expect.poll(partition).toMatchObject({ parked: 0, lettersWaiting: 0 })
})

test('an erasure between the read of a record and its proposal prevents the letter', async () => {
  // The erasure has stored its tombstone, and has yet to cancel the parked record.
  vi.spyOn(ConsumerHost.prototype, 'cancelAll').mockResolvedValue()
  const { read } = LetterReader.prototype
  const erased = Promise.withResolvers<void>()
  vi.spyOn(LetterReader.prototype, 'read').mockImplementationOnce(async function (this: LetterReader, ...args) {
    const drafts = await read.apply(this, args)
    await jobs.erase('ann')
    erased.resolve()
    return drafts
  })
  work(KEEP)
  await jobs.append({ key: 'ann', value: 'secret' })
  await erased.promise
  await jobs.append({ key: 'bob', value: 'pay' })
  await expect.poll(async () => (await letters()).map(({ key }) => key)).toEqual(['bob'])
})

test('an erasure is pending until an older letter has arrived, and names its topic', { timeout: 30_000 }, async () => {
  const stopped = vi.spyOn(OutboxSender.prototype, 'work').mockImplementation(() => undefined)
  work(DROP)
  await jobs.append({ key: 'ann', value: 'secret' })
  await expect.poll(partition).toMatchObject({ unsettled: 0, lettersWaiting: 1 })
  await jobs.erase('ann', { now: true })
  const pending = [{ reason: 'a dead letter has not reached failed yet' }]
  await expect.poll(() => jobs.erasure('ann'), { timeout: 10_000 }).toMatchObject({ pending, deadLetters: ['failed'] })
  // An urgent purge that nothing holds begins within half a second.
  await new Promise(resolve => setTimeout(resolve, 1_500))
  expect(await jobs.erasure('ann')).toMatchObject({ pending })
  stopped.mockRestore()
  await jobs.append({ key: 'bob', value: 'pay' })
  await expect.poll(() => jobs.erasure('ann'), { timeout: 10_000 }).toMatchObject({ state: 'done' })
  expect(await client.topic('failed', { value: bytes }).erasure('ann')).not.toHaveProperty('deadLetters')
})

test('letters for a stalled topic with many partitions leave the outbox to results', async () => {
  await client.topics.create('wide', { partitions: 48, keys: true })
  const { receive } = ResultsHost.prototype
  vi.spyOn(ResultsHost.prototype, 'receive').mockImplementation(function (this: ResultsHost, request) {
    return request.topic === 'wide'
      ? Promise.reject(new MillraceError('NO_LEADER', 'stalled'))
      : receive.call(this, request)
  })
  const plain = client.topic('plain', { value: text })
  jobs
    .consume({ group: 'g', deadLetters: { topic: 'wide', drop: true } })
    .run(({ key }, delivery) =>
      key === 'good' ? delivery.ack({ append: [plain.record({ value: 'result' })] }) : delivery.park('no'),
    )
  for (let i = 0; i < 60; i++) await jobs.append({ key: `k${i}`, value: 'x'.repeat(900_000) })
  await expect.poll(partition).toMatchObject({ lettersWaiting: 60, parked: 50 })
  await client.groups.wait('jobs', 'g', await jobs.append({ key: 'good', value: 'job' }), { timeoutMs: 10_000 })
})

test('HTTP sets, shows and removes the target, and says which attempt is the last', async () => {
  const http = async (method: string, path: string, body?: object) =>
    await (await fetch(`${broker.url}/v1/topics/jobs/groups${path}`, { method, body: JSON.stringify(body) })).json()
  expect(await http('POST', '', { group: 'g', attemptsMax: 1, ...DROP })).toMatchObject(DROP)
  await jobs.append({ key: 'ann', value: 'pay' })
  const { records } = (await http('POST', '/g/take?waitMs=5000')) as { records: [{ receipt: string }] }
  expect(records).toMatchObject([{ isLastAttempt: true }])
  await http('POST', '/g/settle', { nack: [records[0].receipt] })
  expect(await letters()).toMatchObject([{ value: 'pay' }])
  for (const deadLetters of ['failed', { drop: true }, { topic: '' }, { topic: 'jobs' }])
    expect(await http('PATCH', '/g', { deadLetters })).toMatchObject({ error: { message: /^deadLetters/ } })
  expect(await http('PATCH', '/g', { paused: true })).toMatchObject(DROP)
  expect(await http('PATCH', '/g', { deadLetters: null })).not.toHaveProperty('deadLetters')
})

test('a worker turns letters on in a group that has none', async () => {
  await client.groups.ensure('jobs', 'g', { attemptsMax: 2, backoffMinMs: 1 })
  work(DROP)
  await expect
    .poll(() => client.groups.describe('jobs', 'g'))
    .toMatchObject({ deadLetters: { topic: 'failed', drop: true } })
})
