// @module-tag slow
/** `groups.wait`, and jobs that are named by their key. */
import { type Broker, startBroker } from '@millrace/broker'
import { type Client, connect, nullable, type Topic, text } from '@millrace/client'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'

let broker: Broker
let client: Client
let jobs: Topic<string | null>
beforeEach(async () => {
  broker = await startBroker({ topics: { jobs: { partitions: 1, keys: true }, answers: { keys: true }, plain: {} } })
  client = connect(broker)
  jobs = client.topic('jobs', { value: nullable(text) })
})
afterEach(async () => {
  await client.close()
  await broker.close()
})

const ANN = { latestOf: 'ann' }
const FIRST = { partition: 0, offset: 0 }
const append = (value: string | null = 'job') => jobs.append({ key: 'ann', value })
const endOf = (waiting: Promise<void>) =>
  waiting.then(
    () => 'done',
    ({ code, details: { state, outcome, error } }) => [code, state, outcome ?? error],
  )

async function park(): Promise<void> {
  await using _worker = jobs.consume({ group: 'g' }).run((_, delivery) => delivery.park('no card'))
  await broker.idle('jobs', 'g')
}

describe.each(['before', 'after'])('a wait that begins %s the end', when => {
  test.each<[string, () => Promise<unknown>, unknown]>([
    ['done', () => jobs.consume({ group: 'g' }).run(() => {}).ready, 'done'],
    ['parked', park, ['JOB_NOT_DONE', 'parked', 'no card']],
    ['cancelled', () => client.groups.cancel('jobs', 'g', ANN), ['JOB_NOT_DONE', 'done', 'cancelled']],
    ['skipped', () => client.groups.seek('jobs', 'g', 'latest'), ['JOB_NOT_DONE', 'done', 'cancelled']],
    ['erased', () => jobs.erase('ann'), ['JOB_NOT_DONE', 'done', 'cancelled']],
    ['trimmed', () => trim(), ['JOB_NOT_DONE', 'removed', 'removed']],
  ])('reports a job that is %s', async (_, end, expected) => {
    await client.groups.ensure('jobs', 'g')
    await append()
    const early = when === 'before' && endOf(client.groups.wait('jobs', 'g', FIRST))
    await end()
    expect(await (early || endOf(client.groups.wait('jobs', 'g', FIRST)))).toEqual(expected)
  })
})

async function trim(): Promise<void> {
  const url = `${broker.url}/v1/topics/jobs/records?partition=0&before=1&force=true`
  expect((await fetch(url, { method: 'DELETE' })).status).toBe(200)
}

test('a dropped job, and one from before the start of its group, are not done', async () => {
  await append()
  await park()
  await client.groups.drop('jobs', 'g')
  expect(await endOf(client.groups.wait('jobs', 'g', ANN))).toEqual(['JOB_NOT_DONE', 'done', 'dropped'])
  await client.groups.ensure('jobs', 'late', { start: 'latest' })
  expect(await endOf(client.groups.wait('jobs', 'late', ANN))).toEqual(['JOB_NOT_DONE', 'removed', undefined])
})

test('a job that was done before it left the log is done', async () => {
  jobs.consume({ group: 'g' }).run(() => {})
  await client.groups.wait('jobs', 'g', await append())
  await trim()
  await client.groups.wait('jobs', 'g', FIRST)
})

test('a slow job is done although the outcomes around it are forgotten', async () => {
  const slow = Promise.withResolvers<void>()
  jobs
    .consume({ group: 'g', deadLetters: { topic: 'answers', drop: true } })
    .run(({ offset }, delivery) => (offset === 0 ? slow.promise : offset % 2 === 1 && delivery.park('no')), {
      concurrency: 8,
    })
  await jobs.appendMany(Array.from({ length: 2_200 }, (_, i) => ({ key: `k${i}`, value: 'job' })))
  await expect
    .poll(async () => (await client.groups.describe('jobs', 'g')).partitions[0]!.unsettled)
    .toBe(1)
    .finally(slow.resolve)
  expect(await client.groups.find('jobs', 'g', { partition: 0, offset: 2 })).toEqual({ state: 'done' })
  await client.groups.wait('jobs', 'g', FIRST)
})

test('wait resolves when the results are readable', async () => {
  const answers = client.topic('answers', { value: text })
  jobs
    .consume({ group: 'g' })
    .run(({ key, value }, delivery) => delivery.ack({ append: [answers.record({ key, value: `${value}!` })] }))
  for (let i = 0; i < 20; i++) {
    await append(`job ${i}`)
    await client.groups.wait('jobs', 'g', ANN)
    expect((await answers.latest('ann'))?.value).toBe(`job ${i}!`)
  }
})

test('the first look at a job whose handler has returned finds it done', async () => {
  const [started, found] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  jobs.consume({ group: 'g' }).run(async ({ offset }) => {
    if (offset === 0) return
    started.resolve()
    await found.promise
  })
  await jobs.appendMany(['quick', 'slow'].map(value => ({ key: value, value })))
  await started.promise
  // This leaves the settlement time to reach the leader, which would queue it for a second.
  await new Promise(resolve => setTimeout(resolve, 300))
  expect(await client.groups.find('jobs', 'g', FIRST).finally(found.resolve)).toEqual({
    state: 'done',
    outcome: 'done',
  })
})

test('a wait outlasts a missing group, names it at its time limit, and cancels nothing', async () => {
  await append()
  const timedOut = { code: 'WAIT_TIMEOUT', message: expect.stringContaining('has no consumer group g') }
  await expect(client.groups.wait('jobs', 'g', ANN, { timeoutMs: 1_000 })).rejects.toMatchObject(timedOut)
  const waiting = client.groups.wait('jobs', 'g', ANN)
  jobs.consume({ group: 'g' }).run(() => {})
  await waiting
})

