import { create } from '@bufbuild/protobuf'
import { AddressedRecordsSchema, encodePartitionCommand, FlowState } from '@millrace/proto'
import { encodeRecordSet, FEATURE_LEVEL, type FrameBody, FrameKind } from '@millrace/record'
import { describe, expect, test } from 'vitest'
import { MemoryStateStore } from '../../../checkpoints/memory-state-store.ts'
import { DECISION_MARK, transferMark } from '../../../partition/frame-marks.ts'
import { encodeLogStart } from '../../../partition/log-start.ts'
import { FakeGroup } from '../../../testing/fake-group.ts'
import { newMachine } from '../../../testing/partition-fixture.ts'
import type { GroupChange } from '../../groups/state/consumer-change.ts'
import { encodeConsumersEntry } from '../../groups/state/consumer-entry-codec.ts'
import type { PartitionMachine } from '../../partition-machine.ts'
import type { NewResultsCommand } from '../leader/results-term.ts'
import { RESULT_LIMITS } from './result-limits.ts'

const FLOW = { topic: 'reports', id: 'import' }
const CALLER = new Uint8Array(16).fill(1)

const setOf = (count: number, partOf?: typeof FLOW) =>
  encodeRecordSet(Array.from({ length: count }, () => ({ value: 'x', createTime: 1, partOf }))).bytes
const to = (partition: number, count = 1) =>
  create(AddressedRecordsSchema, { topic: 'paid', topicId: 2n, partition, recordSet: setOf(count) })

/** After each entry the state is checkpointed, and must be the same when it is read back. */
async function partition() {
  const store = new MemoryStateStore()
  const group = await FakeGroup.create(5, log => newMachine(log, store))
  const machine = group.machine as PartitionMachine
  const apply = async (body: Partial<FrameBody>) => {
    machine.apply([group.append(body)])
    await machine.checkpoint()
    expect(newMachine(group.log, store).stateHash()).toBe(machine.stateHash())
  }
  const change = (one: Partial<GroupChange>) => {
    const epoch = machine.consumers.get(1)?.epoch ?? 1
    return apply({
      kind: FrameKind.cursor,
      payload: encodeConsumersEntry([{ group: 1, epoch, ...one }], FEATURE_LEVEL),
    })
  }
  return {
    group,
    machine,
    apply,
    change,
    records: (count: number, partOf?: typeof FLOW, rest: Partial<FrameBody> = {}) =>
      apply({ kind: FrameKind.records, recordCount: count, payload: setOf(count, partOf), ...rest }),
    command: (command: NewResultsCommand) =>
      apply({ kind: FrameKind.command, payload: encodePartitionCommand({ case: 'results', value: { command } }) }),
    handOut: async (...offsets: number[]) => {
      await change({ starts: [{ member: 7, leaseMs: 0, offsets, locks: offsets.map(() => 0) }] })
      return machine.consumers.lastFence
    },
    outbox: () => [...machine.results.tables.outbox.items.all.values()],
    counts: () => {
      const { done, dropped, cancelled, removed } = machine.results.tables.jobs.table
        .get('reports import')!
        .groups.get(1)!
      return { done, dropped, cancelled, removed }
    },
  }
}

describe('the outbox', () => {
  test('has no rows while nothing uses it, so older versions can read the state', async () => {
    const { records, change, handOut, machine } = await partition()
    await records(1)
    await change({ open: 0 })
    await change({ ends: [{ fence: await handOut(0), outcome: 'done' }] })
    expect(machine.results.entries()).toEqual([])
  })

  test('takes the results of a job only from the hand-out that has it', async () => {
    const { records, change, handOut, outbox, machine } = await partition()
    await records(1)
    await change({ open: 0 })
    const first = await handOut(0)
    await change({ ends: [{ fence: first, outcome: 'died' }] })
    const second = await handOut(0)
    const done = (fence: number, partition: number) =>
      change({ ends: [{ fence, offsets: [0], outcome: 'done', results: [to(partition)] }] })
    await done(first, 1)
    await done(second, 2)
    await done(second, 3)
    expect(outbox().map(({ records }) => records.partition)).toEqual([2])
    expect([first, second].map(fence => machine.results.counted.has(fence, 0))).toEqual([false, true])
  })

  test('takes a decision only with the entry that follows it, and notes where its records arrive', async () => {
    const { records, command, outbox, machine } = await partition()
    const decide = (number: bigint) =>
      command({ case: 'decide', value: { caller: CALLER, number, openFrom: 1n, others: [to(0, 3)] } })
    await decide(1n)
    await records(1)
    expect(outbox()).toEqual([])
    for (const number of [2n, 3n]) {
      await decide(number)
      await records(2, undefined, DECISION_MARK)
    }
    const last = { number: BigInt(outbox()[1]!.number), endOffset: 106n, timestamp: 9n }
    await command({ case: 'delivered', value: { targets: [{ topicId: 2n, partition: 0, last }] } })
    const offsets = (call: number) => machine.results.tables.callers.placesOf(CALLER, call)?.map(({ offset }) => offset)
    expect([1, 2, 3].map(offsets)).toEqual([undefined, [1, 100], [3, 103]])
    expect(outbox()).toEqual([])
  })

  test('of another partition is known by its last transfer, which is no producer', async () => {
    const { records, machine } = await partition()
    await records(2, undefined, transferMark(9, 2 ** 52 + 5))
    expect(machine.results.tables.sources.get('9')).toMatchObject({ number: 2n ** 52n + 5n, endOffset: 2n })
    expect(machine.stateEntries().map(({ key }) => String.fromCharCode(key[0]!))).toEqual(['S', 'R'])
  })
})

