import { FEATURE_LEVEL } from '@millrace/record'
import { beforeEach, expect, test, vi } from 'vitest'
import { CONSUMER_LIMITS } from '../tables/consumer-limits.ts'
import type { ChangeEffect } from './change-effect.ts'
import type { GroupChange } from './consumer-change.ts'
import { decodeConsumersEntry, encodeConsumersEntry } from './consumer-entry-codec.ts'
import { ConsumerGroupState } from './consumer-group-state.ts'
import { decodeConsumers, encodeGroup } from './consumers-checkpoint.ts'

const GROUP = 3

let state: ConsumerGroupState
let fence: number
let timeMs: number
let logStartOffset: number
beforeEach(() => {
  state = ConsumerGroupState.startingAt(0)
  fence = 0
  timeMs = 1000
  logStartOffset = 0
})

/** Goes through the bytes of an entry, as in a log of 1,000,000 records. */
function apply(
  change: Omit<GroupChange, 'group' | 'epoch'>,
  epoch = state.epoch,
  level: number = FEATURE_LEVEL,
): ChangeEffect {
  const [decoded] = decodeConsumersEntry(encodeConsumersEntry([{ group: GROUP, epoch, ...change }], level))!
  return state.apply(decoded!, { index: 77, timeMs, logStartOffset, nextOffset: 1_000_000 }, () => ++fence)
}

/** Hands out records with a lock each. @returns the fence */
function handOut(locks: Readonly<Record<number, number>>, member = 1): number {
  const offsets = Object.keys(locks).map(Number)
  const { started } = apply({ starts: [{ member, leaseMs: 0, offsets, locks: Object.values(locks) }] })
  return started[0]!.fence
}

test('the cursor follows what is settled, also where it is settled in another order', () => {
  const first = handOut({ 0: 5, 1: 6, 2: 0 })
  apply({ ends: [{ fence: first, offsets: [1, 2], outcome: 'done' }] })
  expect([state.cursor, state.handedOut, state.isSettled(2), state.isSettled(0)]).toEqual([0, 1, true, false])
  apply({ ends: [{ fence: first, outcome: 'done' }] })
  expect([state.cursor, state.handedOut]).toEqual([3, 0])
})

test('a failed record waits, and takes the later records of its key back from their member', () => {
  const first = handOut({ 0: 5, 1: 6, 2: 5 })
  const second = handOut({ 3: 5, 4: 0 })
  const { ended } = apply({ ends: [{ fence: first, offsets: [0], outcome: 'retry', waitMs: 50, error: 'no' }] })
  expect(ended).toEqual([
    { fence: second, member: 1, offsets: [3], outcome: 'superseded' },
    { fence: first, member: 1, offsets: [2], outcome: 'superseded' },
    { fence: first, member: 1, offsets: [0], outcome: 'retry' },
  ])
  expect(state.listed.get(0)).toEqual({ lock: 5, attempts: 1, deaths: 0, dueMs: 1050, waitMs: 50, error: 'no' })
  expect([state.isFree(2), state.isFree(3), state.handedOut]).toEqual([true, true, 2])
})

test('thousands of keys that fail together are not compared with each other', () => {
  const count = 1_000
  const offsets = Array.from({ length: count }, (_, offset) => offset)
  const { started } = apply({ starts: [{ member: 1, leaseMs: 0, offsets, locks: offsets.map(offset => offset + 1) }] })
  const { fence } = started[0]!
  const change = {
    group: GROUP,
    epoch: 0,
    ends: offsets.map(at => ({ fence, offsets: [at], outcome: 'retry' }) as const),
  }
  const visits = vi.spyOn(Map.prototype, Symbol.iterator)
  state.apply(change, { index: 78, timeMs, logStartOffset, nextOffset: count }, () => 2)
  const { length } = visits.mock.calls
  visits.mockRestore()
  expect([state.listed.size, length < count / 10]).toEqual([count, true])
})

test('a parked record lets its key go on, until it is released or dropped', () => {
  const first = handOut({ 0: 5, 1: 5, 2: 0 })
  apply({ ends: [{ fence: first, offsets: [0, 2], outcome: 'parked', error: 'broken' }] })
  expect([state.handedOut, state.listed.get(0)?.dueMs]).toEqual([1, undefined])
  expect(apply({ starts: [{ member: 2, leaseMs: 0, offsets: [0], locks: [5] }] }).started).toEqual([])
  expect(state.stoppedAt, 'a parked record is not there to be handed out').toBe(77)
  apply({ seek: 0 })
  const again = handOut({ 0: 5, 1: 5 })
  apply({ ends: [{ fence: again, outcome: 'parked' }] })
  apply({
    releases: [
      { offsets: [0], drop: false },
      { offsets: [1], drop: true },
    ],
  })
  expect([state.listed.get(0)?.dueMs, state.isSettled(1)]).toEqual([1000, true])
})

