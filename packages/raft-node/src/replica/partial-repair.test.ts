// @module-tag slow
/** Replicas that start from prepared segment files, in which entry 5 and the rest of its round are unreadable. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openSegmentedLogStore, positionAfter } from '@millrace/log-store'
import { TestLog } from '@millrace/log-store/testing'
import { type Frame, FrameKind } from '@millrace/record'
import { expect, onTestFinished, test, vi } from 'vitest'
import { encodeGroupConfiguration } from '../group/configuration-codec.ts'
import { fillerFrames } from '../group/filler-frames.ts'
import { birthRecord } from '../group/initial-record.ts'
import { damageEntries } from '../testing/damaged-files.ts'
import { configurationOf, TestCluster, type TestClusterOptions } from '../testing/test-cluster.ts'
import { until } from '../testing/until.ts'
import type { RaftGroupHandle } from './raft-group-handle.ts'

const GROUP = 7
const base = birthRecord({
  clusterId: 'test',
  group: GROUP,
  createIndex: 3,
  createTimestamp: 1000,
  configuration: configurationOf([1, 2, 3]),
})

/** Entries 2 to 8 of term 2, and 9 to 20 of term 3. */
function twoTerms(): Frame[] {
  const source = new TestLog(GROUP, base)
  return [...source.append(7, { term: 2 }), ...source.append(12, { term: 3 })]
}

async function preparedCluster(frames = twoTerms(), options: TestClusterOptions = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'millrace-raft-node-'))
  const dirOf = (node: number) => join(folder, `node-${node}`)
  const onFatal = (error: Error) => {
    throw error
  }
  const openStore = (node: number, limits = {}) =>
    openSegmentedLogStore({ dir: dirOf(node), onFatal, onProblem: () => undefined, diskReserveBytes: 0, ...limits })
  const c = new TestCluster({ ...options, openStore, crashStore: (_node, store) => store.close() })
  onTestFinished(async () => {
    await c.stop()
    await rm(folder, { recursive: true })
  })
  const replica = (node: number) => (c.handle(node) as RaftGroupHandle).replica
  const holes = (node: number) =>
    replica(node)
      .storedLog.holes.map(({ before, last }) => `${before.index + 1}-${last.index}`)
      .join()

  /**
   * Writes rounds that end at the given indexes, each committing its predecessor, and starts the node. Damage extends
   * from each entry in `damaged` to the end of its round. If it `isAbandoned`, each round has its own segment, and the
   * holes get fillers.
   */
  async function start(
    node: number,
    roundEnds: readonly number[],
    { damaged = [5], commitMax = 20, isAbandoned = false } = {},
  ) {
    const store = await openStore(node, isAbandoned ? { segmentBytesMax: 1 } : {})
    const log = await store.create(GROUP, { replicaId: node + 10, base })
    for (const end of roundEnds) {
      const { index } = log.end
      const write = {
        frames: frames.slice(index - 1, end - 1),
        commit: Math.min(index, commitMax),
        ballot: { term: 3, vote: 0 },
      }
      await new Promise<void>(done => log.write(write, done))
    }
    await store.close()
    const restOfRound = (first: number): number[] =>
      Array.from({ length: roundEnds.find(end => end >= first)! - first + 1 }, (_, at) => first + at)
    await damageEntries(dirOf(node), GROUP, damaged.flatMap(restOfRound))
    if (isAbandoned) await fill(node, damaged)
    await c.startNode(node)
    return replica(node)
  }

  async function fill(node: number, damaged: readonly number[]): Promise<void> {
    const store = await openStore(node)
    const log = store.groups()[0]!
    for (const index of damaged) await expect(log.read(index, index + 1, 1)).rejects.toMatchObject({ code: 'DAMAGED' })
    for (const hole of log.holes) {
      const fillers = fillerFrames(GROUP, hole, 20, 100)
      await log.patch(fillers, positionAfter(fillers.at(-1)!))
    }
    await store.close()
  }
  return { c, start, replica, holes }
}

