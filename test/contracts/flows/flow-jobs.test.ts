/** Which jobs belong to a flow: added ones, cancelled ones, inner flows, and none of an earlier flow with its name. */

import { hash, randomBytes } from 'node:crypto'
import { type StartBrokerOptions, startBroker } from '@millrace/broker'
import { connect, text } from '@millrace/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MemoryAccount } from '../../../packages/topics/src/memory/memory-account.ts'
import { addPartitions } from '../keys/add-partitions.ts'

const FLOW = { topic: 'reports', id: 'import' }
const SOON = { timeout: 20_000 }
const DAY_MS = 86_400_000

async function start(options: StartBrokerOptions = {}) {
  const broker = await startBroker({
    ...options,
    topics: { rows: { partitions: 2 }, files: { partitions: 1 }, reports: { partitions: 1 } },
  })
  const client = connect(broker.url, broker.adminToken === undefined ? {} : { token: broker.adminToken })
  onTestFinished(async () => {
    await client.close()
    await broker.close()
  })
  const topic = (name: string) => client.topic(name, { value: text })
  return {
    broker,
    client,
    topic,
    schedule: (jobs: number, group = 'rows') =>
      topic('reports').schedule({ id: FLOW.id, value: '', after: { group, jobs } }),
    append: (values: string[], partOf = FLOW) =>
      topic('rows').appendMany(values.map(value => ({ key: value, value, partOf }))),
    /** Runs the group with the name of the topic until it is idle. */
    work: async (name = 'rows') => {
      const handled: string[] = []
      await using _ = topic(name)
        .consume({ group: name })
        .run(({ value }) => void handled.push(value))
      await broker.idle(name, name, { timeoutMs: SOON.timeout })
      return handled.sort()
    },
  }
}

test.for(['done', 'deleted'])(
  'a flow waits until the jobs that its jobs add in the topic of another group are %s',
  async end => {
    const { broker, client, topic, schedule, append, work } = await start()
    await schedule(1)
    await append(['list'])
    topic('rows')
      .consume({ group: 'rows' })
      .run(({ value }, delivery) =>
        delivery.ack({ append: [topic(value === 'list' ? 'rows' : 'files').record({ value: 'page', partOf: FLOW })] }),
      )
    await broker.idle('rows', 'rows', { timeoutMs: SOON.timeout })
    expect(await client.flows.get(FLOW)).toMatchObject({
      state: 'waiting',
      after: [{ needed: 3, ended: 2, open: [{ topic: 'files' }] }],
    })
    await (end === 'done' ? work('files') : client.topics.delete('files'))
    const counts = end === 'done' ? { done: 3 } : { done: 2, removed: 1 }
    await expect.poll(() => client.flows.get(FLOW), SOON).toMatchObject({ state: 'finished', after: [counts] })
  },
)

test('added jobs do not hide that jobs of the caller are missing', async () => {
  const { broker, client, topic, schedule, append } = await start()
  await schedule(2)
  await append(['list'])
  const page = topic('rows').record({ value: 'page', partOf: FLOW })
  topic('rows')
    .consume({ group: 'rows' })
    .run(({ value }, delivery) => delivery.ack({ append: value === 'list' ? [page] : [] }))
  await broker.idle('rows', 'rows', { timeoutMs: SOON.timeout })
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'waiting', after: [{ needed: 3, ended: 2 }] })
})

test('an inner flow is open while it waits, and until its last record is handled', async () => {
  const { broker, client, topic, schedule, append, work } = await start()
  await append(
    ['a'],
    await topic('files').schedule({ id: 'a', value: 'a', after: { group: 'rows', jobs: 1 }, partOf: FLOW }),
  )
  await work('files')
  await schedule(0, 'files')
  await broker.idle('files', 'files')
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'waiting', after: [{ needed: 1 }] })
  await work('rows')
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'waiting', after: [{ needed: 1 }] })
  await work('files')
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'finished', after: [{ needed: 1, done: 1 }] })
})

test('each condition of a join waits only for the topics of its group', async () => {
  const { client, topic, append, work } = await start()
  await topic('reports').schedule({
    id: FLOW.id,
    value: '',
    after: [
      { group: 'rows', jobs: 2 },
      { group: 'files', jobs: 1 },
    ],
  })
  await append(['a', 'b'])
  await topic('files').append({ value: 'c', partOf: FLOW })
  await work('rows')
  expect((await client.flows.get(FLOW))?.state).toBe('waiting')
  await work('files')
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'finished', after: [{ appended: 2 }, { appended: 1 }] })
})