test('a record whose wait is ended is due at once for every later leader, and keeps its attempts', () => {
  const fence = handOut({ 0: 5, 1: 6 })
  apply({
    ends: [
      { fence, offsets: [0], outcome: 'retry', waitMs: 60_000 },
      { fence, offsets: [1], outcome: 'parked' },
    ],
  })
  apply({ releases: [{ offsets: [0, 1], drop: false, waiting: true }] })
  expect([...state.listed.values()]).toMatchObject([{ dueMs: 1000, waitMs: 0, attempts: 1 }, { dueMs: undefined }])
})

test('an end that comes late, or from before a seek, changes nothing', () => {
  const first = handOut({ 0: 0 })
  apply({ ends: [{ fence: first, outcome: 'died' }] })
  expect(apply({ ends: [{ fence: first, outcome: 'done' }] })).toEqual({ ended: [], started: [], cancelled: [] })
  const second = handOut({ 0: 0 })
  expect(apply({ seek: 0 }).ended).toEqual([{ fence: second, member: 1, offsets: [0], outcome: 'superseded' }])
  expect(apply({ starts: [{ member: 1, leaseMs: 0, offsets: [0], locks: [0] }] }, 0).started).toEqual([])
  expect([state.epoch, state.isFree(0)]).toEqual([1, true])
})

test.each([
  ['a record twice', { offsets: [0], locks: [0] }],
  ['a record that is not there yet', { offsets: [1_000_000], locks: [0] }],
  ['one too far ahead', { offsets: [CONSUMER_LIMITS.offsetsAheadMax], locks: [0] }],
])('an entry that hands out %s stops the group, and a seek starts it again', (_, start) => {
  handOut({ 0: 0 })
  expect(apply({ starts: [{ member: 2, leaseMs: 0, ...start }] }).started).toEqual([])
  expect(state.stoppedAt).toBe(77)
  expect(apply({ starts: [{ member: 2, leaseMs: 0, offsets: [5], locks: [0] }] }).started).toEqual([])
  apply({ seek: 0 })
  expect([state.stoppedAt, handOut({ 5: 0 })]).toEqual([0, 2])
})

test('records that retention takes count as removed, except for those that a member holds', () => {
  const first = handOut({ 0: 0, 1: 0, 2: 0 })
  apply({
    ends: [
      { fence: first, offsets: [0], outcome: 'done' },
      { fence: first, offsets: [1], outcome: 'retry' },
    ],
  })
  logStartOffset = 6
  state.removeBelow(6)
  expect([state.cursor, state.removed, state.listed.size, state.handedOut]).toEqual([6, 4, 0, 1])
  apply({ ends: [{ fence: first, outcome: 'retry' }] })
  expect([state.removed, state.handedOut, state.listed.size]).toEqual([5, 0, 0])
})

test('a state that is stored and read back goes on as if nothing had happened', () => {
  const first = handOut({ 0: 5, 1: 6, 9: 5 })
  apply({
    ends: [
      { fence: first, offsets: [0], outcome: 'retry' },
      { fence: first, offsets: [1], outcome: 'done' },
    ],
  })
  handOut({ 0: 5 }, 2)
  const again = new ConsumerGroupState(state.snapshot())
  expect(again.snapshot()).toEqual(state.snapshot())
  for (const offset of [0, 1, 2, 9]) expect(again.isFree(offset)).toBe(state.isFree(offset))
})

test('a record keeps the time at which it was parked if its entry says so, until it is released', () => {
  const first = handOut({ 0: 0, 1: 0 })
  apply({ ends: [{ fence: first, offsets: [0], outcome: 'parked' }] }, state.epoch, 4)
  const ends = [{ fence: first, offsets: [1], outcome: 'parked' as const }]
  apply({ ends }, state.epoch, 5)
  const times = (of: ConsumerGroupState) => [0, 1].map(offset => of.listed.get(offset)?.parkedMs)
  expect(times(state)).toEqual([undefined, 1000])
  const { groups } = decodeConsumers([encodeGroup(GROUP, state.snapshot())])
  expect(times(new ConsumerGroupState(groups[0]![1]))).toEqual([undefined, 1000])
  apply({ releases: [{ offsets: [1], drop: false }] })
  expect(times(state)).toEqual([undefined, undefined])
})

test('a gap cancels only free offsets, and leaves held, parked and done records as they are', () => {
  const fence = handOut({ 2: 1, 4: 2, 6: 3 })
  apply({
    ends: [
      { fence, offsets: [4], outcome: 'parked' },
      { fence, offsets: [6], outcome: 'done' },
    ],
  })
  const { gaps } = apply({ gaps: [[0, 9]] })
  expect(gaps).toEqual([
    [0, 2],
    [3, 4],
    [5, 6],
    [7, 9],
  ])
  expect([state.cursor, state.handedOut, state.listed.size, state.unsettledBelow(9)]).toEqual([2, 1, 1, 2])
})

test('a gap at the cursor ends at the end of the log, and any other gap at the limit of the window', () => {
  const { offsetsAheadMax } = CONSUMER_LIMITS
  expect(apply({ gaps: [[1, 900_000]] }).gaps).toEqual([[1, offsetsAheadMax]])
  expect(apply({ gaps: [[0, 2_000_000]] }).gaps).toEqual([
    [0, 1],
    [offsetsAheadMax, 1_000_000],
  ])
  expect(state.cursor).toBe(1_000_000)
})