test.each([
  { where: 'a later round', roundEnds: [4, 10, 11, 12] },
  { where: 'the damaged round', roundEnds: [4, 11, 12, 13] },
])(
  'a configuration stays hidden in the rest of a hole while the next one, in $where, is uncommitted',
  async ({ roundEnds }) => {
    const source = new TestLog(GROUP, base)
    const change = (...nodes: number[]) =>
      source.next({ kind: FrameKind.configuration, payload: encodeGroupConfiguration(configurationOf(nodes)) })
    const frames = [
      ...source.append(4, { term: 2 }),
      change(1, 2, 3, 4),
      ...source.append(4),
      change(1, 2, 3, 4, 5),
      ...source.append(2),
    ]
    const { c, start, replica, holes } = await preparedCluster(frames)
    await start(1, roundEnds, { commitMax: 10 })
    await start(2, [4, 7, 10, 11, 12, 13])
    await expect.poll(() => holes(1)).toBe('5-7')
    await c.kill(1)
    await c.startNode(1)
    expect(replica(1).stepper.status().hidesConfiguration).toBe(true)
  },
)

test('a replica fetches no part beyond its stored commit index, and tells Raft the term before the part', async () => {
  const { start, holes } = await preparedCluster()
  const { stepper } = await start(1, [4, 12, 19, 20])
  vi.spyOn(stepper, 'storedCommit', 'get').mockReturnValue(10)
  const filled = vi.spyOn(stepper, 'filled')
  // The peer lacks entry 12, so the checksum chain cannot verify entry 11.
  await start(2, [4, 8, 11, 12, 19, 20], { damaged: [5, 12] })
  await expect.poll(() => filled).toHaveBeenCalledWith(expect.anything(), 2)
  expect(holes(1)).toBe('5-8,11-12')
})

test('a waiting read succeeds if its entry is repaired and the end of the hole is not', async () => {
  const { c, start, holes } = await preparedCluster()
  const { repair } = await start(1, [4, 12, 19, 20])
  const timeout = Promise.withResolvers<boolean>()
  vi.spyOn(repair, 'whenReadable').mockReturnValue(timeout.promise)
  const read = c.handle(1).log.read(5, 6, 1)
  await start(2, [4, 10, 12, 19, 20], { damaged: [11] })
  await expect.poll(() => holes(1)).toBe('11-12')
  timeout.resolve(false)
  expect(await read).toMatchObject([{ header: { index: 5 } }])
})

test('a request for a known hole does not cut the backoff of its repair short', async () => {
  const { start } = await preparedCluster()
  const { repair } = await start(1, [4, 12, 19, 20])
  await until('the hole is known', () => repair.isNeeded)
  const woken = vi.spyOn(repair, 'repairIfNeeded')
  repair.repairNewDamage()
  expect(woken).not.toHaveBeenCalled()
})

test('a leader does not step down for a voter whose log ends inside the common hole', async () => {
  const { start } = await preparedCluster()
  const replicas = [await start(1, [4, 12, 19, 20]), await start(2, [4, 12, 19, 20])]
  const behind = await start(3, [4, 10], { damaged: [] })
  await until('the third has a leader', () => behind.leaderNode !== 0)
  const checks = replicas.map(({ repair }) => vi.spyOn(repair, 'isStuck'))
  const verdicts = () => checks.flatMap(({ mock }) => mock.results.map(({ value }) => value))
  await expect.poll(() => verdicts().length).toBeGreaterThan(100)
  expect(verdicts()).not.toContain(true)
})

