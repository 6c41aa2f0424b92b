// @module-tag slow
/** A flow's state does not expire while its records wait in an outbox. */
import { connect, type OutgoingRecord, text } from '@millrace/client'
import { MillraceError } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startMemoryNodes } from '../../../packages/broker/src/testing/memory-nodes.ts'
import { RESULT_LIMITS } from '../../../packages/topics/src/features/results/state/result-limits.ts'
import { ClusterTime } from '../../../packages/topics/src/time/cluster-time.ts'

const FLOW = { topic: 'merges', id: 'a' }
const DOWN = new MillraceError('NO_LEADER', 'down')
const OUTAGE_MS = 8 * 86_400_000
const NAMES = ['files', 'rows', 'merges'] as const
type Name = (typeof NAMES)[number]

/** Each topic has one partition, and a consumer group with its name. No transfer succeeds until it is restored. */
async function start(collectReportsMs = 0) {
  const before = { ...RESULT_LIMITS }
  Object.assign(RESULT_LIMITS, { collectReportsMs })
  let aheadMs = 0
  const { now } = Date
  const clocks = [
    vi.spyOn(Date, 'now').mockImplementation(() => now() + aheadMs),
    // The cluster's time would not follow the jump.
    vi.spyOn(ClusterTime.prototype, 'wallMs').mockImplementation(() => Date.now()),
  ]
  const node = (await startMemoryNodes(1))[0]!
  const { topics } = node
  const client = connect(node.url)
  onTestFinished(async () => {
    await client.close()
    await node.close()
    Object.assign(RESULT_LIMITS, before)
    for (const clock of clocks) clock.mockRestore()
  })
  for (const name of NAMES) {
    await client.topics.create(name, { partitions: 1 })
    await client.groups.ensure(name, name)
  }
  const topic = (name: Name) => client.topic(name, { value: text })
  const resultsOf = (name: Name) => topics.partition(name, 0)!.results
  const machineOf = (name: Name) => node.cluster.replica(1, name, 0)!.machine
  const { reportJobs, closeJobs } = topics.peers
  let away: Name | undefined
  const reported = new Set<string>()
  vi.spyOn(topics.peers, 'reportJobs').mockImplementation(async request => {
    if (request.fromTopic === away) throw DOWN
    const response = await reportJobs(request)
    reported.add(request.fromTopic)
    return response
  })
  const closes = vi
    .spyOn(topics.peers, 'closeJobs')
    .mockImplementation(request => (request.topic === away ? Promise.reject(DOWN) : closeJobs(request)))
  const hasJobs = (name: Name) => machineOf(name).results.tables.jobs.size > 0
  const report = async (name: Name) => {
    reported.delete(name)
    resultsOf(name).reportAll()
    await expect.poll(() => reported.has(name) || !hasJobs(name)).toBe(true)
  }
  const handled: string[] = []
  const work = (name: Name, append: OutgoingRecord[] = []) =>
    topic(name)
      .consume({ group: name })
      .run(({ value }, delivery) => {
        handled.push(value)
        return delivery.ack({ append })
      })
  return {
    machineOf,
    hasJobs,
    closes,
    client,
    topics,
    topic,
    handled,
    work,
    transfers: vi.spyOn(topics.peers, 'transfer').mockRejectedValue(DOWN),
    child: topic('rows').record({ value: 'child', partOf: FLOW }),
    last: (after: { done?: number } = {}) =>
      topic('merges').record({ id: FLOW.id, value: 'merge', after: { group: 'rows', ...after } }),
    /** Acknowledges a job of `files` with these results. */
    split: async (results: OutgoingRecord[], partOf?: typeof FLOW) => {
      await topic('files').append({ value: 'file', partOf })
      work('files', results)
      await expect.poll(() => resultsOf('files').describeOutbox()).not.toEqual([])
    },
    /** Lets eight days pass, and has the partitions report. */
    outlast: async (names: readonly Name[] = NAMES) => {
      aheadMs += OUTAGE_MS
      for (const name of names) await report(name)
    },
    report,
    /** Has the home look for abandoned flows, as it does every hour. */
    expire: () => resultsOf('merges').flows.reports.forgetAbandoned(),
    /** Fails the reports of a partition, and the home's calls to it. @returns a function that ends this */
    cutOff: (name: Name) => {
      away = name
      return () => {
        away = undefined
      }
    },
    untilFinished: () => expect.poll(() => client.flows.get(FLOW)).toMatchObject({ state: 'finished' }),
  }
}

test('a flow ends although its last record has outlasted the time for unscheduled flows', async () => {
  const { split, last, child, outlast, transfers, work, untilFinished, handled } = await start()
  await split([last(), child])
  await outlast()
  transfers.mockRestore()
  work('merges')
  work('rows')
  await untilFinished()
  await expect.poll(() => handled).toEqual(['file', 'child', 'merge'])
})

