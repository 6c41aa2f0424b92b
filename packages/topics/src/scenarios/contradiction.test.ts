/** A partition goes on after an entry that contradicts what waits: the leader says what holds, and all replicas agree. */
import { encodePartitionCommand } from '@millrace/proto'
import { crc32, encodeRecordSet, RecordSetBuilder, recordSetNotes } from '@millrace/record'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { MemoryStateStore } from '../checkpoints/memory-state-store.ts'
import { MemoryCluster } from '../testing/memory-cluster.ts'

let cluster: MemoryCluster
beforeEach(async () => {
  const stores = new Map([1, 2, 3].map(id => [id, new MemoryStateStore()]))
  cluster = await MemoryCluster.found(3, node => stores.get(node)!)
  const topic = await cluster.onLeader(topics => topics.create({ name: 't', ifNotExists: true }))
  await cluster.opened(topic.topic)
  await until(() => cluster.topics(1).featureLevel >= 8)
})
afterEach(() => cluster.stopAll())

const until = <T>(holds: () => T) => vi.waitUntil(holds, { timeout: 20_000, interval: 5 })
const replicas = () => cluster.ids.map(id => cluster.replica(id, 't', 0)!)

const hostOfLeader = () => {
  const leader = cluster.leader('t', 0)!
  return leader.schedules
}

async function schedule(id: string): Promise<void> {
  const builder = new RecordSetBuilder()
  builder.add({ key: null, value: id, createTime: 5 })
  const value = { recordSet: builder.build().bytes, schedules: [{ id, atMs: BigInt(Date.now() + 86_400_000) }] }
  const payload = encodePartitionCommand({ case: 'schedule', value })
  const batch = { payload, payloadCrc: crc32(payload), codec: 0, count: 0, isCommand: true } as const
  await new Promise((resolve, reject) => hostOfLeader().append(batch, { stored: resolve, failed: reject }))
}

test('records wait as before, and appends go on', async () => {
  await schedule('a')
  await schedule('b')
  const builder = new RecordSetBuilder()
  builder.release({ key: null, value: 'never waited', createTime: 5 }, 77)
  const { bytes: payload, count, codec } = builder.build()
  await cluster.append('t', 0, { payload, payloadCrc: crc32(payload), count, codec, notes: recordSetNotes(payload)! })
  await until(() => !cluster.replica(cluster.leader('t', 0)!.core.leaderNode, 't', 0)!.machine.schedules.isInterrupted)
  await schedule('c')
  const { records } = await hostOfLeader().list(0, 9)
  expect(records.map(({ schedule }) => schedule.id)).toEqual(['a', 'b', 'c'])
  await until(() => replicas().every(({ machine }) => machine.applied.index === replicas()[0]!.machine.applied.index))
  expect(replicas().map(({ machine }) => machine.schedules.isInterrupted)).toEqual([false, false, false])
  expect(replicas().map(({ schedules }) => schedules.size)).toEqual([3, 3, 3])
  expect(new Set(replicas().map(({ machine }) => machine.stateHash())).size).toBe(1)
  expect(cluster.ids.map(id => cluster.topics(id).contradictions.get('schedules'))).toEqual([1, 1, 1])
  const said = cluster.events.filter(({ level }) => level === 'error').map(({ message }) => message)
  expect(said).toHaveLength(3)
  expect(said[0]).toMatch(/^t\/0: entry \d+ contradicts .*record ids are forgotten/)
})

/** @returns whether it was there before. Repeats what is refused for now, as the SDK does */
async function appendWithId(id: string): Promise<boolean> {
  const payload = encodeRecordSet([{ key: null, value: id, createTime: 5, id, idWindowMs: 86_400_000 }]).bytes
  const batch = { payload, payloadCrc: crc32(payload), count: 1, codec: 0, notes: recordSetNotes(payload)! } as const
  const { known } = await vi.waitFor(() => cluster.append('t', 0, batch), { timeout: 20_000, interval: 5 })
  return known !== undefined
}

const isAgreed = (): boolean => replicas().every(({ machine }) => !machine.schedules.isInterrupted)

test('where nothing waits the leader says so at once, and ids that come meanwhile are not forgotten', async () => {
  await appendWithId('before')
  await hostOfLeader().allReleased()
  const builder = new RecordSetBuilder()
  builder.release({ key: null, value: 'never waited', createTime: 5 }, 77)
  const { bytes: payload, count, codec } = builder.build()
  await cluster.append('t', 0, { payload, payloadCrc: crc32(payload), count, codec, notes: recordSetNotes(payload)! })
  expect(await appendWithId('after')).toBe(false)
  // Until then the log is not trimmed.
  await until(isAgreed)
  expect(await appendWithId('after')).toBe(true)
})

test('the first id of a partition that has once forgotten something counts', async () => {
  for (const { machine } of replicas()) machine.schedules.noteLoss()
  await hostOfLeader().allReleased()
  expect(await appendWithId('first')).toBe(false)
  await until(isAgreed)
  expect(await appendWithId('first')).toBe(true)
})