test('cancelled jobs never run, new ones are refused for a day, and the next flow has only its own', async () => {
  const { broker, client, schedule, append, work } = await start()
  await append(['a', 'b', 'c'])
  await schedule(3)
  await client.flows.cancel(FLOW, { jobs: true })
  await expect(append(['d'])).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', outcome: 'not_stored' })
  await broker.advanceTime(DAY_MS)
  await append(['a2'])
  await schedule(2)
  expect(await work()).toEqual(['a2'])
  await client.groups.seek('rows', 'rows', 'earliest')
  expect(await work()).toEqual(['a2'])
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'waiting', after: [{ appended: 1, ended: 1 }] })
})

test('a partition that is added after a cancel refuses new jobs too', async () => {
  const { broker, client, topic, schedule } = await start()
  await client.groups.ensure('rows', 'rows')
  await schedule(1)
  await client.flows.cancel(FLOW, { jobs: true })
  await addPartitions(client, 'rows', 3)
  await broker.idle('rows', 'rows', { timeoutMs: SOON.timeout })
  await expect(topic('rows').append({ value: 'a', partition: 2, partOf: FLOW })).rejects.toThrow('was cancelled')
})

test.for([0, 1])('a failed job still counts when its group is deleted, beside %i that are done', async done => {
  const { broker, client, topic, work } = await start()
  const after = [{ group: 'scan', jobs: done + 1, onParked: 'count' } as const, { group: 'files', jobs: done + 1 }]
  await topic('reports').schedule({ id: FLOW.id, value: '', after })
  await topic('files').appendMany(['bad', 'good'].slice(0, done + 1).map(value => ({ value, partOf: FLOW })))
  const worker = topic('files')
    .consume({ group: 'scan', attemptsMax: 1 })
    .run(({ value }, delivery) => (value === 'bad' ? delivery.nack() : undefined))
  await broker.idle('files', 'scan', { timeoutMs: SOON.timeout })
  await worker.stop()
  await client.groups.delete('files', 'scan')
  await work('files')
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'finished', after: [{ done, failed: 1 }, {}] })
})

test('the jobs of a deleted topic’s flow neither count for the next one nor are cancelled with it', async () => {
  const { client, schedule, append, work } = await start()
  await append(['a', 'b'])
  await expect.poll(() => client.flows.get(FLOW), SOON).toMatchObject({ after: [{ appended: 2 }] })
  await client.topics.delete('reports')
  await client.topics.create('reports')
  await schedule(1)
  await append(['c'])
  await expect.poll(() => client.flows.get(FLOW), SOON).toMatchObject({ after: [{ appended: 1 }] })
  await client.flows.cancel(FLOW, { jobs: true })
  expect(await work()).toEqual(['a', 'b'])
})

test('the job of a deleted topic’s flow is no repeat in the next flow of that name', async () => {
  const { broker, client, topic, schedule, work } = await start()
  const append = (id: string) => topic('rows').append({ id, value: id, partition: 0, partOf: FLOW })
  await append('a')
  await work()
  await client.topics.delete('reports')
  await client.topics.create('reports')
  await schedule(1)
  await expect(append('a')).rejects.toThrow('outside its flow')
  await append('b')
  await work()
  await broker.idle('rows', 'rows')
  expect(await append('b')).toMatchObject({ duplicate: true })
})

test.for(['expired', 'deleted'])(
  'an inner flow does not belong to the successor of an outer flow that is %s',
  async end => {
    const { broker, client, topic, schedule, work } = await start()
    const inner = (id: string) =>
      topic('files').schedule({ id, value: '', after: { group: 'rows', jobs: 1 }, partOf: FLOW })
    await schedule(1, 'files')
    const old = await inner('old')
    if (end === 'expired') await client.flows.finish(FLOW).then(() => broker.advanceTime(DAY_MS))
    else await client.topics.delete('reports').then(() => client.topics.create('reports'))
    await schedule(1, 'files')
    await inner('new')
    await work('files')
    expect(await client.flows.cancel(FLOW, { jobs: true })).toMatchObject({ after: [{ needed: 1 }] })
    expect((await client.flows.get(old))?.state).toBe('waiting')
  },
)

test('a flow with jobs cannot be a part of itself', async () => {
  const { topic } = await start()
  const flow = { id: FLOW.id, value: '', after: { group: 'rows', jobs: 1 }, partOf: FLOW }
  await expect(topic('reports').schedule(flow)).rejects.toThrow('would wait for itself')
})

test('a cancel leaves the records to other groups while the group of the flow has not started', async () => {
  const { client, schedule, append, work } = await start()
  await client.groups.ensure('rows', 'rows')
  await schedule(2, 'import')
  await append(['a', 'b'])
  await expect.poll(() => client.flows.get(FLOW), SOON).toMatchObject({ after: [{ appended: 2 }] })
  await client.flows.cancel(FLOW, { jobs: true })
  expect(await work()).toEqual(['a', 'b'])
})