test('a repair that begins inside a hole waits for the feature level', async () => {
  const level = vi.fn(() => 19)
  const { start, holes } = await preparedCluster(twoTerms(), {
    entryTimes: { nowMs: Date.now, mayGoBack: () => false, level },
  })
  const { repair, state } = await start(1, [4, 12, 19, 20])
  const fruitless = vi.spyOn(state, 'holesUnrepairable')
  await start(2, [4, 6, 8, 19, 20], { damaged: [7] })
  await expect.poll(() => holes(1)).toBe('7-12')
  fruitless.mockClear()
  await expect.poll(() => fruitless).toHaveBeenCalled()
  expect(holes(1)).toBe('7-12')
  level.mockReturnValue(20)
  repair.repairIfNeeded()
  await expect.poll(() => holes(1)).toBe('7-8')
})

test('a replica takes a part without a start position, as older versions send it, only from its leader', async () => {
  const { start, holes } = await preparedCluster()
  const replica = await start(1, [4, 12, 19, 20])
  const { services, state, repair } = replica
  const { fetchFrames } = services
  const leader = vi.spyOn(replica, 'leaderNode', 'get').mockReturnValue(3)
  const parts = vi.fn((frames: readonly Frame[]) => ({ status: 'frames' as const, frames }))
  vi.spyOn(services, 'fetchFrames').mockImplementation(async (node, request) => {
    const answer = await fetchFrames(node, request)
    return answer.status === 'frames' && answer.before !== undefined ? parts(answer.frames) : answer
  })
  await start(2, [4, 10, 12, 19, 20], { damaged: [11] })
  await expect.poll(() => parts).toHaveBeenCalled()
  const fruitless = vi.spyOn(state, 'holesUnrepairable')
  await expect.poll(() => fruitless).toHaveBeenCalled()
  expect(holes(1)).toBe('5-12')
  leader.mockReturnValue(2)
  repair.repairIfNeeded()
  await expect.poll(() => holes(1)).toBe('11-12')
})

test.each([
  { common: 5, other: 9 },
  { common: 9, other: 5 },
])('a read fails early only in the hole at $common, which all peers have too', async ({ common, other }) => {
  const { start, holes } = await preparedCluster()
  const { services, repair } = await start(1, [4, 6, 8, 12, 19, 20], { damaged: [5, 9] })
  await expect.poll(() => holes(1)).toBe('5-6,9-12')
  vi.spyOn(services, 'isConnected').mockReturnValue(true)
  vi.spyOn(services, 'fetchFrames').mockImplementation(async (node, { first }) => ({
    status: first === common || node === 2 ? 'damaged' : 'differs',
  }))
  const timeouts = vi.spyOn(services.clock, 'setTimer').mockReturnValue({ cancel: () => undefined })
  const reads = [other, common].map(index => repair.whenReadable(index).then(isReadable => ({ index, isReadable })))
  timeouts.mockRestore()
  expect(await Promise.race(reads)).toEqual({ index: common, isReadable: false })
})

test('a follower catches up from two leaders that have split their fillers differently', async () => {
  const { c, start, replica } = await preparedCluster()
  await start(1, [4, 8, 12, 19, 20], { damaged: [5, 9], isAbandoned: true })
  await start(2, [4, 12, 19, 20], { isAbandoned: true })
  await until('node 1 leads', () => {
    if (c.leaderOf() === 2) c.handle(2).transferLeadership(1)
    return c.leaderOf() === 1
  })
  // Node 3 gets only the append with the first filler, and nothing from node 2 until node 1 is gone.
  c.network.setFilter((from, to, { message }) => {
    const isLater = message.type === 'append' && message.prevIndex > 4 && message.entries.length > 0
    return to !== 3 || (from === 1 && !isLater)
  })
  await start(3, [4], { damaged: [] })
  await until('node 3 has fillers', () => replica(3).storedLog.durable.index > 4)
  await c.kill(1)
  c.network.setFilter(undefined)
  const forks = () => c.up.get(3)!.events.filter(({ message }) => message.includes('forked'))
  await until('node 3 has caught up or forked', () => c.machine(3).lastIndex > 20 || forks().length > 0)
  expect(forks()).toEqual([])
})
