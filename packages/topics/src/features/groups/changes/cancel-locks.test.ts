/** How long a cancelled record locks its key. */
import { describe, expect, test } from 'vitest'
import { MEMBER, OneMemberGroup } from '../../../testing/one-member-group.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { decodeConsumers, encodeGroup } from '../state/consumers-checkpoint.ts'
import { CANCEL_LOCK_MS } from '../tables/consumer-limits.ts'
import { CLOSED_MS } from './member-deadlines.ts'

const [KEY, OTHER_KEY] = [1, 2]
const RETURNED = [{ fence: 1, offsets: [0], outcome: 'returned' }] as const

/** Lets time pass in steps that do not count as a pause of the node, and returns what is handed out meanwhile. */
function pass(group: OneMemberGroup, ms: number): number[] {
  return Array.from({ length: ms / 1_000 }).flatMap(() => {
    group.leader.members.noteActivity(MEMBER)
    return group.take(100, 1_000)
  })
}

describe.each([{ order: 'key' }, { order: 'none', keyConcurrency: 1 }] as const)('with %j', settings => {
  function groupWithHeldRecord(locksCancelled = true): OneMemberGroup {
    const group = new OneMemberGroup({ ...settings, locksCancelled }, [KEY, KEY])
    expect(group.take(1)).toEqual([0])
    return group
  }

  function groupAfterCancel(): OneMemberGroup {
    const group = groupWithHeldRecord()
    group.leader.exclusive.cancel({ offset: 0, isCancelled: false })
    group.keys.push(OTHER_KEY)
    expect([group.take(), group.state.isSettled(0)]).toEqual([[2], true])
    return group
  }

  test('the key waits until the member settles the record under its fence', () => {
    const group = groupAfterCancel()
    group.leader.settlements.settle(MEMBER, [{ ...RETURNED[0], fence: 2 }])
    expect(group.take()).toEqual([])
    group.leader.settlements.settle(MEMBER, RETURNED)
    expect([group.take(), group.state.lockedByCancel.size]).toEqual([[1], 0])
  })

  test('a new leader keeps the lock, asks the member again, and does not restart the time limit', () => {
    const group = groupAfterCancel()
    expect(pass(group, 30_000)).toEqual([])
    group.elect()
    expect(pass(group, CANCEL_LOCK_MS - 31_000)).toEqual([])
    const messages = group.leader.takeMessages().map(({ message }) => message)
    expect(messages).toContainEqual({ type: 'ended', fence: 1, offsets: [0], as: 'taken', awaitsReturn: true })
    expect(pass(group, 1_000)).toEqual([1])
  })

  test('takeBack frees the key at once', () => {
    const group = groupAfterCancel()
    const [other, own] = [
      { member: MEMBER + 1, taken: 0 },
      { offsets: new Set([0]), taken: 0 },
    ]
    group.leader.takeBacks.add(other)
    expect(group.take()).toEqual([])
    group.leader.takeBacks.add(own)
    expect([group.take(), other.taken, own.taken]).toEqual([[1], 0, 1])
  })

  test('the key is free once the member is lost', () => {
    const group = groupAfterCancel()
    group.settle([2])
    group.leader.members.closed(MEMBER)
    for (let ms = 0; ms < CLOSED_MS; ms += 1_000) group.take(0, 1_000)
    expect([group.state.lockedByCancel.size, group.leader.isIdle]).toEqual([1, false])
    group.take(0, 1_000)
    expect([group.state.lockedByCancel.size, group.leader.isIdle]).toEqual([0, true])
  })

  test('a settlement that the cancellation overtakes frees the key', () => {
    const group = groupWithHeldRecord()
    group.settle([0])
    group.leader.exclusive.cancel({ offset: 0, isCancelled: false })
    expect(group.take()).toEqual([1])
  })

  test('a record that never reached its member locks nothing, even if an erasure has cancelled it first', () => {
    const group = groupAfterCancel()
    group.leader.exclusive.cancel({ offset: 0, isUnsent: true, isCancelled: false })
    expect(group.take()).toEqual([1])
  })

  test('below feature level 23 a seek frees the key', () => {
    const group = groupAfterCancel()
    group.leader.exclusive.seek(0)
    expect(group.take(1)).toEqual([0])
  })

  test('below the feature level the key is free at once', () => {
    const group = groupWithHeldRecord(false)
    group.leader.exclusive.cancel({ offset: 0, isCancelled: false })
    expect(group.take()).toEqual([1])
  })

  test('a checkpoint has the lock', () => {
    const { state } = groupAfterCancel()
    const { groups } = decodeConsumers([encodeGroup(1, state.snapshot())])
    expect([...new ConsumerGroupState(groups[0]![1]).lockedByCancel]).toEqual([[0, state.lockedByCancel.get(0)]])
  })
})

describe('after a seek in a group with keyConcurrency', () => {
  function groupAfterSeek(keyConcurrency: number, offset: number): OneMemberGroup {
    const group = new OneMemberGroup({ keyConcurrency, locksCancelled: true, mayBlockKeys: true }, [
      KEY,
      KEY,
      OTHER_KEY,
    ])
    group.level = 23
    expect(group.take(1)).toEqual([0])
    group.leader.exclusive.seek(offset)
    return group
  }

  test.for([0, 1])('to offset %i, the interrupted handler keeps its place, also under a new leader', offset => {
    const group = groupAfterSeek(1, offset)
    expect(group.take()).toEqual([2])
    group.elect()
    expect(group.take()).toEqual([])
    group.leader.settlements.settle(MEMBER, RETURNED)
    expect(group.take()).toEqual([offset])
  })

  test.for([2, 0])('the interrupted record waits for its handler although the limit is %i', keyConcurrency => {
    const group = groupAfterSeek(2, 0)
    group.take(0)
    group.alter({ keyConcurrency })
    const meanwhile = group.take()
    expect(meanwhile).not.toContain(0)
    group.leader.settlements.settle(MEMBER, RETURNED)
    expect([...meanwhile, ...group.take()].sort()).toEqual([0, 1, 2])
  })
})

test('a member that rejoins gets a missed hand-out, then its recall, and only then the end of the cancelled record', () => {
  const group = new OneMemberGroup({ order: 'key', locksCancelled: true }, [KEY, KEY])
  expect([group.take(1), group.take(1)]).toEqual([[0], [1]])
  group.leader.exclusive.cancel({ offset: 0, isCancelled: false })
  group.take(0)
  group.leader.takeMessages()
  group.leader.join(MEMBER, 0, [1], group.credit)
  expect(group.leader.takeMessages().map(({ message }) => message)).toMatchObject([
    { type: 'handOut', handOut: { fence: 2 } },
    { type: 'recalled', fence: 2, offsets: [1] },
    { type: 'recalled', fence: 1, offsets: [0] },
    { type: 'ended', fence: 1, offsets: [0], awaitsReturn: true },
    { type: 'holds', fence: 1, offsets: [] },
  ])
})
