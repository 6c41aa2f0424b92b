// @module-tag slow
/** Flows and outboxes where calls pass between nodes, reports are late, topics are replaced, and room is short. */
import { createClient } from '@connectrpc/connect'
import { createConnectTransport } from '@connectrpc/connect-node'
import { hashToken, newToken } from '@millrace/credentials'
import {
  AccessService,
  type CloseJobsRequest,
  FlowService,
  FlowState,
  GroupService,
  LogService,
  Permission,
  RecordOutcome,
  RecordPlace,
  ResultService,
  SettledAs,
  TopicService,
} from '@millrace/proto'
import { encodeRecordSet, type FlowName, LIMITS, MillraceError } from '@millrace/record'
import { RESULT_LIMITS } from '@millrace/topics/partitions'
import { expect, onTestFinished, test, vi } from 'vitest'
import { fromConnectError } from '../base/support/connect-error.ts'
import { FORWARDED_HEADER } from '../core/cluster/node-directory.ts'
import { startBroker } from '../node/start-broker.ts'
import { type MemoryNode, startMemoryNodes } from '../testing/memory-nodes.ts'

const { appendAll, describeOutbox } = ResultService.method
const { startFlow, describeFlow, endFlow } = FlowService.method
const FLOW = { topic: 'reports', id: 'import' }
const DOWN = new MillraceError('NO_LEADER', 'down')
const SOON = { timeout: 4_000 }

const setOf = (count: number, partOf?: FlowName, value = 'x'): Uint8Array =>
  encodeRecordSet(Array.from({ length: count }, () => ({ value, createTime: 1, partOf }))).bytes

const transportTo = (baseUrl: string) => createConnectTransport({ baseUrl, httpVersion: '1.1' })

async function start(count: number, flags?: Readonly<Record<string, unknown>>) {
  const nodes = await startMemoryNodes(count, flags)
  onTestFinished(async () => {
    for (const node of nodes) await node.close()
  })
  const { call } = nodes[0]!.context
  const groups = createClient(GroupService, transportTo(nodes[0]!.url))
  const create = async (name: string, partitions = 1) => {
    await call(TopicService.method.createTopic, { name, config: { partitions } })
    await call(GroupService.method.createGroup, { topic: name, group: 'g' })
  }
  await create(FLOW.topic)
  return {
    nodes,
    call,
    create,
    append: (topic: string, jobs: number, partOf = FLOW) => call(appendAll, { topic, recordSet: setOf(jobs, partOf) }),
    schedule: (done: bigint, id = FLOW.id, recordSet = setOf(1)) =>
      call(startFlow, { ...FLOW, id, after: [{ group: 'g', done }], recordSet }),
    flow: async (id = FLOW.id) => (await call(describeFlow, { ...FLOW, id })).flow,
    work: async (topic: string) => {
      const { records } = await groups.takeRecords({ topic, group: 'g', recordsMax: 100, waitMs: 4_000 })
      const settlements = records.map(({ receipt }) => ({ receipt, outcome: SettledAs.DONE }))
      await groups.settleRecords({ topic, group: 'g', settlements })
    },
  }
}

function limit(limits: Partial<Record<keyof typeof RESULT_LIMITS, number>>): void {
  const before = { ...RESULT_LIMITS }
  Object.assign(RESULT_LIMITS, limits)
  onTestFinished(() => void Object.assign(RESULT_LIMITS, before))
}

function cursorOf({ topics }: MemoryNode, name: string): number | undefined {
  const group = topics.consumers.find(topics.describe(name).id, 'g')!
  return topics.partition(name, 0)!.groups.host.state(group.id)?.cursor
}

test('calls that are passed on do not take the places of the transfers that they wait for', async () => {
  const { nodes, create } = await start(2, { 'limits.forwardsMax': 1 })
  await create('pair', 2)
  const calls = nodes.map(({ context, topics }) => {
    const own = [0, 1].find(partition => topics.partition('pair', partition)?.core.leading)!
    const others = [{ topic: 'pair', partition: own, recordSet: setOf(1) }]
    return context.call(appendAll, { topic: 'pair', partition: 1 - own, recordSet: setOf(1), others })
  })
  expect((await Promise.all(calls)).map(({ appended }) => appended.length)).toEqual([2, 2])
})

