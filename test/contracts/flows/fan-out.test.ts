// @module-tag slow
/** Flows that handlers start and extend through `ack`: what they count, and in which order their homes learn of it. */
import { connect, type FlowName, type GroupDelivery, type OutgoingRecord, text } from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'

const OUTER = { topic: 'reports', id: 'import' }
const INNER = { topic: 'merges', id: 'a' }
const DOWN = new MillraceError('NO_LEADER', 'down')
const NAMES = ['files', 'rows', 'merges', 'reports'] as const
type Name = (typeof NAMES)[number]

/** Each topic has one partition, and a consumer group with its name. */
async function start(level?: number) {
  const nodes = await startMemoryNodes(level ? 2 : 1, {}, level ? { knownLevel: () => level } : {})
  const { url, topics } = nodes[0]!
  const client = connect(url)
  onTestFinished(async () => {
    await client.close()
    await Promise.all(nodes.map(node => node.close()))
  })
  if (level) await expect.poll(() => nodes.map(node => node.topics.featureLevel)).toEqual([level, level])
  for (const name of NAMES) {
    await client.topics.create(name, { partitions: 1 })
    await client.groups.ensure(name, name)
  }
  const topic = (name: Name) => client.topic(name, { value: text })
  const handled: string[] = []
  return {
    client,
    topics,
    topic,
    handled,
    stored: (name: Name) => topics.partition(name, 0)!.core.highWatermark,
    row: (value: string, partOf: FlowName) => topic('rows').record({ value, partOf }),
    last: (id: string, partOf?: FlowName, key?: string) =>
      topic('merges').record({ id, key, value: `merge ${id}`, partOf, after: { group: 'rows' } }),
    schedule: (jobs: number) =>
      topic('reports').schedule({ id: OUTER.id, value: 'report', after: { group: 'files', jobs } }),
    work: (name: Name, resultsOf: (value: string) => OutgoingRecord[] = () => []) =>
      topic(name)
        .consume({ group: name })
        .run(
          async ({ value }, delivery) => {
            handled.push(value)
            await delivery.ack({ append: resultsOf(value) })
          },
          { concurrency: 4 },
        ),
  }
}

test('a last record in ack waits for the pages beside it, and for the rows that those add', async () => {
  const { topic, last, row, work, handled } = await start()
  work('files', value =>
    value === 'file'
      ? [...['page 1', 'page 2'].map(value => topic('files').record({ value, partOf: INNER })), last('a')]
      : [row(`row of ${value}`, INNER)],
  )
  await topic('files').append({ value: 'file' })
  work('merges')
  await expect.poll(() => handled).toHaveLength(3)
  work('rows')
  await expect.poll(() => handled).toHaveLength(6)
  expect(handled.at(-1)).toBe('merge a')
})

test('a faster group does not end a page, and an unused or deleted group holds up nothing', async () => {
  const { client, topic, last, row, work, handled } = await start()
  const page = Promise.withResolvers<void>()
  for (const name of ['rows', 'merges'] as const) work(name)
  await client.groups.ensure('files', 'unused')
  const stopped = topic('files')
    .consume({ group: 'stopped' })
    .run(() => {})
  await stopped.ready
  await stopped.stop()
  await topic('files')
    .consume({ group: 'audit' })
    .run(() => {}).ready
  topic('files')
    .consume({ group: 'files' })
    .run(async ({ value }, delivery) => {
      if (value === 'page') await page.promise
      const append =
        value === 'page' ? [row('row', INNER)] : [last('a'), topic('files').record({ value: 'page', partOf: INNER })]
      await delivery.ack({ append })
    })
  await topic('files').append({ value: 'file' })
  const audited = async () => (await client.groups.find('files', 'audit', { partition: 0, offset: 1 })).state
  await expect.poll(() => client.flows.get(INNER)).toMatchObject({ after: [{ appended: 1 }] })
  await expect.poll(audited).toBe('done')
  await expect.poll(() => client.flows.get(INNER)).toMatchObject({ state: 'waiting', after: [{ ended: 0 }] })
  page.resolve()
  await expect
    .poll(() => client.flows.get(INNER))
    .toMatchObject({ state: 'waiting', after: [{ appended: 2, ended: 1 }] })
  await client.groups.delete('files', 'stopped')
  await expect.poll(() => handled).toEqual(['row', 'merge a'])
})