test('a cancel passes down to an inner flow outside the topic of its condition', async () => {
  const { client, topic } = await start()
  const after = { topic: 'rows', group: 'rows', jobs: 1 }
  await topic('reports').schedule({ id: FLOW.id, value: '', after })
  const inner = await topic('files').schedule({ id: 'a', value: '', after, partOf: FLOW })
  await client.flows.cancel(FLOW, { jobs: true })
  expect((await client.flows.get(inner))?.state).toBe('cancelled')
})

test('a group that starts behind a job does not end it for another group', async () => {
  const { broker, client, topic, schedule, append, work } = await start()
  await client.groups.ensure('files', 'files')
  await topic('files').append({ value: 'page', partOf: FLOW })
  await append(['list'])
  await topic('files')
    .consume({ group: 'debug', start: 'latest' })
    .run(() => undefined).ready
  await broker.idle('files', 'debug')
  await schedule(1)
  await work()
  expect((await client.flows.get(FLOW))?.state).toBe('waiting')
  await work('files')
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'finished', after: [{ done: 2 }] })
})

test('a backlog of chains drains after its first step has used up the reserve of memory', {
  tags: ['slow'],
}, async () => {
  const refusals = vi.spyOn(MemoryAccount.prototype, 'refusal')
  onTestFinished(() => refusals.mockRestore())
  const { client, topic } = await start({ settings: { 'limits.stateBytesMax': '16MiB' } })
  const steps = ['rows', 'files', 'mails']
  await client.topics.create('mails', { partitions: 1 })
  for (const name of steps) await client.groups.ensure(name, 'work')
  for (let first = 0; first < 4_000; first += 100) {
    const flows = Array.from({ length: 100 }, (_, i) => ({
      id: `${first + i}`,
      value: '',
      after: { group: 'work', jobs: 1 },
    }))
    const scheduled = await Promise.all(flows.map(flow => topic('reports').schedule(flow)))
    await topic('rows').appendMany(scheduled.map(partOf => ({ value: partOf.id, partOf })))
  }
  let finished = 0
  topic('reports')
    .consume({ group: 'last' })
    .run(() => void finished++)
  for (const [at, name] of steps.entries()) {
    const next = steps.slice(at + 1, at + 2).map(topic)
    topic(name)
      .consume({ group: 'work', concurrency: 16 })
      .run(({ value }, delivery) =>
        delivery.ack({ append: next.map(one => one.record({ value, partOf: { ...FLOW, id: value } })) }),
      )
    if (at === 0) await expect.poll(() => refusals.mock.calls.length, SOON).toBeGreaterThan(0)
  }
  await expect.poll(() => finished, { timeout: 60_000 }).toBe(4_000)
})

test('a second key for an id is refused, also when the flow is over', async () => {
  const { client, topic } = await start()
  const schedule = (key: string) =>
    topic('reports').schedule({ id: FLOW.id, key, value: '', after: { group: 'rows', jobs: 1 } })
  const both = await Promise.allSettled(['a', 'b'].map(schedule))
  expect(both.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
  await client.flows.finish(FLOW)
  await expect(schedule('c')).rejects.toThrow('another key')
  expect((await schedule(both[0]!.status === 'fulfilled' ? 'a' : 'b')).state).toBe('finished')
})

test.for([
  ['*', []],
  ['files', ['b']],
] as const)('a cancel passes down to inner flows, as far as its caller may consume: %s', async ([topics, left]) => {
  const { broker, client, topic, schedule, append, work } = await start({ settings: { 'auth.enabled': true } })
  for (const name of ['rows', 'files']) await client.groups.ensure(name, name)
  await schedule(2, 'files')
  for (const id of ['a', 'b'])
    await append(
      [id],
      await topic('files').schedule({ id, value: id, after: { group: 'rows', jobs: 1 }, partOf: FLOW }),
    )
  await client.flows.cancel({ topic: 'files', id: 'a' }, { jobs: true })
  await expect.poll(() => client.flows.get(FLOW), SOON).toMatchObject({ after: [{ ended: 1, cancelled: 1 }] })
  const token = `millrace_${randomBytes(32).toString('base64url')}`
  const grants = [
    { permission: 'PERMISSION_APPEND', topics: 'reports' },
    { permission: 'PERMISSION_CONSUME', topics },
  ]
  await fetch(`${broker.url}/millrace.v1alpha1.AccessService/CreateIdentity`, {
    method: 'POST',
    headers: { authorization: `Bearer ${broker.adminToken}`, 'content-type': 'application/json' },
    body: JSON.stringify({ identity: { name: 'shop', grants }, tokenHash: hash('sha256', token, 'base64') }),
  })
  await using shop = connect(broker.url, { token })
  await shop.flows.cancel(FLOW, { jobs: true })
  expect((await client.flows.get({ topic: 'files', id: 'b' }))?.state).toBe('cancelled')
  expect(await work()).toEqual(left)
})
