/** A consumer group on a compacted partition. The clock stands still, so a group that waits for a timer makes no progress. */
import { encodeRecordSet, FEATURE_LEVEL, FrameKind, firstWhere, sealSparseFrame } from '@millrace/record'
import { expect, test, vi } from 'vitest'
import type { ConsumerGroupInfo } from '../../../catalogue/consumer-group-info.ts'
import { PartitionFixture } from '../../../testing/partition-fixture.ts'
import { NO_FLOWS } from '../../../testing/topics-options.ts'
import type { HandOut } from '../state/hand-out-table.ts'
import { PartitionConsumers } from '../state/partition-consumers.ts'
import { ConsumerHost } from './consumer-host.ts'

const GROUP: ConsumerGroupInfo = {
  id: 3,
  topicId: 1,
  name: 'billing',
  order: 'key',
  start: [],
  attemptsMax: 3,
  backoffMinMs: 100,
  backoffMaxMs: 1_000,
  deathsMax: 3,
  isPaused: false,
}
const MEMBER = 1
const ROOM = 1_000
const FRAME_RECORDS = 2_000

const every = (step: number, count: number): number[] => Array.from({ length: count }, (_, i) => i * step)

/** A partition with the offsets [0, end), of which only `kept` have records. */
async function compacted(end: number, kept: number[], level = FEATURE_LEVEL) {
  const at = await PartitionFixture.create()
  vi.spyOn(at.replica.core.level, 'current', 'get').mockReturnValue(level)
  at.group.lead()
  at.group.append({ recordCount: end, payload: Uint8Array.of(1) })
  at.group.commitFrames(1)
  const read = vi.spyOn(at.replica.core, 'read').mockImplementation(async first => {
    const from = firstWhere(0, kept.length, i => kept[i]! >= first)
    const offsets = kept.slice(from, from + FRAME_RECORDS)
    const nextOffset = kept[from + FRAME_RECORDS] ?? end
    const records = offsets.map(offset => ({ key: Buffer.from(`${offset}`), value: 'v', createTime: 0 }))
    const set = records.length === 0 ? undefined : encodeRecordSet(records)
    const timestamps = offsets.map(() => 1)
    const frame = sealSparseFrame({ group: 5, first, end: nextOffset, timestamp: 1, offsets, timestamps, set })
    return { frames: [frame], nextOffset, highWatermark: end }
  })
  const handOuts: HandOut[] = []
  const credit = { left: ROOM }
  const lead = (fences: readonly number[] = []): ConsumerHost => {
    const host = new ConsumerHost(at.replica.core, {
      catalogue: at.replica.catalogue,
      clock: { monotonicMs: () => 0, setTimer: () => ({ cancel: () => undefined }) },
      timeMs: () => 0,
      groupOf: () => GROUP,
      places: () => undefined,
      partitions: () => 1,
      ...NO_FLOWS,
      pauseKey: () => Promise.reject(new Error('the topic has one partition')),
      pausedKeys: () => Promise.reject(new Error('the topic has one partition')),
      openKeys: () => Promise.reject(new Error('the topic has one partition')),
      hasSpace: () => true,
      done: () => undefined,
      log: event => expect.unreachable(event.message),
    })
    at.listener = host
    const member = { member: MEMBER, credit, end: () => undefined }
    host.join(
      GROUP,
      { ...member, send: sent => void (sent.type === 'handOut' && handOuts.push(sent.handOut)) },
      0,
      fences,
    )
    return host
  }
  /** Commits proposals until the leader has none left. `turn` runs before each round. */
  const run = async (turn: () => void = () => undefined): Promise<void> => {
    for (let quiet = 0; quiet < 8; quiet = at.group.proposals.length > 0 ? 0 : quiet + 1) {
      at.group.commit()
      turn()
      await new Promise(resolve => setImmediate(resolve))
    }
  }
  /** Acknowledges each record that the member gets. @returns their offsets */
  const drain = async (host: ConsumerHost): Promise<number[]> => {
    const handled: number[] = []
    await run(() => {
      for (const { fence, records } of handOuts.splice(0)) {
        handled.push(...records.offsets())
        credit.left += records.size
        host.settle(GROUP.id, MEMBER, [{ fence, offsets: records.offsets(), outcome: 'done' }])
        host.wake(GROUP.id)
      }
    })
    return handled
  }
  const finish = async (host: ConsumerHost): Promise<void> => {
    host.commitNow(GROUP.id)
    await run()
  }
  const cost = () => {
    const entries = at.group.committed.filter(({ header }) => header.kind === FrameKind.cursor)
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, 0)
    return { entries: entries.length, bytes, reads: read.mock.calls.length }
  }
  return {
    at,
    read,
    credit,
    handOuts,
    lead,
    run,
    drain,
    finish,
    cost,
    state: () => at.machine.consumers.get(GROUP.id)!,
  }
}