test('jobs are cancelled that the home of their flow has not heard of yet', async () => {
  const { nodes, call, create, append, schedule } = await start(1)
  await create('rows')
  const reports = vi.spyOn(nodes[0]!.topics.peers, 'reportJobs').mockRejectedValue(DOWN)
  await append('rows', 3)
  await schedule(3n)
  await call(endFlow, { ...FLOW, cancelJobs: true })
  reports.mockRestore()
  await expect.poll(() => cursorOf(nodes[0]!, 'rows'), SOON).toBe(3)
})

test('a cancelled job is found as cancelled before its group has settled it', async () => {
  const { nodes, call, create, append, schedule } = await start(1)
  await create('rows')
  await append('rows', 3)
  await schedule(3n)
  const { host } = nodes[0]!.topics.partition('rows', 0)!.groups
  vi.spyOn(host, 'cancelAll').mockRejectedValue(DOWN)
  await call(endFlow, { ...FLOW, cancelJobs: true })
  await append('rows', 1, { ...FLOW, id: 'other' })
  const find = (offset: bigint) => call(GroupService.method.findRecord, { topic: 'rows', group: 'g', offset })
  expect(await find(2n)).toMatchObject({ place: RecordPlace.DONE, outcome: RecordOutcome.CANCELLED })
  expect(await find(3n)).toMatchObject({ place: RecordPlace.AHEAD })
})

test('a node that does not lead a flow cancels its jobs in more topics than a flow has conditions', async () => {
  const { nodes, create, append, schedule, flow } = await start(2)
  const names = Array.from({ length: LIMITS.flowConditionsMax + 1 }, (_, i) => `rows-${i}`)
  await Promise.all(names.map(name => create(name).then(() => append(name, 1))))
  await schedule(100n)
  await expect.poll(async () => (await flow())?.after[0]?.open.length, SOON).toBe(names.length)
  const { context } = nodes.find(({ topics }) => topics.partition(FLOW.topic, 0)?.core.leading !== true)!
  expect(await context.call(endFlow, { ...FLOW, cancelJobs: true })).toMatchObject({ ended: true })
  await expect.poll(() => names.map(name => cursorOf(nodes[0]!, name)), SOON).toEqual(names.map(() => 1))
})

test('a deleted topic takes back its open jobs, and no ended one', async () => {
  const { call, create, append, schedule, flow, work } = await start(1)
  const counts = async () => (await flow())?.after[0]?.counts
  await create('rows')
  await schedule(4n)
  await append('rows', 3)
  await work('rows')
  await append('rows', 1)
  await expect.poll(counts, SOON).toMatchObject({ appended: 4n, done: 3n })
  await call(TopicService.method.deleteTopic, { name: 'rows' })
  await create('rows')
  await append('rows', 2)
  await expect.poll(counts, SOON).toMatchObject({ appended: 5n, done: 3n })
})

test('a group that is deleted before its jobs are reported takes nothing back, and its successor adds nothing', async () => {
  const { nodes, call, create, append, schedule, flow, work } = await start(1)
  const counts = async () => (await flow())?.after[0]?.counts
  await create('rows')
  await schedule(4n)
  const reports = vi.spyOn(nodes[0]!.topics.peers, 'reportJobs').mockRejectedValue(DOWN)
  await append('rows', 2)
  await work('rows')
  await call(GroupService.method.deleteGroup, { topic: 'rows', group: 'g' })
  reports.mockRestore()
  await expect.poll(counts, SOON).toMatchObject({ done: 2n })
  await call(GroupService.method.createGroup, { topic: 'rows', group: 'g' })
  await append('rows', 1)
  await work('rows')
  await expect.poll(counts, SOON).toMatchObject({ appended: 3n, done: 3n })
})

