import { expect, onTestFinished, test } from 'vitest'
import { TIMING_DEFAULTS } from '../base/timing.ts'
import { TestCluster } from '../testing/test-cluster.ts'
import { VirtualClock } from '../testing/virtual-clock.ts'
import { StalledFollowers } from './stalled-followers.ts'

test('a follower that is always behind is not stalled while it advances, or in a new term', () => {
  const peer = { id: 2, match: 0 }
  const status = { term: 1, lastIndex: 1_000, peers: [peer] }
  const stalled = new StalledFollowers(() => status)
  for (let second = 1; second <= 20; second++) {
    peer.match = second
    stalled.ticked(second * 1_000)
  }
  expect([29_999, 30_000].map(nowMs => stalled.has(peer, 1, nowMs))).toEqual([false, true])
  expect(stalled.has({ ...peer, match: 21 }, 1, 30_000)).toBe(false)
  stalled.ticked(30_000)
  status.term = 2
  stalled.ticked(31_000)
  expect(stalled.has(peer, 2, 31_000)).toBe(false)
})

test('a leader reports a follower that answers heartbeats and lacks one entry for ten seconds', async () => {
  const clock = new VirtualClock()
  const passing = clock.run()
  const c = await TestCluster.start({ timing: TIMING_DEFAULTS, clock: () => clock, network: { clock } })
  onTestFinished(async () => {
    await c.stop()
    clock.stop()
    await passing
  })
  await c.append('a')
  const leader = c.leaderOf()
  const stuck = c.nodeIds.find(node => node !== leader)!
  const followers = () => c.handle(leader).status().followers
  const stalledAfter = (ms: number): Promise<unknown> =>
    new Promise(resolve => clock.setTimer(ms, () => resolve(followers().filter(({ isStalled }) => isStalled))))
  expect(await stalledAfter(15_000)).toEqual([])

  c.network.setFilter((_from, to, { message }) => to !== stuck || message.type !== 'append')
  await c.append('b')
  expect(await stalledAfter(8_000)).toEqual([])
  expect(await stalledAfter(4_000)).toMatchObject([{ node: stuck, recentlyActive: true }])
  c.network.setFilter(undefined)
  expect(await stalledAfter(2_000)).toEqual([])
})
