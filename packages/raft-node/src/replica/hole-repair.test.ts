// @module-tag slow
/** Replicas whose segment files are damaged: nothing is lost, and the others give back what the disk cannot. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { type LogStore, openSegmentedLogStore } from '@millrace/log-store'
import type { MemoryLogStore } from '@millrace/log-store/memory'
import { afterEach, describe, expect, test, vi } from 'vitest'
import type { GroupDamage, GroupStatus } from '../group/group-handle.ts'
import { createGrpcTransport } from '../peers/grpc/grpc-transport.ts'
import type { Transport } from '../peers/transport.ts'
import { damageEntries } from '../testing/damaged-files.ts'
import { freePorts } from '../testing/free-ports.ts'
import { FAST, propose, TestCluster, type TestClusterOptions } from '../testing/test-cluster.ts'
import { until } from '../testing/until.ts'
import type { RaftGroupHandle } from './raft-group-handle.ts'

const GROUP = 7
const ENTRIES = 40
/** Longer than the core keeps in memory for all of them. */
const TEXT = 'x'.repeat(20_000)

const cleanup: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const run of cleanup.splice(0).reverse()) await run()
})

interface DamagedCluster {
  readonly c: TestCluster
  /** Stops a node, and damages these entries of its log. */
  damage(node: number, ...indexes: number[]): Promise<void>
  /** Damages entries under a store that has them open. */
  rot(node: number, ...indexes: number[]): Promise<void>
  /** Nodes that answer no question for frames. */
  readonly silent: Set<number>
}

async function fileCluster(options: TestClusterOptions = {}): Promise<DamagedCluster> {
  const folder = await mkdtemp(join(tmpdir(), 'millrace-raft-node-'))
  cleanup.push(() => rm(folder, { recursive: true }))
  const silent = new Set<number>()
  const dirOf = (node: number): string => join(folder, `node-${node}`)
  const c: TestCluster = new TestCluster({
    timing: FAST,
    transport: async node => mute(c.network.transport(node), silent),
    openStore: node => openStore(dirOf(node)),
    crashStore: (_node, store) => store.close(),
    ...options,
  })
  for (const node of c.nodeIds) await c.startNode(node)
  cleanup.push(() => c.stop())
  for (let i = 0; i < ENTRIES; i++) await c.append(`${i}${TEXT}`)
  await c.converged(ENTRIES)
  const damage = async (node: number, ...indexes: number[]): Promise<void> => {
    if (c.up.has(node)) await c.kill(node)
    await damageEntries(dirOf(node), GROUP, indexes)
  }
  const rot = (node: number, ...indexes: number[]): Promise<void> => damageEntries(dirOf(node), GROUP, indexes)
  return { c, damage, rot, silent }
}

function openStore(dir: string): Promise<LogStore> {
  const onFatal = (error: Error): void => {
    throw error
  }
  // No tail cache to speak of: what is read comes from the files.
  const onProblem = (): void => undefined
  return openSegmentedLogStore({ dir, onFatal, onProblem, diskReserveBytes: 0, tailCacheBytesMax: 1 })
}

/** A transport that gets no frames from some nodes. */
function mute(transport: Transport, silent: ReadonlySet<number>): Transport {
  const fetch = transport.fetchFrames.bind(transport)
  transport.fetchFrames = (node, request) =>
    silent.has(node) ? Promise.reject(new Error(`node ${node} says nothing`)) : fetch(node, request)
  return transport
}

function damageOf(c: TestCluster, node: number): GroupDamage | undefined {
  return c.handle(node).status().damage
}

async function repaired(c: TestCluster, node: number): Promise<GroupDamage> {
  await until(`node ${node} is repaired`, () => {
    const damage = damageOf(c, node)
    return damage !== undefined && damage.holes.length === 0
  })
  return damageOf(c, node)!
}

/** Reads every entry of a log from its files. @returns their chains */
async function chains(c: TestCluster, node: number): Promise<number[]> {
  const { log } = c.handle(node)
  const found: number[] = []
  for (let next = log.base.index + 1; next <= log.durable.index; ) {
    const frames = await log.read(next, log.durable.index + 1, 1 << 20)
    for (const { header } of frames) found.push(header.chain)
    next += frames.length
  }
  return found
}

