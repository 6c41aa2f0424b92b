import { partitionOf } from '@millrace/record'
import { describe, expect, test } from 'vitest'
import { PartitionHistory } from '../../../placement/partition-history.ts'
import type { GroupChange } from '../state/consumer-change.ts'
import { ConsumerGroupState } from '../state/consumer-group-state.ts'
import { Dispatcher } from './dispatcher.ts'
import { MovedKeys } from './moved-keys.ts'
import { leadOffsets } from './scan-demand.ts'

const MEMBER = { member: 1, leaseMs: 0, room: 4_000, handlers: 16 }
/** Key hashes that stay in partition 0 when a second one is added, and one that moves. */
const HASHES = Array.from({ length: 1_000 }, (_, i) => 1 + i)
const KEYS = HASHES.filter(key => partitionOf(key, 2) === 0)
const MOVED_KEY = HASHES.find(key => partitionOf(key, 2) === 1)!

/** A group with an endless backlog. */
function backlog(moved?: MovedKeys) {
  const state = ConsumerGroupState.startingAt(0)
  const dispatcher = new Dispatcher(state, 0, 0, moved)
  const { scan } = dispatcher
  let fence = 0
  return {
    dispatcher,
    /** @returns where the scan stops */
    scan(): number {
      while (dispatcher.needsRecords(MEMBER.room, { connected: () => [MEMBER] }))
        scan.add([KEYS[scan.position % KEYS.length]!])
      return scan.position
    },
    apply(change: Partial<GroupChange>): void {
      const at = { index: 1, timeMs: 0, logStartOffset: 0, nextOffset: 1_000_000 }
      dispatcher.ended(state.apply({ group: 1, epoch: 0, ...change }, at, () => ++fence).ended)
    },
  }
}

test('the scan stays a lead ahead of the hand-outs', () => {
  const group = backlog()
  expect(group.scan()).toBe(leadOffsets())
  group.apply({ starts: group.dispatcher.plan([MEMBER], new Set(), 3) })
  expect(group.scan()).toBe(leadOffsets() + MEMBER.room / 2)
})

describe('a key in an added partition waits for the scan', () => {
  const end = 3 * leadOffsets()

  function queried() {
    const moved = new MovedKeys(0, new PartitionHistory(2, [{ partitions: 1, timestamp: 1_000 }]))
    const group = backlog(moved)
    expect(group.scan()).toBe(leadOffsets())
    const question = { partition: 0, from: 1, keys: [MOVED_KEY], times: [2_000] }
    moved.answer(question, 500, end, { timeOf: () => 500, timeMs: 2_000 })
    return { moved, group }
  }

  test('which continues to where the log ended at the query', () => {
    expect(queried().group.scan()).toBe(end)
  })

  test('until a seek', () => {
    expect(backlog(queried().moved).scan()).toBe(leadOffsets())
  })
})

test('suspected poison records, which start one at a time, do not count as work for idle handlers', () => {
  const group = backlog()
  group.scan()
  group.apply({ starts: group.dispatcher.plan([{ ...MEMBER, member: 2, room: KEYS.length }], new Set(), 3) })
  group.apply({ ends: [{ fence: 1, outcome: 'died' }] })
  group.dispatcher.advance(1, 'key', {})
  const [start] = group.dispatcher.plan([MEMBER], new Set(), 3)
  expect(new Set(start!.locks).size).toBe(1)
  expect(group.scan()).toBeGreaterThan(3 * leadOffsets())
})