test('a signal or the end of the client ends a wait', async () => {
  await append()
  await client.groups.ensure('jobs', 'g')
  const signal = AbortSignal.timeout(50)
  await expect(client.groups.wait('jobs', 'g', ANN, { signal })).rejects.toMatchObject({ code: 'CANCELLED' })
  const closed = expect(client.groups.wait('jobs', 'g', ANN)).rejects.toMatchObject({ code: 'SHUTTING_DOWN' })
  await client.close()
  await closed
})

test('a record of a later topic with the same name is not taken for the job', async () => {
  await append()
  await client.groups.ensure('jobs', 'g')
  const states = client.groups.follow('jobs', 'g', ANN)
  expect((await states.next()).value).toMatchObject({ state: 'ahead' })
  await client.topics.delete('jobs')
  await client.topics.create('jobs', { partitions: 1 })
  await using other = connect(broker)
  await other.topic('jobs', { value: text }).append({ value: 'another' })
  await client.groups.ensure('jobs', 'g')
  await expect(states.next()).rejects.toMatchObject({ code: 'TOPIC_REPLACED' })
})

test('a job is not done because a later record with its position is', async () => {
  const lost = await append()
  await client.topics.delete('jobs')
  await client.topics.create('jobs', { partitions: 1, keys: true })
  await broker.advanceTime(1_000)
  const later = await client.topic('jobs', { value: text }).append({ key: 'bob', value: 'job' })
  await using _worker = client
    .topic('jobs', { value: text })
    .consume({ group: 'g' })
    .run(() => {})
  await client.groups.wait('jobs', 'g', later)
  expect(later.offset).toBe(lost.offset)
  await expect(client.groups.wait('jobs', 'g', lost)).rejects.toMatchObject({ code: 'OFFSET_OUT_OF_RANGE' })
})

test('a job is recognised by what a duplicate and an atomic append return', async () => {
  await jobs.append({ key: 'ann', id: 'a', value: 'job' })
  await broker.advanceTime(1_000)
  const duplicate = await jobs.append({ key: 'ann', id: 'a', value: 'job' })
  const answer = client.topic('answers', { value: text }).record({ key: 'bob', value: 'first' })
  const [, atomic] = await client.appendAll([answer, jobs.record({ key: 'bob', value: 'job' })])
  await using _worker = jobs.consume({ group: 'g' }).run(() => {})
  expect(await Promise.all([duplicate, atomic!].map(job => endOf(client.groups.wait('jobs', 'g', job))))).toEqual([
    'done',
    'done',
  ])
})

test.each<[string, () => Promise<unknown>]>([
  ['is unknown', async () => undefined],
  ['ends with a tombstone', () => append().then(() => append(null))],
  ['is erased', () => append().then(() => jobs.erase('ann'))],
  ['is only scheduled', () => jobs.schedule({ key: 'ann', value: 'job', delayMs: 60_000 })],
])('a key that %s has no job', async (_, prepare) => {
  await client.groups.ensure('jobs', 'g')
  await prepare()
  expect(await client.groups.find('jobs', 'g', ANN)).toBeUndefined()
  expect(await Array.fromAsync(client.groups.follow('jobs', 'g', ANN))).toEqual([])
  expect(await client.groups.cancel('jobs', 'g', ANN)).toBe(false)
  expect(await endOf(client.groups.wait('jobs', 'g', ANN))).toEqual(['JOB_NOT_DONE', 'none', undefined])
  expect(await http('record?latestOf=ann')).toMatchObject({ error: { code: 'UNKNOWN_KEY' } })
  expect(await http('cancel', ANN)).toEqual({ cancelled: false })
})

test('a wrong name of a job is refused at once', async () => {
  await expect(client.groups.wait('plain', 'g', ANN)).rejects.toMatchObject({ code: 'UNSUPPORTED' })
  await expect(client.groups.wait('missing', 'g', ANN)).rejects.toMatchObject({ code: 'UNKNOWN_TOPIC' })
  for (const job of [{ latestOf: undefined }, { latestOf: 7 }, { ...ANN, offset: 0 }, { key: 'ann' }, 'ann'])
    await expect(client.groups.wait('jobs', 'g', job as never)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  for (const query of ['latestOf=ann&offset=0', 'latestOf=ann&waitMs=61000', 'keyEncoding=base64', 'partition=0'])
    expect(await http(`record?${query}`)).toMatchObject({ error: { code: 'INVALID_ARGUMENT' } })
})

async function http(path: string, body?: object) {
  const init = body && { method: 'POST', body: JSON.stringify(body) }
  return await (await fetch(`${broker.url}/v1/topics/jobs/groups/g/${path}`, init)).json()
}

test('HTTP waits for the newest job of a key, and cancels it', async () => {
  await client.groups.ensure('jobs', 'g')
  await append()
  await append()
  expect(await http('record?latestOf=ann&waitMs=50')).toEqual({ partition: 0, offset: 1, state: 'ahead', before: 1 })
  const waiting = http('record?partition=0&offset=0&waitMs=60000')
  expect(await http('cancel', { latestOf: 'YW5u', keyEncoding: 'base64' })).toEqual({
    partition: 0,
    offset: 1,
    cancelled: true,
  })
  jobs.consume({ group: 'g' }).run(() => {})
  expect(await waiting).toEqual({ ...FIRST, state: 'done', outcome: 'done' })
})