test('a last record without jobs is released, in the partition that its partitioner chooses', async () => {
  const { client, topic, topics, work } = await start()
  await client.topics.create('spread', { partitions: 3 })
  const spread = client.topic('spread', { value: text, partitioner: () => 2 })
  work('files', id => [spread.record({ id, key: id, value: '', after: { group: 'nobody' } })])
  await topic('files').appendMany(['a', 'b', 'c'].map(value => ({ value })))
  await expect.poll(() => topics.partition('spread', 2)!.core.highWatermark).toBe(3)
})

test('another group does not end the jobs of a flow whose group does not exist yet', async () => {
  const { client, topic, row, work } = await start()
  work('files', () => [topic('merges').record({ id: 'a', value: '', after: { group: 'late' } }), row('row', INNER)])
  await topic('files').append({ value: 'file' })
  await work('rows').ready
  await expect
    .poll(async () => (await client.groups.describe('rows', 'rows')).partitions[0])
    .toMatchObject({ unsettled: 0 })
  await expect.poll(() => client.flows.get(INNER)).toMatchObject({ after: [{ appended: 1 }] })
  await client.groups.ensure('rows', 'late')
  expect(await client.flows.get(INNER)).toMatchObject({ state: 'waiting' })
  topic('rows')
    .consume({ group: 'late' })
    .run(() => {})
  await expect.poll(() => client.flows.get(INNER)).toMatchObject({ state: 'finished', after: [{ done: 1 }] })
})

test('nothing leaves the outbox before the home of the flow has the totals, and the outbox says why', async () => {
  const { topics, topic, last, row, work, stored, handled } = await start()
  const reports = vi.spyOn(topics.peers, 'reportJobs').mockRejectedValue(DOWN)
  work('files', () => [row('row', INNER), last('a')])
  await topic('files').append({ value: 'file' })
  const errors = () =>
    topics
      .partition('files', 0)!
      .results.describeOutbox()
      .map(({ error }) => error)
  await expect.poll(errors).toEqual(Array(2).fill('they wait for the home of a flow in merges'))
  expect([stored('rows'), stored('merges')]).toEqual([0, 0])
  reports.mockRestore()
  for (const name of ['rows', 'merges'] as const) work(name)
  await expect.poll(() => handled).toEqual(['file', 'row', 'merge a'])
})

test.for(['rows', 'files'])(
  'a child in transit is missing for its own group, and removed with the topic %s',
  async lost => {
    const { client, topics, topic, row, work } = await start()
    vi.spyOn(topics.peers, 'transfer').mockRejectedValue(DOWN)
    const after = [
      { group: 'files', jobs: 1 },
      { group: 'rows', jobs: 0 },
    ]
    await topic('reports').schedule({ id: OUTER.id, value: 'report', after })
    const worker = work('files', () => [row('a', OUTER), row('b', OUTER)])
    await topic('files').append({ value: 'file', partOf: OUTER })
    await expect.poll(() => client.flows.get(OUTER)).toMatchObject({ after: [{ needed: 1 }, { needed: 2, ended: 0 }] })
    expect((await client.flows.get(OUTER))!.after[1]).not.toHaveProperty('missingFromCaller')
    await worker.stop()
    await client.topics.delete(lost)
    await expect.poll(async () => (await client.flows.get(OUTER))!.after[1]).toMatchObject({ needed: 2, removed: 2 })
  },
)

test('the jobs of inner flows add to the outer flow without taking the place of a job of the caller', async () => {
  const { client, topic, last, row, schedule, work, handled } = await start()
  const deepest = { topic: 'merges', id: 'b' }
  await schedule(2)
  work('files', value => (value === 'first' ? [last('a', OUTER), row('shallow', INNER)] : []))
  const extra = topic('files').record({ value: 'extra', partOf: OUTER })
  work('rows', value => (value === 'shallow' ? [last('b', INNER), row('deep', deepest)] : [extra]))
  work('merges')
  await topic('files').append({ value: 'first', partOf: OUTER })
  await expect
    .poll(() => client.flows.get(OUTER))
    .toMatchObject({ state: 'waiting', after: [{ ended: 3, needed: 4, missingFromCaller: 1 }] })
  expect(handled).toContain('merge a')
  await topic('files').append({ value: 'second', partOf: OUTER })
  await expect.poll(() => client.flows.get(OUTER)).toMatchObject({ state: 'finished', after: [{ done: 4 }] })
})

