import { afterEach, beforeEach, expect, test } from 'vitest'
import { OneMemberGroup } from '../../../testing/one-member-group.ts'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import { GroupLeader } from './group-leader.ts'

const [DEAD, RECORDS] = [1, 500]
const LIMITS = { ...CONSUMER_LIMITS }
beforeEach(() => void Object.assign(CONSUMER_LIMITS, { offsetsAheadMax: 40 }))
afterEach(() => void Object.assign(CONSUMER_LIMITS, LIMITS))

/** Every tenth record has the dead key, whose first record waits 25 s for its retry. */
function withDeadKey(mayDefer: boolean): OneMemberGroup {
  const keys = Array.from({ length: RECORDS }, (_, offset) => (offset % 10 === 0 ? DEAD : 2 + offset))
  const group = new OneMemberGroup({ order: 'key', mayDefer }, keys)
  group.settle(group.take(1), 'failed', { delayMs: 25_000 })
  group.take(0)
  return group
}

/** Settles all that is handed out in 10 s. */
function drain(group: OneMemberGroup): number[] {
  const done: number[] = []
  for (let round = 0; round < 100; round++) {
    const taken = group.take(100, 100)
    group.settle(taken)
    done.push(...taken)
  }
  return done
}

test('other keys pass a blocked one beyond the window, and a new leader continues it in order', () => {
  const group = withDeadKey(true)
  expect(drain(group)).toHaveLength(0.9 * RECORDS)
  expect([group.state.cursor, group.state.unsettledBelow(RECORDS)]).toEqual([10, RECORDS / 10])
  group.elect()
  expect(drain(group)).toEqual([])
  expect(group.leader.dispatcher.reports.blockedKeys()).toMatchObject([{ key: DEAD, count: 49, obstacle: 'retry' }])
  expect(drain(group)).toEqual(Array.from({ length: RECORDS / 10 }, (_, i) => 10 * i))
  expect([group.state.cursor, group.state.past.deferred.size]).toEqual([RECORDS, 0])
})

test('a window counts as moving for ten seconds, so that a group which works through its backlog raises no alert', () => {
  const group = withDeadKey(false)
  expect(group.leader.isWindowMoving).toBe(true)
  drain(group)
  drain(group)
  expect(group.leader.isWindowMoving).toBe(false)
})

test('a group that may not defer stops a window after the blocked record', () => {
  expect(Math.max(...drain(withDeadKey(false)))).toBe(49)
})

test.for([{ keyRatePerSecond: 2 }, { ratePerSecond: 4 }])('no records pile up behind a slow handler under %o', rate => {
  const group = new OneMemberGroup({ order: 'key', ...rate }, Array(30).fill(DEAD))
  const taken = Array.from({ length: 20 }, () => group.take(100, 500)).flat()
  expect(taken).toEqual([0])
  group.settle([0])
  expect(group.take()).toEqual([1])
})

test('a control record is settled, also by a change that defers the records around it', () => {
  const group = withDeadKey(true)
  for (let offset = 55; offset < RECORDS; offset += 10) group.control.add(offset)
  drain(group)
  expect([...group.control].filter(offset => !group.state.isSettled(offset))).toEqual([])
})

test('a leader that has had no member proposes nothing, so the commits of Kafka consumers stay as they are', () => {
  const { state, settings, keys } = new OneMemberGroup({ order: 'key', mayDefer: true }, Array(RECORDS).fill(DEAD))
  const leader = new GroupLeader({ group: 1, state, settings: () => settings, random: () => 1, timeMs: 0 })
  leader.tick(0)
  leader.dispatcher.scan.add(keys)
  expect(leader.nextChange()).toBeUndefined()
  leader.join(1, 0, [], { left: 0 })
  expect(leader.nextChange()?.defers?.offsets).toHaveLength(20)
})

test('the scan waits while the node has no memory for further keys', () => {
  const keys = Array.from({ length: RECORDS }, (_, offset) => 1 + Math.floor(offset / 4))
  const group = new OneMemberGroup({ order: 'key', keyRatePerSecond: 0.001, mayDefer: true }, keys)
  const { dispatcher } = group.leader
  dispatcher.hasRoomForKeys = false
  expect([drain(group), dispatcher.keyBytes]).toEqual([[], 0])
  dispatcher.hasRoomForKeys = true
  expect(drain(group)).toHaveLength(RECORDS / 4)
  expect(dispatcher.blockedKeyCount).toBe(RECORDS / 4)
})
