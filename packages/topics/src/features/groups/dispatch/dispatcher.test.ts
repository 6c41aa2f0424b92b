// @module-tag slow
import { expect, test, vi } from 'vitest'
import type { ChangeEffect } from '../state/change-effect.ts'
import type { GroupChange } from '../state/consumer-change.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { CONSUMER_LIMITS, NO_LOCK } from '../tables/consumer-limits.ts'
import { LowestFirst } from '../tables/lowest-first.ts'
import { Dispatcher } from './dispatcher.ts'

const RECORDS = CONSUMER_LIMITS.offsetsAheadMax + 2_000
/** Does not divide the limit: the last records in reach come together with others that are not. */
const SCANNED = 250
const MEMBER = { member: 1, leaseMs: 0, room: 4_096, handlers: undefined }

test('while one record takes long, those too far ahead of it wait, and none of them is forgotten or overtaken', () => {
  const state = ConsumerGroupState.startingAt(0)
  const dispatcher = new Dispatcher(state, 0, 0)
  let fence = 0
  const apply = (change: Pick<GroupChange, 'starts' | 'ends'>): ChangeEffect => {
    const at = { index: 1, timeMs: 0, logStartOffset: 0, nextOffset: RECORDS }
    return state.apply({ group: 1, epoch: 0, ...change }, at, () => ++fence)
  }
  // Some keys, and records without one.
  const locks = Array.from({ length: RECORDS }, (_, offset) => (offset % 3 === 0 ? NO_LOCK : 1 + (offset % 50)))
  const newest = new Map<number, number>()
  const work = (): void => {
    for (;;) {
      while (dispatcher.needsRecords(MEMBER.room, { connected: () => [MEMBER] }) && dispatcher.scan.position < RECORDS)
        dispatcher.scan.add(locks.slice(dispatcher.scan.position, dispatcher.scan.position + SCANNED))
      const starts = dispatcher.plan([MEMBER], new Set(), Number.POSITIVE_INFINITY)
      if (starts.length === 0) return
      for (const handOut of apply({ starts }).started) {
        const offsets = handOut.records.offsets().filter(offset => offset > 0)
        for (const offset of offsets) {
          const lock = locks[offset]!
          if (lock !== NO_LOCK) expect(offset).toBeGreaterThan(newest.get(lock) ?? -1)
          newest.set(lock, offset)
        }
        dispatcher.ended(apply({ ends: [{ fence: handOut.fence, offsets, outcome: 'done' }] }).ended)
      }
    }
  }
  work()
  expect([state.cursor, state.handedOut, state.unsettledBelow(RECORDS)]).toEqual([0, 1, 2_001])
  dispatcher.ended(apply({ ends: [{ fence: 1, outcome: 'done' }] }).ended)
  work()
  expect(state.cursor).toBe(RECORDS)
})

test('members of a group that is far behind go through the log together', () => {
  const [records, keys] = [200_000, 1_000]
  const state = ConsumerGroupState.startingAt(0)
  const dispatcher = new Dispatcher(state, 0, 0)
  let fence = 0
  const apply = (change: Pick<GroupChange, 'starts' | 'ends'>): ChangeEffect => {
    const at = { index: 1, timeMs: 0, logStartOffset: 0, nextOffset: records }
    return state.apply({ group: 1, epoch: 0, ...change }, at, () => ++fence)
  }
  const locks = Uint32Array.from({ length: records }, (_, offset) => 1 + (offset % keys))
  const members = Array.from({ length: 16 }, (_, i) => ({ ...MEMBER, member: 1 + i, handlers: 16 }))
  // Each has a queue of its own, and handles as many as the others.
  const queues = members.map((): { readonly fence: number; readonly offset: number }[] => [])
  let spread = 0
  while (state.cursor < records) {
    while (
      dispatcher.needsRecords(MEMBER.room * members.length, { connected: () => members }) &&
      dispatcher.scan.position < records
    )
      dispatcher.scan.add(locks.subarray(dispatcher.scan.position, dispatcher.scan.position + SCANNED))
    for (const handOut of apply({ starts: dispatcher.plan(members, new Set(), 3) }).started)
      for (const offset of handOut.records.offsets()) {
        queues[handOut.member - 1]!.push({ fence: handOut.fence, offset })
        spread = Math.max(spread, offset - state.cursor)
      }
    const done = queues.flatMap(queue => queue.splice(0, 100))
    const ends = [...Map.groupBy(done, each => each.fence)].map(([of, own]) => {
      return { fence: of, offsets: own.map(({ offset }) => offset).sort((a, b) => a - b), outcome: 'done' as const }
    })
    dispatcher.ended(apply({ ends }).ended)
  }
  expect(spread).toBeLessThan(4 * CONSUMER_LIMITS.openMax)
})

test('members that are never idle keep nothing of keys that they have no more', () => {
  const [records, keys, room] = [100_000, 5_000, 50]
  const state = ConsumerGroupState.startingAt(0)
  const dispatcher = new Dispatcher(state, 0, 0)
  const [added, removed] = [vi.spyOn(LowestFirst.prototype, 'add'), vi.spyOn(LowestFirst.prototype, 'remove')]
  let fence = 0
  const at = { index: 1, timeMs: 0, logStartOffset: 0, nextOffset: records }
  const apply = (change: Pick<GroupChange, 'starts' | 'ends'>): ChangeEffect =>
    state.apply({ group: 1, epoch: 0, ...change }, at, () => ++fence)
  while (dispatcher.scan.position < records) dispatcher.scan.add([1 + (dispatcher.scan.position % keys)])
  const members = [1, 2, 3].map(member => ({ ...MEMBER, member, room }))
  // The first ones are still there when the next ones come.
  let before: readonly { readonly fence: number }[] = []
  for (let round = 0; round < 200; round++) {
    const { started } = apply({ starts: dispatcher.plan(members, new Set(), 3) })
    dispatcher.ended(apply({ ends: before.map(handOut => ({ fence: handOut.fence, outcome: 'done' })) }).ended)
    before = started
  }
  expect(state.handedOut).toBe(members.length * room)
  expect(added.mock.calls.length - removed.mock.calls.length).toBeLessThanOrEqual(state.handedOut)
  vi.restoreAllMocks()
})