test('a result for an unrelated flow counts as a job of the caller, and only its ack waits for a silent home', async () => {
  const { client, topics, topic, schedule, work, stored } = await start()
  const lookups = vi.spyOn(topics.peers, 'findOuterFlow').mockRejectedValue(DOWN)
  await schedule(1)
  work('files')
  work('rows', value => [
    topic(value === 'job' ? 'files' : 'merges').record({ value, ...(value === 'job' && { partOf: OUTER }) }),
  ])
  await topic('rows').append({ key: 'a', value: 'job', partOf: INNER })
  await expect.poll(() => lookups.mock.calls.length).toBeGreaterThan(0)
  await topic('rows').append({ key: 'b', value: 'other' })
  await expect.poll(() => stored('merges')).toBe(1)
  expect(stored('files')).toBe(0)
  lookups.mockRestore()
  await expect.poll(() => client.flows.get(OUTER)).toMatchObject({ state: 'finished', after: [{ done: 1 }] })
})

test.for(['replaced', 'replaced by schedule', 'of a cancelled flow', 'with another key'])(
  'a last record that is %s counts as cancelled in its outer flow',
  async how => {
    const { client, topics, topic, last, row, schedule, work } = await start()
    // The conflict arises after the check of the acknowledgement.
    vi.spyOn(topics.partition('merges', 0)!.results, 'resultConflict').mockReturnValue(undefined)
    const scheduleInner = (key?: string) =>
      topic('merges').schedule({ id: 'a', key, value: '', after: { group: 'rows', jobs: 1 } })
    if (how === 'of a cancelled flow') await client.flows.cancel(await scheduleInner(), { jobs: true })
    if (how === 'with another key') await scheduleInner('other')
    await schedule(1)
    work('files', () => [last('a', OUTER), ...(how === 'replaced' ? [last('a')] : []), row('row', INNER)])
    await topic('files').append({ value: 'file', partOf: OUTER })
    if (how === 'replaced by schedule') {
      await expect.poll(async () => (await client.flows.get(OUTER))?.innerFlows).toEqual([INNER])
      await scheduleInner()
    }
    const after = [{ done: 1, cancelled: 1 }]
    await expect.poll(() => client.flows.get(OUTER)).toMatchObject({ state: 'finished', after })
  },
)

test('no job of an inner flow runs whose last record was in transit while the outer flow was cancelled', async () => {
  const { client, topics, topic, last, row, schedule, work, stored, handled } = await start()
  const transfers = vi.spyOn(topics.peers, 'transfer').mockRejectedValue(DOWN)
  await schedule(1)
  await work('rows').ready
  work('files', () => [last('a', OUTER), row('row', INNER)])
  await topic('files').append({ value: 'file', partOf: OUTER })
  await expect.poll(() => transfers.mock.calls.length).toBeGreaterThan(0)
  await client.flows.cancel(OUTER, { jobs: true })
  const closeJobs = topics.peers.closeJobs.bind(topics.peers)
  const closes = vi.spyOn(topics.peers, 'closeJobs').mockRejectedValue(DOWN)
  transfers.mockRestore()
  await expect.poll(() => closes.mock.calls.length).toBeGreaterThan(3)
  expect(stored('rows')).toBe(0)
  closes.mockImplementation(closeJobs)
  await expect.poll(() => stored('rows')).toBe(1)
  await topic('rows').append({ value: 'later' })
  await expect.poll(() => handled).toEqual(['file', 'later'])
})

