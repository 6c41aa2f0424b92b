/** Jobs, dead letters and last records around the end of their flow. */
import { connect, text } from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'
import { CONSUMER_LIMITS } from '../../../packages/topics/src/features/groups/tables/consumer-limits.ts'

const FLOW = { topic: 'reports', id: 'import' }

async function start() {
  const nodes = await startMemoryNodes(1)
  const { url, topics } = nodes[0]!
  const client = connect(url)
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await client.close()
    await nodes[0]!.close()
  })
  for (const name of ['files', 'rows', 'reports', 'letters']) await client.topics.create(name, { partitions: 1 })
  const topic = (name: string) => client.topic(name, { value: text })
  return {
    url,
    client,
    topics,
    topic,
    schedule: (jobs: number, onParked: 'wait' | 'count' = 'wait') =>
      topic('reports').schedule({ id: FLOW.id, value: 'done', after: { group: 'import', jobs }, onParked }),
    append: (...values: string[]) => topic('rows').appendMany(values.map(value => ({ value, partOf: FLOW }))),
    stored: (name: string) => topics.partition(name, 0)!.core.highWatermark,
    rows: async () => (await client.groups.describe('rows', 'import')).partitions[0]!,
    /** Handles the rows, and returns the list of their values. */
    work(): string[] {
      const handled: string[] = []
      topic('rows')
        .consume({ group: 'import' })
        .run(({ value }) => void handled.push(value))
      return handled
    },
  }
}

test.for(['count', 'cancel', 'finish', 'retry'] as const)(
  'a dead letter leaves the job of a flow parked, until the flow ends by %s',
  async end => {
    const { client, topic, schedule, append, stored, rows } = await start()
    const deadLetters = { topic: 'letters', drop: true }
    let isBroken = true
    topic('rows')
      .consume({ group: 'import', deadLetters })
      .run((_, delivery) => (isBroken ? delivery.park('no') : undefined))
    await append('bad')
    await topic('rows').append({ value: 'of no flow' })
    await expect.poll(() => stored('letters')).toBe(2)
    expect(await rows()).toMatchObject({ parkedRecords: [{ offset: 0 }] })
    await schedule(1, end === 'count' ? 'count' : 'wait')
    if (end !== 'count')
      await expect.poll(() => client.flows.get(FLOW)).toMatchObject({ state: 'waiting', after: [{ parked: 1 }] })
    isBroken = false
    if (end === 'retry') await client.groups.retry('rows', 'import', { partition: 0, offset: 0 })
    else if (end !== 'count') await client.flows[end](FLOW)
    await expect.poll(rows).toMatchObject({ parked: 0, unsettled: 0 })
    const after = [{ dropped: 0, failed: Number(end === 'count'), done: Number(end === 'retry') }]
    const state = end === 'cancel' ? 'cancelled' : 'finished'
    await expect.poll(() => client.flows.get(FLOW)).toMatchObject({ state, after })
    expect(stored('letters')).toBe(2)
  },
)

test('a flow that counts parked jobs ends, even with more of them than a group may have', {
  tags: ['slow'],
}, async () => {
  const { client, topic, schedule, append, stored } = await start()
  const { openMax } = CONSUMER_LIMITS
  onTestFinished(() => void Object.assign(CONSUMER_LIMITS, { openMax }))
  Object.assign(CONSUMER_LIMITS, { openMax: 8 })
  await schedule(20, 'count')
  await append(...Array.from({ length: 20 }, () => 'bad'))
  topic('rows')
    .consume({ group: 'import', deadLetters: { topic: 'letters', drop: true } })
    .run((_, delivery) => delivery.park('no'))
  await expect.poll(() => client.flows.get(FLOW)).toMatchObject({ state: 'finished', after: [{ ended: 20, done: 0 }] })
  await expect.poll(() => stored('letters')).toBe(20)
})

test.for(['cancel', 'finish'] as const)('the jobs and inner flows that %s has left can be cancelled', async end => {
  const { url, client, topics, topic, schedule, append, work } = await start()
  await client.groups.ensure('rows', 'import')
  await schedule(3)
  await append('a', 'b')
  const inner = await topic('files').schedule({ id: 'x', value: '', after: { group: 'g', jobs: 1 }, partOf: FLOW })
  await topics.results.allSettled()
  expect(await client.flows[end](FLOW)).toMatchObject({ hasEndedNow: true, openJobs: 3 })
  await topics.results.allSettled()
  const answer = await fetch(`${url}/v1/topics/reports/flows/import`)
  expect(await answer.json()).toMatchObject({ openJobs: 3 })
  const again = await client.flows.cancel(FLOW, { jobs: true })
  expect(again).toMatchObject({ hasEndedNow: false })
  expect(again).not.toHaveProperty('openJobs')
  expect(await client.flows.get(inner)).toMatchObject({ state: 'cancelled' })
  await topic('rows').append({ value: 'marker' })
  const handled = work()
  await expect.poll(() => handled).toEqual(['marker'])
})

test('the parked job that finish has left can be cancelled', async () => {
  const { client, topic, schedule, append, rows } = await start()
  await schedule(1)
  await append('bad')
  topic('rows')
    .consume({ group: 'import' })
    .run((_, delivery) => delivery.park('no'))
  await expect.poll(() => client.flows.get(FLOW)).toMatchObject({ after: [{ parked: 1 }] })
  expect(await client.flows.finish(FLOW)).toMatchObject({ openJobs: 1 })
  await client.flows.cancel(FLOW, { jobs: true })
  await expect.poll(rows).toMatchObject({ parked: 0, unsettled: 0 })
})

