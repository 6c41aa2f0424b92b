// @module-tag slow
// In virtual time, with the timing of a real node: a busy machine changes nothing.
import { afterEach, expect, test } from 'vitest'
import { TIMING_DEFAULTS } from '../base/timing.ts'
import { SlowStore } from '../testing/slow-store.ts'
import { TestCluster } from '../testing/test-cluster.ts'
import { until } from '../testing/until.ts'
import { VirtualClock } from '../testing/virtual-clock.ts'

let clock: VirtualClock
let passing: Promise<void>
let c: TestCluster
let stores: Map<number, SlowStore>

afterEach(async () => {
  for (const store of stores.values()) store.writeMs = 1
  await c.stop()
  clock.stop()
  await passing
})

/** Three nodes that lead a group each, with disks that work. */
async function start(): Promise<void> {
  clock = new VirtualClock()
  passing = clock.run()
  stores = new Map()
  c = await TestCluster.start({
    groups: [7, 8, 9],
    timing: TIMING_DEFAULTS,
    clock: () => clock,
    network: { clock },
    openStore: async node => {
      const store = new SlowStore(clock, 1)
      stores.set(node, store)
      return store
    },
  })
  c.network.setFaults({ delayMsMax: 2 })
  for (const [i, group] of c.groups.entries()) {
    const [from, to] = [await c.leader(group), c.nodeIds[i]!]
    if (from !== to) c.handle(from, group).transferLeadership(to)
    await until(`node ${to} leads group ${group}`, () => c.handle(to, group).leading)
    await c.append('a', group)
  }
  // A follower that still writes these entries would slow down earlier than the others.
  await pass(5_000)
}

const pass = (ms: number): Promise<void> => new Promise(resolve => clock.setTimer(ms, resolve))
const terms = (): number[] => c.groups.map(group => c.handle(c.nodeIds[0]!, group).term)
const leaders = (): number[] => c.groups.map(group => c.leaderOf(group))

test.each([700, 2_000, 5_000])(
  'while each write takes %i ms on all nodes, appends are slow, and no leadership moves',
  async writeMs => {
    await start()
    const before = terms()
    for (const store of stores.values()) store.writeMs = writeMs
    for (let i = 0; i < 20; i++) {
      await Promise.all(c.groups.map(group => c.append(`${i}`, group)))
      // Unlike a disk, this store adds an entry to a write that is about to end, and would then seem fast.
      await pass(2 * writeMs)
    }
    expect(leaders()).toEqual([1, 2, 3])
    expect(terms()).toEqual(before)
  },
)

test('one slow disk among others that work loses its leaderships, also of groups where nothing happens', async () => {
  await start()
  stores.get(1)!.writeMs = 5_000
  await c.append('only here', 9)
  await until('the others lead', () => leaders().every(node => node > 1))
  await c.append('b', 7)
  // A leader knows the disks to which it sends entries.
  await c.append('b', 8)
  await until('node 2 knows the slow disk', () => c.up.get(2)!.node.hasSlowDisk(1))
  expect(c.up.get(2)!.node.hasSlowDisk(3)).toBe(false)
})

test('a disk that has stopped loses its leaderships also to disks that are slow, with no further append', async () => {
  await start()
  for (const store of stores.values()) store.writeMs = 700
  stores.get(1)!.writeMs = 120_000
  const stoppedMs = clock.monotonicMs()
  await c.append('only here', 9)
  await until('the others lead', () => leaders().every(node => node > 1) || clock.monotonicMs() > stoppedMs + 60_000)
  expect(leaders()).not.toContain(1)
})

test('a leader that ends while all disks are slow is replaced, although a vote takes longer than an election timeout', async () => {
  await start()
  const { term } = c.handle(2, 7)
  for (const store of stores.values()) store.writeMs = 4_000
  await c.append('b', 7)
  await c.kill(1)
  await c.append('c', 7)
  // The first votes may be split.
  expect(c.handle(c.leaderOf(7), 7).term).toBeLessThanOrEqual(term + 3)
})