/** A new leader begins with an entry, which reaches one log after the other. */
async function expectEqualLogs(c: TestCluster, nodes: readonly number[]): Promise<void> {
  const differences = async (): Promise<readonly number[]> => {
    const [first, ...others] = await Promise.all(nodes.map(node => chains(c, node)))
    return nodes.slice(1).filter((_, at) => !isDeepStrictEqual(others[at], first))
  }
  await expect.poll(differences).toEqual([])
}

describe('with damage in its segment files', () => {
  test('a replica takes part, and is repaired durably from the others', async () => {
    const { c, damage, silent } = await fileCluster()
    const [other, third] = c.nodeIds.filter(node => node !== 1)
    await damage(1, 10, 11, 20)
    for (const node of c.nodeIds) silent.add(node)
    await c.startNode(1)
    expect(damageOf(c, 1)).toMatchObject({ framesRepaired: 0, lastSource: 0 })
    const holes = damageOf(c, 1)!.holes
    expect(holes.map(({ first }) => first)).toEqual(expect.arrayContaining([10, 20]))
    expect(damageOf(c, 1)!.entriesMissing).toBe(holes.reduce((sum, { first, last }) => sum + last - first + 1, 0))
    // New entries need its acknowledgement.
    await c.kill(third!)
    await c.append('with two')
    expect(c.leaderOf()).toBe(other)
    await until('it has applied up to the hole', () => c.machine(1).lastIndex === 9)
    silent.clear()
    await c.append('again')
    await until('all is applied', () => c.machine(1).entries.length === ENTRIES + 2)
    expect(await repaired(c, 1)).toMatchObject({ entriesMissing: 0, lastSource: other })
    expect(c.up.get(1)!.node.repairs()).toMatchObject({ framesRepaired: 3, running: 0 })
    expect(c.up.get(other!)!.node.repairs().framesServed).toBeGreaterThanOrEqual(3)
    await expectEqualLogs(c, [1, other!])
    await c.kill(1)
    await c.startNode(1)
    expect(damageOf(c, 1)).toBe(undefined)
    await expectEqualLogs(c, [1, other!])
  })

  test('different ranges on all replicas: they elect a leader and repair each other', async () => {
    const { c, damage } = await fileCluster()
    await damage(1, 5, 6)
    await damage(2, 15)
    await damage(3, 25, 26, 27)
    for (const node of c.nodeIds) await c.startNode(node)
    await c.append('after')
    expect(await c.converged(ENTRIES + 1)).toHaveLength(ENTRIES + 1)
    for (const node of c.nodeIds) expect((await repaired(c, node)).framesRepaired).toBeGreaterThan(0)
    await expectEqualLogs(c, [1, 2, 3])
  })

  test('a repair needs no leader and no majority', async () => {
    const { c, damage } = await fileCluster({ nodes: [1, 2, 3, 4, 5] })
    for (const node of [3, 4, 5]) await c.kill(node)
    await damage(1, 12)
    await until('the last one does not lead any more', () => c.leaderOf() === 0)
    await c.startNode(1)
    expect(await repaired(c, 1)).toMatchObject({ framesRepaired: 1, lastSource: 2 })
    expect(c.leaderOf()).toBe(0)
  })

  test('a damaged replica leads only where no undamaged one can', async () => {
    const { c, damage, silent } = await fileCluster()
    for (const node of c.nodeIds) silent.add(node)
    await damage(1, 12)
    await damage(2, 22)
    await c.kill(3)
    await c.startNode(1)
    await c.startNode(2)
    await until('one leads', () => [1, 2].some(node => c.handle(node).status().role === 'leader'))
    // It cannot apply the first entry of its term, and gets the missing entries from no replica.
    const led = [1, 2].find(node => c.handle(node).status().role === 'leader')!
    await until('it steps down', () => c.handle(led).status().role !== 'leader')
    await c.startNode(3)
    await until('the whole one leads', () => c.leaderOf() === 3)
    expect(damageOf(c, 1)!.holes).toHaveLength(1)
    await c.append('after')
    silent.clear()
    await c.converged(ENTRIES + 1)
  })

  test('a read waits for the repair', async () => {
    const { c, damage, silent } = await fileCluster()
    await damage(1, 12)
    for (const node of c.nodeIds) silent.add(node)
    await c.startNode(1)
    const { log } = c.handle(1)
    await expect(log.read(12, 13, 1)).rejects.toMatchObject({ code: 'DAMAGED', hole: { last: { index: 12 } } })
    const reading = log.read(12, 13, 1)
    silent.clear()
    // The repair is asked for again by every read that meets the damage.
    expect((await reading)[0]!.header.index).toBe(12)
  })

  test('damage found by a leader while it feeds a follower is repaired, and it goes on', async () => {
    const { c, rot } = await fileCluster()
    const leader = await c.leader()
    const [behind, third] = c.nodeIds.filter(node => node !== leader)
    await c.kill(behind!)
    for (let i = 0; i < ENTRIES; i++) await c.append(`more ${i}${TEXT}`)
    await rot(leader, ENTRIES + 10)
    await c.startNode(behind!)
    await c.converged(2 * ENTRIES)
    expect(await repaired(c, leader)).toMatchObject({ lastSource: third })
  })

  test('a leader that cannot get an entry for a follower hands over to a replica that has it', async () => {
    // Nobody else may be elected before the leader meets its damage, however busy the machine is.
    const { c, rot, silent } = await fileCluster({ timing: { ...FAST, electionTimeoutMinMs: 2_000 } })
    const leader = await c.leader()
    const [behind, third] = c.nodeIds.filter(node => node !== leader)
    await c.kill(behind!)
    for (let i = 0; i < ENTRIES; i++) await c.append(`more ${i}${TEXT}`)
    silent.add(third!)
    await rot(leader, ENTRIES + 10)
    await c.startNode(behind!)
    await until('the other one leads', () => c.leaderOf() === third)
    await until('the follower has all', () => c.machine(behind!).entries.length === 2 * ENTRIES)
    expect(damageOf(c, leader)!.holes.length).toBeGreaterThan(0)
  })
})