test('the jobs in other partitions still count for such a last record', async () => {
  const { topic, split, last, outlast, transfers, work, untilFinished } = await start()
  await topic('rows').append({ value: 'row', partOf: FLOW })
  await split([last({ done: 1 })])
  await outlast()
  transfers.mockRestore()
  work('rows')
  await untilFinished()
})

test('they also count if the partition with the last record was away meanwhile', async () => {
  const { topic, split, last, report, cutOff, outlast, expire, transfers, work, untilFinished } = await start()
  await topic('rows').append({ value: 'row', partOf: FLOW })
  await split([last({ done: 1 })])
  await report('files')
  const reconnect = cutOff('files')
  await outlast(['rows'])
  await expire()
  await report('rows')
  reconnect()
  await expire()
  await report('rows')
  transfers.mockRestore()
  work('rows')
  await untilFinished()
})

test.each(['answers', 'has forgotten the flow', 'is deleted'])(
  'an abandoned flow expires once its other partition %s',
  async how => {
    const { client, topic, hasJobs, closes, report, cutOff, outlast, expire } = await start()
    for (const name of ['files', 'rows'] as const) {
      await topic(name).append({ value: 'job', partOf: FLOW })
      await report(name)
    }
    const reconnect = cutOff('files')
    await outlast(['rows'])
    await expire()
    expect(await client.flows.get(FLOW)).toMatchObject({ state: 'unscheduled' })
    if (how === 'answers') reconnect()
    else if (how === 'is deleted') await client.topics.delete('files')
    // A node of 0.6.0 forgets the jobs on its own, reports no more, and ignores the question.
    else
      closes.mockResolvedValue({
        $typeName: 'millrace.v1alpha1.CloseJobsResponse',
        index: 0n,
        pending: [],
        inTransit: [],
        active: [],
      })
    await expire()
    await report('rows')
    await expect.poll(() => hasJobs('rows')).toBe(false)
    await expect.poll(() => client.flows.get(FLOW)).toBeUndefined()
  },
)

test('a home that has just started waits for the report of the partition with the last record', async () => {
  const { topic, split, last, outlast, transfers, work, untilFinished } = await start(RESULT_LIMITS.collectReportsMs)
  await topic('rows').append({ value: 'row', partOf: FLOW })
  await outlast()
  await split([last({ done: 1 })])
  transfers.mockRestore()
  work('rows')
  await untilFinished()
})

test('a job of an unscheduled flow still counts if its results have waited that long', async () => {
  const { topic, split, outlast, transfers, untilFinished } = await start()
  await split([topic('rows').record({ value: 'result' })], FLOW)
  await outlast()
  transfers.mockRestore()
  await topic('merges').schedule({ id: FLOW.id, value: 'merge', after: { group: 'files', jobs: 1 } })
  await untilFinished()
})

test('a cancelled flow is remembered until its last record has arrived, which starts no new one', async () => {
  const { machineOf, closes, client, topics, split, last, outlast, transfers } = await start()
  await split([last()])
  await expect.poll(() => client.flows.get(FLOW)).toBeDefined()
  await client.flows.cancel(FLOW)
  await expect.poll(() => closes.mock.calls.length).toBeGreaterThan(1)
  const { index } = machineOf('files').applied
  await outlast()
  expect(machineOf('files').applied.index).toBe(index)
  transfers.mockRestore()
  await expect.poll(() => topics.partition('files', 0)!.results.describeOutbox()).toEqual([])
  expect((await client.flows.get(FLOW))?.state).not.toBe('waiting')
})

test('cancelling the jobs of a flow does not wait for a last record in transit', async () => {
  const { client, topics, topic, split, last, child, transfers, work, handled } = await start()
  await topic('merges').schedule({ id: FLOW.id, value: 'merge', after: { group: 'rows', done: 5 } })
  await split([last(), child])
  await expect.poll(() => transfers.mock.calls).not.toEqual([])
  expect(await client.flows.cancel(FLOW, { jobs: true })).toMatchObject({ state: 'cancelled' })
  expect(await client.flows.cancel(FLOW, { jobs: true })).toMatchObject({ state: 'cancelled' })
  transfers.mockRestore()
  await expect.poll(() => topics.partition('files', 0)!.results.describeOutbox()).toEqual([])
  await topic('rows').append({ value: 'other job' })
  work('rows')
  await expect.poll(() => handled).toEqual(['file', 'other job'])
})

test('nor does cancelling its outer flow', async () => {
  const { client, topic, split, last, transfers } = await start()
  const outer = { topic: 'rows', id: 'outer' }
  await topic('rows').schedule({ id: outer.id, value: 'outer', after: { group: 'merges', done: 5 } })
  await topic('merges').schedule({ id: FLOW.id, value: 'merge', after: { group: 'rows', done: 5 }, partOf: outer })
  await split([last()])
  await expect.poll(() => transfers.mock.calls).not.toEqual([])
  await client.flows.cancel(outer, { jobs: true })
  expect(await client.flows.get(FLOW)).toMatchObject({ state: 'cancelled' })
})