test('the jobs of a cancelled flow continue, and their partition forgets the flow after the last one', async () => {
  const { client, topics, schedule, append, work } = await start()
  await schedule(2)
  await append('a', 'b')
  await client.flows.cancel(FLOW)
  const handled = work()
  await expect.poll(() => handled).toEqual(['a', 'b'])
  await expect.poll(() => topics.partition('rows', 0)!.results.receivers()).toEqual([])
  expect(await client.flows.get(FLOW)).not.toHaveProperty('openJobs')
})

test('no job runs after a cancel in a partition that the home has not known', async () => {
  const { client, topics, topic, schedule, append, rows, work } = await start()
  await client.flows.cancel(await schedule(1), { jobs: true })
  const handled = work()
  await expect.poll(rows).toMatchObject({ members: [{ connected: true }] })
  const reports = vi.spyOn(topics.peers, 'reportJobs').mockRejectedValue(new MillraceError('NO_LEADER', 'down'))
  await append('cancelled')
  await topic('rows').append({ value: 'marker' })
  await expect.poll(() => reports.mock.calls.length).toBeGreaterThan(1)
  reports.mockRestore()
  await expect.poll(() => handled).toEqual(['marker'])
})

test.for(['finished', 'cancelled'])(
  'a last record that is acknowledged for the id of a %s flow begins a new one',
  { tags: ['slow'] },
  async state => {
    const { client, topic, stored } = await start()
    topic('files')
      .consume({ group: 'split' })
      .run(({ value }, delivery) => {
        const last = topic('reports').record({ id: FLOW.id, value, after: { group: 'import' } })
        const children = Array.from(value, row => topic('rows').record({ value: row, partOf: FLOW }))
        return delivery.ack({ append: [last, ...children] })
      })
    const released: [string, number | undefined][] = []
    topic('reports')
      .consume({ group: 'mail' })
      .run(({ value, flow }) => void released.push([value, flow?.after[0]?.done]))
    const importRows = () =>
      topic('rows')
        .consume({ group: 'import' })
        .run(() => {})
    await topic('files').append({ value: 'abc' })
    await expect.poll(() => stored('rows')).toBe(3)
    if (state === 'cancelled') await client.flows.cancel(FLOW)
    else {
      await using _worker = importRows()
      await expect.poll(() => released).toEqual([['abc', 3]])
    }
    await topic('files').append({ value: 'de' })
    await expect.poll(() => client.flows.get(FLOW)).toMatchObject({ state: 'waiting', after: [{ appended: 2 }] })
    importRows()
    await expect.poll(() => released.at(-1)).toEqual(['de', 2])
  },
)

test('calls that follow an acknowledgement mean its new flow, while that waits for its id', {
  tags: ['slow'],
}, async () => {
  const { client, topic, stored, work } = await start()
  const acknowledged: string[] = []
  topic('files')
    .consume({ group: 'split' })
    .run(async ({ value }, delivery) => {
      const last = topic('reports').record({ id: FLOW.id, value, after: { group: 'import' } })
      await delivery.ack({ append: [last, topic('rows').record({ value, partOf: FLOW })] })
      acknowledged.push(value)
    })
  const worker = topic('rows')
    .consume({ group: 'import' })
    .run(() => {})
  await topic('files').append({ value: 'first' })
  await expect.poll(() => stored('reports')).toBe(1)
  await worker.stop()
  await topic('files').append({ value: 'second' })
  await expect.poll(() => acknowledged).toContain('second')
  await expect.poll(() => client.flows.get(FLOW)).toMatchObject({ state: 'waiting', after: [{ appended: 0 }] })
  expect(await client.flows.cancel(FLOW, { jobs: true })).toMatchObject({ state: 'cancelled', hasEndedNow: true })
  await expect.poll(() => stored('rows')).toBe(2)
  const handled = work()
  await topic('rows').append({ value: 'marker' })
  await expect.poll(() => handled).toEqual(['marker'])
  expect(stored('reports')).toBe(1)
})

test('a late notification of the ended flow does not stop the new one with its id', { tags: ['slow'] }, async () => {
  const { topics, topic } = await start()
  const { closeJobs } = topics.peers
  const calls = vi.spyOn(topics.peers, 'closeJobs')
  topic('files')
    .consume({ group: 'split' })
    .run(({ value }, delivery) => {
      const last = topic('reports').record({ id: FLOW.id, value, after: { group: 'import' } })
      return delivery.ack({ append: [last, topic('rows').record({ value, partOf: FLOW })] })
    })
  topic('rows')
    .consume({ group: 'import' })
    .run(() => {})
  const released: string[] = []
  topic('reports')
    .consume({ group: 'mail' })
    .run(({ value }) => void released.push(value))
  await topic('files').append({ value: 'first' })
  await expect.poll(() => released).toEqual(['first'])
  await topics.results.allSettled()
  const [late] = calls.mock.calls.find(([request]) => request.topic === 'files')!
  calls.mockImplementation(async request => {
    const answer = await closeJobs(request)
    if (request.closed?.flows.some(({ restartsAfter }) => restartsAfter !== undefined)) await closeJobs(late)
    return answer
  })
  await topic('files').append({ value: 'second' })
  await expect.poll(() => released).toEqual(['first', 'second'])
})