test('a cancel that a partition does not answer has an unknown outcome, goes on, and keeps the id taken', async () => {
  limit({ endedFlowMs: 1 })
  const { nodes, call, create, append, schedule } = await start(1)
  await create('rows')
  await append('rows', 3)
  await schedule(3n)
  const closes = vi.spyOn(nodes[0]!.topics.peers, 'closeJobs').mockRejectedValue(DOWN)
  const caller = new AbortController()
  const cancel = call(endFlow, { ...FLOW, cancelJobs: true }, { signal: caller.signal })
  await expect.poll(() => closes.mock.calls.length, SOON).toBeGreaterThan(1)
  caller.abort()
  await expect(cancel).rejects.toMatchObject({ outcome: 'unknown' })
  expect((await schedule(3n)).flow?.state).toBe(FlowState.CANCELLED)
  closes.mockRestore()
  await expect.poll(() => cursorOf(nodes[0]!, 'rows'), SOON).toBe(3)
  // The id stays taken for five more seconds, in which late calls may arrive.
  await expect
    .poll(async () => (await schedule(3n)).flow)
    .toMatchObject({ state: FlowState.WAITING, after: [{ counts: { appended: 0n } }] })
})

test('a job of a cancelled flow does not fail the other appends of an SDK that cannot split its batch', async () => {
  const { nodes, call, create, schedule } = await start(1)
  await create('rows')
  await schedule(1n)
  await call(endFlow, { ...FLOW, cancelJobs: true })
  const log = createClient(LogService, transportTo(nodes[0]!.url))
  const append = (value: Uint8Array, splitsBatches: boolean) =>
    log.append({
      topic: 'rows',
      partition: 0,
      body: { case: 'recordSet', value },
      producer: { id: new Uint8Array(16).fill(1), splitsBatches },
    })
  const mixed = encodeRecordSet([FLOW, undefined].map(partOf => ({ value: 'x', createTime: 1, partOf }))).bytes
  await expect(append(mixed, true)).rejects.toThrow('cancelled with its jobs')
  await expect(append(setOf(2, FLOW), false)).rejects.toThrow('cancelled with its jobs')
  await append(mixed, false)
  await expect.poll(() => cursorOf(nodes[0]!, 'rows'), SOON).toBe(1)
})

test.for(['\uFEFFa', 'a\uD83D', 'x'.repeat(LIMITS.recordIdBytesMax)])(
  'the flow with an unusual id ends: %#',
  async id => {
    const { nodes, create, append, schedule, flow, work } = await start(1)
    await create('rows')
    await schedule(1n, id)
    await append('rows', 1, { ...FLOW, id })
    await work('rows')
    await expect.poll(() => nodes[0]!.topics.partition(FLOW.topic, 0)!.core.highWatermark, SOON).toBe(1)
    expect((await flow(id))?.state).toBe(FlowState.FINISHED)
  },
)

test('last records that are replaced by larger ones need room too', async () => {
  limit({ flowBytes: 5_000 })
  const { schedule } = await start(1)
  const large = setOf(1, undefined, 'x'.repeat(5_000))
  for (const id of ['a', 'b']) await schedule(1n, id)
  await schedule(1n, 'a', large)
  await expect(schedule(1n, 'b', large)).rejects.toMatchObject({ code: 'SCHEDULE_FULL' })
  await schedule(2n, 'a', large)
})

test('no more flows begin while their last records cannot leave the outbox', async () => {
  limit({ flowBytes: 5_000, outboxBytes: 1_000 })
  const { nodes, schedule, flow } = await start(1)
  vi.spyOn(nodes[0]!.topics.peers, 'transfer').mockRejectedValue(DOWN)
  await schedule(0n, 'a', setOf(1, undefined, 'x'.repeat(6_000)))
  await expect.poll(async () => (await flow('a'))?.state, SOON).toBe(FlowState.FINISHED)
  await expect(schedule(0n, 'b')).rejects.toMatchObject({ code: 'SCHEDULE_FULL' })
})

test('jobs wait in the outbox while their partition has no room for flows', async () => {
  limit({ transferredJobBytes: 1 })
  const { call, create, append, schedule } = await start(1)
  await create('rows')
  await append('rows', 1)
  const others = [{ topic: 'rows', recordSet: setOf(1, { ...FLOW, id: 'next' }) }]
  const appended = call(appendAll, { topic: FLOW.topic, recordSet: setOf(1), others })
  const outbox = async () => (await call(describeOutbox, { topic: FLOW.topic })).targets
  await expect.poll(outbox, SOON).toMatchObject([{ error: expect.stringContaining('memory limit') }])
  await schedule(0n)
  expect((await appended).appended[1]).toMatchObject({ baseOffset: 1n })
})