test.each([
  { shape: 'one gap before all records', end: 100_000_000, kept: [99_999_998, 99_999_999], entriesMax: 5 },
  { shape: 'only a gap', end: 100_000_000, kept: [], entriesMax: 2 },
  { shape: 'gaps wider than the window', end: 100_000_000, kept: every(10_000_000, 10), entriesMax: 40 },
  { shape: 'a gap after each record', end: 1_000_000, kept: every(100, 10_000), entriesMax: 30 },
])('the log and the reads of a group follow the number of records: $shape', async ({ end, kept, entriesMax }) => {
  const { lead, drain, finish, cost, state } = await compacted(end, kept)
  const host = lead()
  expect(await drain(host)).toEqual(kept)
  await finish(host)
  expect([state().cursor, state().stoppedAt]).toEqual([end, 0])
  const { entries, bytes, reads } = cost()
  expect(entries).toBeLessThanOrEqual(entriesMax)
  expect(bytes).toBeLessThanOrEqual(200 * entriesMax + 12 * kept.length)
  expect(reads).toBeLessThanOrEqual(1 + kept.length / FRAME_RECORDS)
})

test.each([19, FEATURE_LEVEL])(
  'at level %i, gaps end between held records, and a checkpoint keeps that',
  async level => {
    const kept = every(1_000, 50)
    const { at, lead, run, drain, finish, state } = await compacted(50_000, kept, level)
    const host = lead()
    await run()
    await finish(host)
    expect([state().cursor, state().handedOut, state().unsettledBelow(50_000)]).toEqual([0, 50, 50])
    expect(new PartitionConsumers(at.machine.consumers.entries()).get(GROUP.id)!.snapshot()).toEqual(state().snapshot())
    expect(await drain(host)).toEqual(kept)
    await finish(host)
    expect([state().cursor, state().outcomeOf(999), state().outcomeOf(1_000)]).toEqual([50_000, 'cancelled', 'done'])
  },
)

test('the gaps of a refused entry come with the next one', async () => {
  const { at, lead, run, drain } = await compacted(1_000_000, [999_999])
  const host = lead()
  await vi.waitUntil(() => at.group.proposals.length > 0)
  at.group.refusal = { type: 'dropped', reason: 'uncommittedBytesMax', message: 'full' }
  await run()
  at.group.refusal = undefined
  host.wake(GROUP.id)
  expect(await drain(host)).toEqual([999_999])
})

test.each([19, FEATURE_LEVEL])(
  'at level %i, a compacted record that returns to a new leader does not stop the group',
  async level => {
    const kept = [5]
    const { read, credit, handOuts, lead, run, finish, state } = await compacted(10, kept, level)
    credit.left = 1
    lead()
    await run()
    const { fence } = handOuts.pop()!
    kept.pop()
    // The member returns the record before the new leader has read the gap.
    const readable = Promise.withResolvers<void>()
    const readNow = read.getMockImplementation()!
    read.mockImplementation((...args) => readable.promise.then(() => readNow(...args)))
    const host = lead([fence])
    host.settle(GROUP.id, MEMBER, [{ fence, offsets: [5], outcome: 'returned' }])
    await run()
    credit.left = 2
    readable.resolve()
    await run()
    expect(state().stoppedAt).toBe(0)
    void host.cancelAll(GROUP, [5])
    await run()
    await finish(host)
    expect(state().cursor).toBe(10)
  },
)

test('a call that does not wait gets the record behind a gap that is wider than the window', async () => {
  const { handOuts, lead, run } = await compacted(1_000_000, [999_999])
  const taken = lead()
    .committed(GROUP)
    .then(() => handOuts.flatMap(({ records }) => records.offsets()))
  await run()
  expect(await taken).toEqual([999_999])
})