test('over sockets', async () => {
  const ports = await freePorts(3)
  const peers = new Map(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]))
  const { c, damage } = await fileCluster({
    transport: async node =>
      createGrpcTransport({ nodeId: node, clusterId: 'test', listen: { port: ports[node - 1]! }, peers }),
  })
  await damage(1, 5, 6)
  await damage(2, 15)
  await damage(3, 25, 26, 27)
  for (const node of c.nodeIds) await c.startNode(node)
  await c.append('after')
  await c.converged(ENTRIES + 1)
  for (const node of c.nodeIds) await repaired(c, node)
  await expectEqualLogs(c, [1, 2, 3])
})

test('a hole in uncommitted entries that the group went on without is replaced', async () => {
  // The old leader takes entries for as long as it takes itself for one.
  const { c, damage } = await fileCluster({ timing: { ...FAST, electionTimeoutMinMs: 2_000 } })
  const old = await c.leader()
  c.network.isolate(old)
  const { log } = c.handle(old)
  const first = log.end.index + 1
  for (let i = 0; i < 6; i++) {
    expect(propose(c.handle(old), `lost ${i}`).result.type).toBe('accepted')
    await until('it is on the disk of the old leader', () => log.durable.index === first + i)
  }
  await damage(old, first + 1, first + 2)
  c.network.heal()
  for (let i = 0; i < 3; i++) await c.append(`kept ${i}`)
  await c.startNode(old)
  await c.append('after')
  expect((await c.converged(ENTRIES + 4)).join()).not.toContain('lost')
  expect(c.handle(old).log.holes).toEqual([])
})

test('the entries of a hole over several terms are applied after its repair', async () => {
  const { c, damage } = await fileCluster()
  const old = await c.leader()
  const lastOfTerm = c.handle(old).log.end.index
  await c.kill(old)
  for (let i = 0; i < 5; i++) await c.append(`later ${i}`)
  await c.startNode(old)
  await c.converged(ENTRIES + 5)
  for (let i = 0; i < 3; i++) await c.append(`latest ${i}`)
  await c.converged(ENTRIES + 8)
  // The first entry of the new term is the one of its leader.
  await damage(old, lastOfTerm - 1, lastOfTerm, lastOfTerm + 1, lastOfTerm + 2)
  await c.startNode(old)
  await c.append('after')
  await c.converged(ENTRIES + 9)
  expect((await repaired(c, old)).framesRepaired).toBeGreaterThanOrEqual(4)
})