test('a caller that poses as a node which passes a call on neither cancels nor sees more', async () => {
  await using broker = await startBroker({ settings: { 'auth.enabled': true }, topics: { rows: {}, reports: {} } })
  const transport = transportTo(broker.url)
  const flows = createClient(FlowService, transport)
  const token = newToken()
  const admin = { headers: { authorization: `Bearer ${broker.adminToken}` } }
  const poser = { headers: { authorization: `Bearer ${token}`, [FORWARDED_HEADER]: '2' } }
  const identity = { name: 'poser', grants: [{ permission: Permission.APPEND, topics: FLOW.topic }] }
  await createClient(AccessService, transport).createIdentity({ identity, tokenHash: hashToken(token) }, admin)
  await createClient(ResultService, transport).appendAll({ topic: 'rows', recordSet: setOf(1, FLOW) }, admin)
  await expect.poll(async () => (await flows.describeFlow(FLOW, admin)).flow?.after.length, SOON).toBe(1)
  expect.soft((await flows.listFlows({ topic: FLOW.topic }, poser)).flows).toMatchObject([{ after: [] }])
  const ended = flows.endFlow({ ...FLOW, cancels: [{ topic: 'rows', group: 'g' }] }, poser)
  expect(await ended.catch(fromConnectError)).toMatchObject({ code: 'PERMISSION_DENIED' })
})

test('an inner flow is confirmed only when its outer flow knows of it', async () => {
  const { nodes, schedule, flow } = await start(1)
  const reports = vi.spyOn(nodes[0]!.context.topics.peers, 'reportJobs').mockRejectedValue(DOWN)
  await expect(schedule(1n, 'inner', setOf(1, FLOW))).rejects.toMatchObject({ outcome: 'unknown' })
  reports.mockRestore()
  await schedule(1n, 'inner', setOf(1, FLOW))
  expect(await flow()).toBeDefined()
})