test('the results of a late job do not name its flow, but keep the names of others', async () => {
  const { topics, topic, row, work } = await start()
  await topic('files').append({ value: 'late', partOf: INNER })
  await topic('merges').schedule({ id: 'a', value: '', after: { group: 'files', done: 0 } })
  const tracked = (name: Name) => topics.partition(name, 0)!.results.receivers()
  await expect.poll(() => tracked('files')).toEqual([])
  vi.spyOn(topics.peers, 'reportJobs').mockRejectedValue(DOWN)
  work('files', () => [row('own', INNER), row('other', OUTER)])
  await expect.poll(() => tracked('rows')).toEqual([BigInt(topics.describe('reports').id)])
  const values = []
  for await (const { records } of topic('rows').read({ from: 'earliest' }))
    for (const { value } of records) values.push(value)
  expect(values).toEqual(['own', 'other'])
})

test('below level 23, the jobs that a flow has left cannot be cancelled, and a successful call can be repeated', async () => {
  const { client, topic, work } = await start(22)
  const flow = (id: string, jobs: number) =>
    topic('reports').schedule({ id, value: '', after: { group: 'rows', jobs } })
  const withJobs = (name: FlowName) => client.flows.cancel(name, { jobs: true })
  const refused = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('cannot be cancelled any more') }
  await expect(withJobs((await client.flows.cancel(await flow('cancelled', 1)))!)).rejects.toMatchObject(refused)
  await expect(withJobs((await client.flows.finish(await flow('missing', 1)))!)).rejects.toMatchObject(refused)
  const twice = (await withJobs(await flow('twice', 1)))!
  expect(await withJobs(twice)).toMatchObject({ state: 'cancelled', hasEndedNow: false })
  const whole = await flow('whole', 1)
  await topic('rows').append({ value: '', partOf: whole })
  work('rows')
  await expect.poll(() => client.flows.get(whole)).toMatchObject({ state: 'finished' })
  expect(await withJobs(whole)).toMatchObject({ state: 'finished' })
})

test.each([
  ['with a parked job that counts', { jobs: 2 }, 'count', ['good', 'bad']],
  ['by `done`, while another job runs', { done: 1 }, 'wait', ['good', 'slow']],
  ['by `finish`, with only a parked job left', { jobs: 2 }, 'wait', ['good', 'bad']],
] as const)('cancelling the jobs returns a flow that has finished %s', async (how, goal, onParked, values) => {
  const { client, topic } = await start()
  const slow = Promise.withResolvers<void>()
  onTestFinished(() => slow.resolve())
  await topic('rows').appendMany(values.map(value => ({ value, partOf: OUTER })))
  const flow = await topic('reports').schedule({ id: OUTER.id, value: '', after: { group: 'rows', ...goal }, onParked })
  topic('rows')
    .consume({ group: 'rows' })
    .run(
      ({ value }, delivery) => (value === 'bad' ? delivery.park('bad') : value === 'slow' ? slow.promise : undefined),
      {
        concurrency: 2,
      },
    )
  if (how.includes('`finish`')) {
    await expect.poll(() => client.flows.get(flow)).toMatchObject({ after: [{ done: 1, parked: 1 }] })
    await client.flows.finish(flow)
  }
  await expect.poll(() => client.flows.get(flow)).toMatchObject({ state: 'finished' })
  expect(await client.flows.cancel(flow, { jobs: true })).toMatchObject({ state: 'finished', hasEndedNow: false })
})

test('a last record in ack takes no number of jobs, and appendAll takes no last record', async () => {
  const { client, topic, last } = await start()
  const input = { id: 'a', value: '', after: { group: 'rows', jobs: 2 } }
  expect(() => topic('merges').record(input as never)).toThrow(/after.jobs: record\(\) takes none/)
  await expect(client.appendAll([last('a')])).rejects.toThrow(/appendAll\(\) takes no last record/)
})

test('ack refuses a last record at level 20, and stores none of the results', async () => {
  const { topic, last, row, stored } = await start(20)
  await topic('files').append({ value: 'file' })
  const taken = Promise.withResolvers<GroupDelivery<string>>()
  const subscription = topic('files').consume({ group: 'files' }).subscribe(taken.resolve)
  await expect((await taken.promise).ack({ append: [last('a'), row('row', INNER)] })).rejects.toMatchObject({
    code: 'UNSUPPORTED',
    message: expect.stringContaining('feature level 21'),
  })
  subscription.unsubscribe()
  expect([stored('rows'), stored('merges')]).toEqual([0, 0])
})