/** Three nodes with logs in memory, of which one has lost these entries when it starts again. */
async function memoryCluster(options: TestClusterOptions = {}): Promise<{
  readonly c: TestCluster
  damage(node: number, first: number, last: number): Promise<void>
  readonly silent: Set<number>
}> {
  const silent = new Set<number>()
  const c: TestCluster = new TestCluster({
    transport: async node => mute(c.network.transport(node), silent),
    ...options,
  })
  for (const node of c.nodeIds) await c.startNode(node)
  cleanup.push(() => c.stop())
  const damage = async (node: number, first: number, last: number): Promise<void> => {
    const { store } = c.up.get(node)!
    ;(store as MemoryLogStore).damage(GROUP, first, last)
    await c.kill(node)
  }
  return { c, damage, silent }
}

test('a replica with a configuration in a hole neither campaigns nor trims past it until it is repaired', async () => {
  const { c, damage, silent } = await memoryCluster()
  await c.append('a')
  const leader = await c.leader()
  let index = 0
  const change = { steps: [{ kind: 'addLearner', id: 14 }], joining: [{ replica: 14, node: 4 }] } as const
  c.handle(leader).proposeChange(change, {
    applied: frame => {
      index = frame.header.index
    },
    failed: (_outcome, reason) => {
      throw new Error(reason)
    },
  })
  await until('the change is committed', () => index > 0)
  await c.append('b')
  await c.converged(2)
  const node = c.nodeIds.find(id => id !== leader)!
  const { replica } = c.handle(node) as RaftGroupHandle
  // Its state holds what is in the hole.
  await replica.applier.checkpoint()
  for (const id of c.nodeIds) silent.add(id)
  await damage(node, index, index)
  await c.startNode(node)
  await c.append('c')
  const status = (): GroupStatus => c.handle(node).status()
  expect(status()).toMatchObject({ configuration: { learners: [] }, damage: { entriesMissing: 1 } })
  expect(await c.handle(node).trimLog(index + 1)).toBe(index - 1)
  silent.clear()
  await c.kill(leader)
  await c.startNode(leader)
  await until('the change is known', () => status().configuration.learners.length === 1)
  const { configuration, configurationIndex, damage: left } = status()
  expect(configuration.places).toContainEqual({ replica: 14, node: 4 })
  expect(configurationIndex).toBe(index)
  expect(left).toMatchObject({ entriesMissing: 0, framesRepaired: 1 })
  const again = c.handle(node) as RaftGroupHandle
  await until('the core knows it', () => again.replica.status().configurationIndex === index)
  await again.trimLog(index + 1)
  expect(again.log.base).toMatchObject({ index: index + 1, configurationIndex: index })
})

test('at a start of all nodes an undamaged replica campaigns first', async () => {
  // Without damage the third node has the first rank in this group, and the election timeout is far away.
  const timing = { heartbeatMs: 50, electionTimeoutMinMs: 60_000, campaignRankDelayMs: 200 }
  const { c, damage, silent } = await memoryCluster({ timing })
  await c.append('a')
  await c.append('b')
  expect(await c.leader()).toBe(3)
  for (const node of c.nodeIds) silent.add(node)
  await damage(3, 3, 3)
  await c.kill(1)
  await c.kill(2)
  for (const node of c.nodeIds) await c.startNode(node)
  await c.append('c')
  expect(await c.leader()).not.toBe(3)
  silent.clear()
  await c.converged(3)
})

test('with the same range damaged on all replicas the group goes on, and reads of the range are refused', async () => {
  const { c, damage } = await memoryCluster()
  const { header } = await c.append('a')
  await c.append('b')
  await c.converged(2)
  for (const node of c.nodeIds) await (c.handle(node) as RaftGroupHandle).replica.applier.checkpoint()
  for (const node of c.nodeIds) await damage(node, header.index, header.index)
  for (const node of c.nodeIds) await c.startNode(node)
  await c.append('c')
  await c.converged(3)
  const leader = await c.leader()
  const { term } = c.handle(leader)
  for (const node of c.nodeIds) {
    await expect(c.handle(node).log.read(header.index, header.index + 1, 1)).rejects.toThrow('are damaged on this disk')
    expect(damageOf(c, node)).toMatchObject({ entriesMissing: 1, framesRepaired: 0 })
  }
  await c.append('d')
  expect(c.handle(leader)).toMatchObject({ leading: true, term })
  // A trim exactly to the end of the hole needs none of its entries.
  expect(await c.handle(leader).trimLog(header.index)).toBe(header.index)
  expect(c.handle(leader).log.holes).toEqual([])
})