test('a report whose group has no counts is refused before it is stored', async () => {
  const { call, flow } = await start(1)
  const report = { topic: FLOW.topic, fromTopic: 'rows', flows: [{ id: FLOW.id, groups: [{ group: 'g' }] }] }
  await expect(call(FlowService.method.reportJobs, report)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  expect(await flow()).toBeUndefined()
})

test('an inner flow is not confirmed while the home of its outer flow has no memory for the report', async () => {
  const { nodes, call, create, flow } = await start(1)
  await create('files')
  const inner = { topic: 'files', id: 'inner', after: [{ group: 'g', done: 1n }], recordSet: setOf(1, FLOW) }
  // One account serves both homes, and only the report is refused.
  const memory = vi.spyOn(nodes[0]!.topics.memory, 'take').mockImplementation(({ what }) => {
    if (what === 'jobs of flows') throw new MillraceError('SCHEDULE_FULL', 'full')
    return () => undefined
  })
  await expect(call(startFlow, inner)).rejects.toMatchObject({ outcome: 'unknown' })
  memory.mockRestore()
  await call(startFlow, inner)
  expect(await flow()).toBeDefined()
})

test('abandoned jobs that their partition has forgotten do not hold the next flow with the id', async () => {
  const { unscheduledFlowMs } = RESULT_LIMITS
  const { nodes, call, create, append, flow, work } = await start(1)
  await create('rows')
  await append('rows', 3)
  await expect.poll(() => flow(), SOON).toBeDefined()
  limit({ unscheduledFlowMs: -1, collectReportsMs: 0 })
  nodes[0]!.topics.partition('rows', 0)!.results.reportAll()
  await expect.poll(() => nodes[0]!.topics.partition('rows', 0)!.results.receivers(), SOON).toEqual([])
  Object.assign(RESULT_LIMITS, { unscheduledFlowMs })
  await call(startFlow, { ...FLOW, after: [{ group: 'g', done: 1n, awaitsAll: true }], recordSet: setOf(1) })
  await append('rows', 1)
  await work('rows')
  await expect
    .poll(() => flow(), SOON)
    .toMatchObject({ state: FlowState.FINISHED, after: [{ counts: { appended: 1n } }] })
})

test('a leader checks its waiting flows over several turns', async () => {
  limit({ flowsPerBatch: 2 })
  const { nodes, schedule } = await start(1)
  const ids = ['a', 'b', 'c']
  for (const id of ids) await schedule(1n, id)
  const { ender } = nodes[0]!.topics.partition(FLOW.topic, 0)!.results.flows
  ender.check(ids)
  for (let microtasks = 0; microtasks < 100; microtasks++) await Promise.resolve()
  expect(ender.isIdle).toBe(false)
  await expect.poll(() => ender.isIdle, SOON).toBe(true)
})

test('a cancel passes down to few inner flows at a time, and reaches all', async () => {
  limit({ unconfirmedCancels: 1, flowsPerBatch: 1 })
  const { nodes, call, create, schedule, flow } = await start(1)
  await create('rows', 4)
  await schedule(9n)
  const ids = ['a', 'b', 'c']
  for (const id of ids) await schedule(1n, id, setOf(1, FLOW))
  const { peers } = nodes[0]!.topics
  const closeJobs = peers.closeJobs.bind(peers)
  const isInner = ({ closed }: CloseJobsRequest) => closed!.flows.some(({ id }) => ids.includes(id))
  const closes = vi
    .spyOn(peers, 'closeJobs')
    .mockImplementation(request => (isInner(request) ? Promise.reject(DOWN) : closeJobs(request)))
  const cancel = call(endFlow, { ...FLOW, cancelJobs: true })
  const states = () => Promise.all(ids.map(async id => (await flow(id))?.state))
  // Each of the five partitions was asked twice.
  await expect.poll(() => closes.mock.calls.filter(([request]) => isInner(request)).length, SOON).toBeGreaterThan(10)
  expect(await states()).toEqual([FlowState.CANCELLED, FlowState.WAITING, FlowState.WAITING])
  closes.mockRestore()
  await cancel
  expect(await states()).toEqual(ids.map(() => FlowState.CANCELLED))
})

test('a partition forgets its oldest cancels beyond their share of memory, and the home cancels later jobs', async () => {
  const { nodes, call, create, append, schedule } = await start(1)
  await create('rows')
  nodes[0]!.topics.memory.exceedsShare = kind => kind === 'cancelledFlows'
  for (let i = 0; i < 12; i++) {
    await schedule(1n, `f${i}`)
    await call(endFlow, { ...FLOW, id: `f${i}`, cancelJobs: true })
  }
  const { cancelled } = nodes[0]!.cluster.replica(1, 'rows', 0)!.machine.results.tables
  expect(cancelled.flows.all.size).toBe(8)
  await expect(append('rows', 1, { ...FLOW, id: 'f11' })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  await append('rows', 1, { ...FLOW, id: 'f0' })
  await expect.poll(() => cancelled.byGroup.get('g')?.has(0), SOON).toBe(true)
})

test('an open flow keeps the counts of only so many deleted groups, and they count as memory', async () => {
  limit({ groupsOfFlow: 3 })
  const { nodes, call, create, append, flow } = await start(1)
  await create('rows')
  await append('rows', 1)
  const groups = createClient(GroupService, transportTo(nodes[0]!.url))
  const { jobs } = nodes[0]!.cluster.replica(1, 'rows', 0)!.machine.results.tables
  const bytes: number[] = []
  for (let i = 0; i < 6; i++) {
    const group = { topic: 'rows', group: `tail-${i}` }
    await fetch(`${nodes[0]!.url}/v1/topics/rows/groups`, {
      method: 'POST',
      body: JSON.stringify({ name: group.group, start: 'latest' }),
    })
    await groups.takeRecords({ ...group, recordsMax: 1 })
    await expect.poll(() => jobs.groupCounts, SOON).toBe(Math.min(i + 1, 4))
    await call(GroupService.method.deleteGroup, group)
    await expect.poll(() => jobs.groupCounts, SOON).toBe(Math.min(i + 1, 3))
    bytes.push(nodes[0]!.topics.memory.measure().get('flowJobs')!)
  }
  expect(bytes[2]).toBeGreaterThan(bytes[0]!)
  await expect.poll(async () => (await flow())!.after.length, SOON).toBeLessThanOrEqual(4)
})