describe('the jobs of a flow', () => {
  test('count once, in the way in which they ended first', async () => {
    const { records, change, handOut, apply, counts } = await partition()
    await records(1)
    await records(6, FLOW)
    await change({ open: 0 })
    const fence = await handOut(0, 1, 2, 3)
    const ends = [
      { fence, offsets: [0, 2], outcome: 'done' },
      { fence, offsets: [3], outcome: 'parked' },
      { fence, offsets: [1], outcome: 'retry' },
    ] as const
    await change({ ends })
    expect(counts()).toEqual({ done: 1, dropped: 0, cancelled: 0, removed: 0 })
    await change({ releases: [{ offsets: [3], drop: true }], cancels: [5] })
    await apply({ kind: FrameKind.logStart, payload: encodeLogStart(2) })
    expect(counts()).toEqual({ done: 1, dropped: 1, cancelled: 1, removed: 1 })
    await change({ seek: 2 })
    await change({ ends: [{ fence: await handOut(2, 3, 4, 5), outcome: 'done' }] })
    await change({ seek: 7 })
    expect(counts()).toEqual({ done: 2, dropped: 1, cancelled: 2, removed: 1 })
  })

  test('count as cancelled when compaction has removed them', async () => {
    const { records, change, handOut, counts } = await partition()
    await records(10, FLOW)
    await change({ open: 0 })
    await handOut(3)
    await change({ gaps: [[1, 8]] })
    expect(counts()).toEqual({ done: 0, dropped: 0, cancelled: 6, removed: 0 })
  })

  test('count by ranges, without those that are open', async () => {
    const { records, change, handOut, apply, counts } = await partition()
    await records(1_000, FLOW)
    await change({ open: 0 })
    await change({ ends: [{ fence: await handOut(0, 7, 8, 599), offsets: [8], outcome: 'done' }] })
    await apply({ kind: FrameKind.logStart, payload: encodeLogStart(600) })
    expect(counts()).toMatchObject({ done: 1, removed: 596 })
    await change({ seek: 1_000 })
    expect(counts()).toMatchObject({ done: 1, removed: 596, cancelled: 403 })
  })

  test('are done when a Kafka consumer commits past them', async () => {
    const { records, change, counts } = await partition()
    await records(5, FLOW)
    await change({ open: 0 })
    for (const offset of [2, 1, 4]) await change({ commit: { offset, metadata: '', term: 1, generation: 1 } })
    expect(counts()).toEqual({ done: 4, dropped: 0, cancelled: 0, removed: 0 })
  })

  test('are forgotten only if none was appended meanwhile', async () => {
    const { records, command, machine } = await partition()
    const forget = (appended: bigint) => command({ case: 'forgetJobs', value: { flows: [{ ...FLOW, appended }] } })
    await records(2, FLOW)
    await forget(1n)
    expect(machine.results.tables.jobs.flowOf(1)).toMatchObject(FLOW)
    await forget(2n)
    expect(machine.results.tables.jobs.flowOf(1)).toBeUndefined()
    expect(machine.results.entries()).toEqual([])
  })
})

test('a flow ends once, as it was started last, and its id is free after a day', async () => {
  const { group, command, outbox, machine } = await partition()
  const start = async () => {
    await command({ case: 'startFlow', value: { id: 'f', after: [{ group: 'g', done: 1n }], recordSet: setOf(1) } })
    return BigInt(machine.applied.index)
  }
  const end = (startIndex: bigint) =>
    command({ case: 'endFlows', value: { ends: [{ id: 'f', startIndex, target: to(0) }] } })
  const state = () => [machine.results.tables.flows.get('f', group.now)?.state, outbox().length]
  const [replaced, current] = [await start(), await start()]
  await end(replaced)
  expect(state()).toEqual([FlowState.WAITING, 0])
  await end(current)
  await end(current)
  await end(await start())
  expect(state()).toEqual([FlowState.FINISHED, 1])
  group.now += RESULT_LIMITS.endedFlowMs
  await start()
  expect(state()).toEqual([FlowState.WAITING, 1])
})

test('after a loss of entries a replica takes the rows of its leader', async () => {
  const [leader, follower] = [await partition(), await partition()]
  await leader.records(1, FLOW)
  await follower.records(1, undefined, transferMark(9, 1))
  for (const one of [leader, follower]) await one.apply({ kind: FrameKind.lostRange })
  expect(leader.machine.results.hasCapacityFor([to(0)])).toBe(false)
  const rows = leader.machine.results.tables.rows()
  const value = { from: '', keys: rows.map(([key]) => key), values: rows.map(([, bytes]) => bytes) }
  for (const one of [leader, follower]) await one.command({ case: 'restate', value })
  expect(follower.machine.stateHash()).toBe(leader.machine.stateHash())
  expect(follower.machine.results.tables.jobs.flowOf(0)).toMatchObject(FLOW)
  expect(leader.machine.results.hasCapacityFor([to(0)])).toBe(true)
})

test('a flow that is started between lost entries and the entry that says so is kept', async () => {
  const { machine, group, command } = await partition()
  const { index, term } = group.append({ kind: FrameKind.noop }).header
  machine.passLost({ index, term, nextOffset: 0 }, index + 5)
  await command({ case: 'startFlow', value: { id: 'f', after: [{ group: 'g', done: 1n }], recordSet: setOf(1) } })
  expect(machine.results.tables.flows.waiting.size).toBe(1)
})