test('a read does not wait for the election timeout if every replica has the same damage', async () => {
  const { c, damage } = await memoryCluster({ timing: { ...FAST, electionTimeoutMinMs: 3_600_000 } })
  const { index } = (await c.append('a')).header
  await c.append('b')
  await c.converged(2)
  await Promise.all(c.nodeIds.map(node => damage(node, index - 1, index)))
  for (const node of c.nodeIds) await c.startNode(node)
  await expect(c.handle(1).log.read(index, index + 1, 1)).rejects.toThrow('are damaged on this disk')
  // An orderly stop would try to hand over the leadership for an election timeout.
  for (const node of c.nodeIds) await c.kill(node)
})

test('a hole with committed and replaced entries is repaired up to the commit index, and then replaced', async () => {
  const { c, damage } = await memoryCluster({ timing: { ...FAST, electionTimeoutMinMs: 2_000 } })
  for (let i = 0; i < 3; i++) await c.append(`committed ${i}`)
  const old = await c.leader()
  c.network.isolate(old)
  const { log } = c.handle(old)
  const commit = log.end.index
  for (let i = 0; i < 3; i++) propose(c.handle(old), `lost ${i}`)
  await until('the old leader has stored them', () => log.durable.index === commit + 3)
  await damage(old, commit - 1, commit + 2)
  c.network.heal()
  await c.append('kept')
  await c.startNode(old)
  expect((await c.converged(4)).join()).not.toContain('lost')
  expect(await repaired(c, old)).toMatchObject({ framesRepaired: 2 })
  await expectEqualLogs(c, c.nodeIds)
})

test.each([
  { name: 'different ends', holes: ['5-6', '5-12', '5-16'], lost: ['5-6'] },
  { name: 'different starts', holes: ['4-16', '9-16', '14-16'], lost: ['14-16'] },
  { name: 'nested ranges', holes: ['4-18', '7-14', '10-11'], lost: ['10-11'] },
  { name: 'an intact middle', holes: ['4-18', '4-6 15-18', '4-18'], lost: ['4-6', '15-18'] },
  { name: 'no common entry', holes: ['4-18', '4-10', '11-18'], lost: [] },
])('overlapping holes with $name shrink to the entries that no replica has', async ({ holes, lost }) => {
  const { c } = await memoryCluster()
  for (let i = 0; i < 20; i++) await c.append(`entry ${i}`)
  await c.converged(20)
  for (const [node, { store }] of c.up) {
    for (const range of holes[node - 1]!.split(' ')) {
      const [first, last] = range.split('-').map(Number)
      ;(store as MemoryLogStore).damage(GROUP, first!, last!)
    }
  }
  await Promise.all(c.nodeIds.map(node => c.kill(node)))
  for (const node of c.nodeIds) await c.startNode(node)
  const left = () => c.nodeIds.map(node => damageOf(c, node)?.holes.map(({ first, last }) => `${first}-${last}`))
  await until('the holes have shrunk', () => isDeepStrictEqual(left(), [lost, lost, lost]))
})

test('entries count as committed for a repair only when the write that stores them has completed', async () => {
  const { c } = await memoryCluster()
  await c.append('a')
  await c.converged(1)
  const leader = await c.leader()
  const { storedLog, stepper } = (c.handle(c.nodeIds.find(node => node !== leader)!) as RaftGroupHandle).replica
  const held = vi.spyOn(storedLog, 'write').mockReturnValue()
  const { index } = (await c.append('b')).header
  await c.append('c')
  await until('the follower knows the commit', () => stepper.commit > index)
  const [first, ...later] = held.mock.calls
  held.mockRestore()
  const afterFirst = Promise.withResolvers<number>()
  storedLog.write(first![0], () => {
    first![1]()
    afterFirst.resolve(stepper.storedCommit)
  })
  for (const write of later) storedLog.write(...write)
  expect(await afterFirst.promise).toBeLessThanOrEqual(index)
  await until('the writes are complete', () => stepper.storedCommit > index)
})
